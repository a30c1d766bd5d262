package credentials

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"golang.org/x/crypto/cryptobyte"
)

const gssapi = saslOnly + "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "

// keytabOf returns a keytab whose keys contain "hunter".
func keytabOf(names ...string) string {
	keys := keytab.New()
	for i, name := range names {
		must(0, keys.AddEntry(name, "A.TEST", "x", time.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96))
		copy(keys.Entries[i].Key.KeyValue, "hunter")
	}
	return string(must(keys.Marshal()))
}

// cacheOf returns a ticket cache of you@A.TEST.
func cacheOf(expires time.Time) string {
	b := cryptobyte.NewBuilder([]byte{5, 4, 0, 0})
	field := func(text string) {
		b.AddUint32LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes([]byte(text)) })
	}
	for _, principal := range [][]string{{"you"}, {"you"}, {"krbtgt", "A.TEST"}} {
		b.AddUint32(1)
		b.AddUint32(uint32(len(principal)))
		for _, part := range append([]string{"A.TEST"}, principal...) {
			field(part)
		}
	}
	b.AddUint16(17)
	field("hunter")
	for range 4 {
		b.AddUint32(uint32(expires.Unix()))
	}
	b.AddBytes(make([]byte, 13)) // No flags, addresses or authorization data.
	field(string(must((&messages.Ticket{TktVNO: 5, Realm: "A.TEST"}).Marshal())))
	field("")
	return string(b.BytesOrPanic())
}

func newKerberosFiles(t *testing.T) *stores {
	s := &stores{t: t, dir: t.TempDir(), files: map[string]string{}}
	t.Chdir(s.dir)
	t.Setenv("KRB5_CONFIG", "krb5.conf")
	t.Setenv("KRB5CCNAME", "FILE:cache")
	s.put("krb5.conf", "")
	s.put("one", keytabOf("me/ci"))
	s.put("two", keytabOf("me", "you"))
	s.put("cache", cacheOf(time.Now().Add(time.Hour)))
	s.put("expired", cacheOf(time.Now().Add(-time.Hour)))
	s.put("empty", "")
	return s
}

