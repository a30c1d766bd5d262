package credentials

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/cryptobyte"
)

const gssapi = saslOnly + "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "

// keytabOf returns a keytab whose keys contain "hunter".
func keytabOf(t *testing.T, names ...string) string {
	keys := keytab.New()
	for i, name := range names {
		require.NoError(t, keys.AddEntry(name, "A.TEST", "x", time.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96))
		copy(keys.Entries[i].Key.KeyValue, "hunter")
	}
	encoded, err := keys.Marshal()
	require.NoError(t, err)
	return string(encoded)
}

// cacheOf returns a ticket cache of you@A.TEST.
func cacheOf(t *testing.T, expires time.Time) string {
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
	ticket, err := (&messages.Ticket{TktVNO: 5, Realm: "A.TEST"}).Marshal()
	require.NoError(t, err)
	field(string(ticket))
	field("")
	return string(b.BytesOrPanic())
}

func newKerberosFiles(t *testing.T) *stores {
	s := &stores{t: t, dir: t.TempDir(), files: map[string]string{}}
	t.Chdir(s.dir)
	t.Setenv("KRB5_CONFIG", "krb5.conf")
	t.Setenv("KRB5CCNAME", "FILE:cache")
	s.put("krb5.conf", "")
	s.put("one", keytabOf(t, "me/ci"))
	s.put("two", keytabOf(t, "me", "you"))
	s.put("cache", cacheOf(t, time.Now().Add(time.Hour)))
	s.put("expired", cacheOf(t, time.Now().Add(-time.Hour)))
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
		t.Run(options, func(t *testing.T) {
			o, err := s.read(gssapi + options + ";")
			got := fmt.Sprint(err)
			if err == nil {
				got = o.SASL.Kerberos.Principal
			}
			assert.Contains(t, got, want)
		})
	}
}

func TestDamagedKerberosFilesShowNoKey(t *testing.T) {
	s := newKerberosFiles(t)
	for name, k := range map[string]Kerberos{
		"one": {Keytab: Input{File: "damaged"}}, "cache": {Cache: Input{File: "damaged"}},
	} {
		t.Run(name, func(t *testing.T) {
			whole := s.files[name]
			for i := range len(whole) {
				for _, rest := range []string{"", "\x7f" + whole[i+1:], "\xff" + whole[i+1:]} {
					s.put("damaged", whole[:i]+rest)
					_, err := k.SASL()
					if err == nil && rest != "" {
						continue // Only the KDC can find a changed key or name.
					}
					require.ErrorAs(t, err, new(*SettingError), "byte %d", i)
					assert.NotContains(t, err.Error(), "hunter", "byte %d", i)
				}
			}
		})
	}
}

func TestKrb5ConfOfADistribution(t *testing.T) {
	s := newKerberosFiles(t)
	require.NoError(t, os.Mkdir(filepath.Join(s.dir, "conf.d"), 0o700))
	s.put("conf.d/realm", `[realms]
A.TEST = {
 auth_to_local_names = {
  kdc = x
 }
 kdc = one # main
}
`)
	s.put("conf.d/realm.rpmsave", "ignored")
	s.put("krb5.conf", `includedir conf.d/
[libdefaults]
 dns_canonicalize_hostname = fallback
 qualify_shortname = ""
[realms]
A.TEST =
{
 kdc = two:750
}
[domain_realm]
 .a.test = A.TEST
`)
	c, err := readKrb5Conf()
	require.NoError(t, err)
	assert.Equal(t, []string{"one:88", "two:750"}, c.Realms[0].KDC)
	assert.Equal(t, "A.TEST", c.ResolveRealm("kafka.a.test"))
	for text, want := range map[string]string{
		"include krb5.conf": "includes itself",
		"include missing":   `"missing" cannot be read`,
		"[realms]\n}":       `"krb5.conf" is invalid in line 2`,
	} {
		t.Run(text, func(t *testing.T) {
			s.put("krb5.conf", text)
			_, err := s.read(gssapi + "useTicketCache=true;")
			require.ErrorContains(t, err, want)
		})
	}
}

func TestKrb5ConfIsReadAsKinitReadsIt(t *testing.T) {
	s := newKerberosFiles(t)
	s.put("krb5.conf", `Our realms
kdc = none
[realms]
A.TEST = {
 kdc = one
}
`)
	t.Setenv("KRB5_CONFIG", "missing"+string(filepath.ListSeparator)+"krb5.conf")
	c, err := readKrb5Conf()
	require.NoError(t, err)
	assert.Len(t, c.Realms, 1)
	t.Setenv("KRB5_CONFIG", "missing")
	_, err = readKrb5Conf()
	require.ErrorContains(t, err, `"missing" cannot be read`, "without any file: want the file's name")
}

func TestTheHighestKeyVersionOfThePrincipalIsUsed(t *testing.T) {
	s := newKerberosFiles(t)
	keys, now := keytab.New(), time.Now()
	for _, version := range []uint8{2, 3, 1} {
		require.NoError(t, keys.AddEntry("me", "A.TEST", "x", now, version, etypeID.AES128_CTS_HMAC_SHA1_96))
	}
	require.NoError(t, keys.AddEntry("you", "A.TEST", "x", now, 9, etypeID.AES128_CTS_HMAC_SHA1_96))
	encoded, err := keys.Marshal()
	require.NoError(t, err)
	s.put("rotated", string(encoded))
	client, err := Kerberos{Principal: "me", Keytab: Input{File: "rotated"}}.newClient()
	require.NoError(t, err)
	login := client.Credentials
	_, got, _ := login.Keytab().GetEncryptionKey(login.CName(), "A.TEST", 0, etypeID.AES128_CTS_HMAC_SHA1_96)
	assert.Equal(t, 3, got)
}

func TestATicketCacheIsFoundNextToTheProperties(t *testing.T) {
	s := newKerberosFiles(t)
	t.Setenv("KRB5_CONFIG", filepath.Join(s.dir, "krb5.conf"))
	t.Chdir(t.TempDir())
	for _, name := range []string{"cache", "FILE:cache"} {
		_, err := s.read(gssapi + `useTicketCache=true ticketCache="` + name + `";`)
		require.NoError(t, err, name)
	}
}