func TestKerberosFindsThePrincipal(t *testing.T) {
	s := newKerberosFiles(t)
	for options, want := range map[string]string{
		`useKeyTab=true storeKey=true keyTab=one`:                           "me/ci@A.TEST",
		`useKeyTab=true keyTab=two principal=you`:                           "you@A.TEST",
		`useKeyTab=true keyTab=two`:                                         "several principals",
		`useKeyTab=true keyTab=two principal="me@B.TEST"`:                   "no AES key for this principal",
		`useKeyTab=true keyTab=empty`:                                       "not a valid keytab",
		`keyTab=one`:                                                        "needs useKeyTab=true",
		`useTicketCache=true`:                                               "you@A.TEST",
		`useTicketCache=true principal=me`:                                  "another principal",
		`useTicketCache=true ticketCache=expired`:                           "expired at",
		`useTicketCache=true ticketCache=empty`:                             "empty or damaged",
		`useTicketCache=true ticketCache="KCM:0"`:                           "reads only files",
		`useTicketCache=true ticketCache=expired useKeyTab=true keyTab=one`: "me/ci@A.TEST",
	} {
		o, err := s.read(gssapi + options + ";")
		got := fmt.Sprint(err)
		if err == nil {
			got = o.SASL.Kerberos.Principal
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}

func TestDamagedKerberosFilesShowNoKey(t *testing.T) {
	s := newKerberosFiles(t)
	for name, k := range map[string]Kerberos{"one": {Keytab: Input{File: "damaged"}}, "cache": {Cache: Input{File: "damaged"}}} {
		whole := s.files[name]
		for i := range len(whole) {
			for _, rest := range []string{"", "\x7f" + whole[i+1:], "\xff" + whole[i+1:]} {
				s.put("damaged", whole[:i]+rest)
				_, err := k.SASL()
				if err == nil && rest != "" {
					continue // Only the KDC can find a changed key or name.
				}
				if !errors.As(err, new(*SettingError)) || strings.Contains(err.Error(), "hunter") {
					t.Errorf("%s, byte %d: error = %v, want a SettingError without the key", name, i, err)
				}
			}
		}
	}
}

func TestKrb5ConfOfADistribution(t *testing.T) {
	s := newKerberosFiles(t)
	must(0, os.Mkdir(filepath.Join(s.dir, "conf.d"), 0o700))
	s.put("conf.d/realm", "[realms]\nA.TEST = {\n auth_to_local_names = {\n  kdc = x\n }\n kdc = one # main\n}\n")
	s.put("conf.d/realm.rpmsave", "ignored")
	s.put("krb5.conf", "includedir conf.d/\n[libdefaults]\n dns_canonicalize_hostname = fallback\n qualify_shortname = \"\"\n"+
		"[realms]\nA.TEST =\n{\n kdc = two:750\n}\n[domain_realm]\n .a.test = A.TEST\n")
	c := must(readKrb5Conf())
	if got, want := c.Realms[0].KDC, []string{"one:88", "two:750"}; !slices.Equal(got, want) {
		t.Errorf("KDCs = %v, want %v", got, want)
	}
	if got := c.ResolveRealm("kafka.a.test"); got != "A.TEST" {
		t.Errorf("realm of the broker = %q, want A.TEST", got)
	}
	for text, want := range map[string]string{
		"include krb5.conf": "includes itself",
		"include missing":   `"missing" cannot be read`,
		"[realms]\n}":       `"krb5.conf" is invalid in line 2`,
	} {
		s.put("krb5.conf", text)
		if _, err := s.read(gssapi + "useTicketCache=true;"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error = %v, want %q", text, err, want)
		}
	}
}

func TestKrb5ConfIsReadAsKinitReadsIt(t *testing.T) {
	s := newKerberosFiles(t)
	s.put("krb5.conf", "Our realms\nkdc = none\n[realms]\nA.TEST = {\n kdc = one\n}\n")
	t.Setenv("KRB5_CONFIG", "missing"+string(filepath.ListSeparator)+"krb5.conf")
	if c, err := readKrb5Conf(); err != nil || len(c.Realms) != 1 {
		t.Errorf("got %+v, %v, want one realm", c, err)
	}
	t.Setenv("KRB5_CONFIG", "missing")
	if _, err := readKrb5Conf(); err == nil || !strings.Contains(err.Error(), `"missing" cannot be read`) {
		t.Errorf("without any file: error = %v, want the file's name", err)
	}
}

func TestTheHighestKeyVersionOfThePrincipalIsUsed(t *testing.T) {
	s := newKerberosFiles(t)
	keys, now := keytab.New(), time.Now()
	for _, version := range []uint8{2, 3, 1} {
		must(0, keys.AddEntry("me", "A.TEST", "x", now, version, etypeID.AES128_CTS_HMAC_SHA1_96))
	}
	must(0, keys.AddEntry("you", "A.TEST", "x", now, 9, etypeID.AES128_CTS_HMAC_SHA1_96))
	s.put("rotated", string(must(keys.Marshal())))
	login := must(Kerberos{Principal: "me", Keytab: Input{File: "rotated"}}.newClient()).Credentials
	if _, got, err := login.Keytab().GetEncryptionKey(login.CName(), "A.TEST", 0, etypeID.AES128_CTS_HMAC_SHA1_96); got != 3 {
		t.Errorf("key version = %d, %v, want 3", got, err)
	}
}

func TestATicketCacheIsFoundNextToTheProperties(t *testing.T) {
	s := newKerberosFiles(t)
	t.Setenv("KRB5_CONFIG", filepath.Join(s.dir, "krb5.conf"))
	t.Chdir(t.TempDir())
	for _, name := range []string{"cache", "FILE:cache"} {
		if _, err := s.read(gssapi + `useTicketCache=true ticketCache="` + name + `";`); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
