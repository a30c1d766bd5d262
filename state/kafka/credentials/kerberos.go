package credentials

import (
	"cmp"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"ballast/internal/lists"
	"ballast/state/kafka/connection"
)

// Kerberos says how to log in with the SASL mechanism GSSAPI. The realms come from the files in
// KRB5_CONFIG, or else from /etc/krb5.conf.
type Kerberos struct {
	// Principal is NAME or NAME@REALM. It can be "" if the keytab has only one principal, or if a ticket cache is used.
	Principal string
	// Service is the first part of the brokers' principals. "" means "kafka".
	Service string
	// Keytab names the keytab file. It is optional.
	Keytab Input
	// UseCache prefers a valid ticket in the cache to the keytab. Without a keytab, the cache is
	// always used.
	UseCache bool
	// Cache names the ticket cache. If it is not set, the default cache of kinit applies.
	Cache Input
}

// SASL checks the files, and returns the credentials for connections. It does not contact the KDC.
// Its errors are of type *SettingError.
func (k Kerberos) SASL() (*connection.SASL, error) {
	firstClient, err := k.newClient()
	if err != nil {
		return nil, err
	}
	// Later logins read the files again. Pin the principal, so that running kinit as another user
	// cannot change who logs in.
	pinned := k
	pinned.Principal = firstClient.Credentials.UserName() + "@" + firstClient.Credentials.Realm()
	return &connection.SASL{
		Mechanism: connection.GSSAPI,
		Kerberos: &connection.Kerberos{
			Principal: pinned.Principal,
			Service:   cmp.Or(k.Service, "kafka"),
			NewClient: pinned.newClient,
		},
	}, nil
}

func (k Kerberos) newClient() (*client.Client, error) {
	conf, err := readKrb5Conf()
	if err != nil {
		return nil, err
	}
	if !k.Keytab.isSet() {
		return k.clientFromCache(conf)
	}
	if k.UseCache {
		if cached, err := k.clientFromCache(conf); err == nil {
			return cached, nil
		}
	}
	return k.clientFromKeytab(conf)
}

// matches reports whether a name and a realm fit the configured principal.
func (k Kerberos) matches(name, realm string) bool {
	return k.Principal == "" || k.Principal == name || k.Principal == name+"@"+realm
}

func (k Kerberos) clientFromKeytab(conf *krb5Conf) (*client.Client, error) {
	setting := k.Keytab.Setting
	content, err := readFile(setting, k.Keytab.File)
	if err != nil {
		return nil, err
	}
	keys := keytab.New()
	if !decodes(keys.Unmarshal, content) || len(keys.Entries) == 0 {
		return nil, invalid(setting, "is not a valid keytab. "+
			"Check it with `klist -k`. If it is stored as base64, decode it first")
	}
	name, realm, err := k.principalIn(keys)
	if err != nil {
		return nil, err
	}
	// At most one principal in the keytab matches, so only its keys remain. If none matches, no keys remain.
	k.keepNewestKeys(keys)
	var keyTypes []int32
	for _, entry := range keys.Entries {
		keyTypes = append(keyTypes, entry.Key.KeyType)
	}
	usable := lists.Filter(aesKeyTypes, func(t int32) bool { return slices.Contains(keyTypes, t) })
	if len(usable) == 0 { // This also happens if the principal is not in the keytab at all.
		return nil, invalid(setting, "has no AES key for this principal. "+
			"Compare the principal with the output of `klist -ke`")
	}
	// The KDC encrypts its response with the first listed key type that it supports. List the keytab's types first,
	// so that the keytab can decrypt the response. The KDC may need the other types for the session key.
	others := lists.Filter(aesKeyTypes, func(t int32) bool { return !slices.Contains(keyTypes, t) })
	conf.LibDefaults.DefaultTktEnctypeIDs = slices.Concat(usable, others)
	// Turn off the Kerberos extension FAST (RFC 6113). With it, gokrb5 refuses the responses of Active Directory,
	// which does not negotiate FAST.
	return client.NewWithKeytab(name, realm, keys, conf.Config, client.DisablePAFXFAST(true)), nil
}

// principalIn returns the principal in a keytab that fits the configured principal. If none fits, name and realm
// are "". It fails if several fit.
func (k Kerberos) principalIn(keys *keytab.Keytab) (name, realm string, err error) {
	for _, entry := range keys.Entries {
		entryName := strings.Join(entry.Principal.Components, "/")
		if !k.matches(entryName, entry.Principal.Realm) {
			continue
		}
		isFirstMatch := name == ""
		isSamePrincipal := name == entryName && realm == entry.Principal.Realm
		if !isFirstMatch && !isSamePrincipal {
			return "", "", invalid(k.Keytab.Setting, "has keys of several principals. "+
				"Set principal to one of them, as NAME@REALM")
		}
		name, realm = entryName, entry.Principal.Realm
	}
	return name, realm, nil
}

// keepNewestKeys reduces a keytab to the configured principal's keys with the highest key version (KVNO), which are
// the keys that kinit uses. gokrb5 would choose by timestamps, which can be equal.
func (k Kerberos) keepNewestKeys(keys *keytab.Keytab) {
	var newest keytab.Keytab
	var highestVersion uint32
	for _, entry := range keys.Entries {
		if !k.matches(strings.Join(entry.Principal.Components, "/"), entry.Principal.Realm) {
			continue
		}
		if entry.KVNO > highestVersion {
			highestVersion = entry.KVNO
			newest.Entries = nil // The keys found so far are older.
		}
		if entry.KVNO == highestVersion {
			newest.Entries = append(newest.Entries, entry)
		}
	}
	keys.Entries = newest.Entries
}

// decodes reports whether a parser of gokrb5 accepts a file. These parsers can panic, and their
// errors can quote secret keys. So decodes drops both the panic and the error.
func decodes(unmarshal func([]byte) error, content []byte) (ok bool) {
	defer func() { _ = recover() }() // After a panic, ok is still false.
	// In a truncated file, a parser can slice past the end. Clip removes the spare capacity, so that the parser then
	// panics instead of reading bytes that are not part of the file.
	return unmarshal(slices.Clip(content)) == nil
}

const kerberosService = "sasl.kerberos.service.name"

// supportedKerberos lists the options of Java's Krb5LoginModule, with their allowed values, or nil for any value.
// The options in the second group only tune Java's client, and are ignored.
var supportedKerberos = map[string][]string{
	"useKeyTab":      {"true", "false"},
	"useTicketCache": {"true", "false"},
	"keyTab":         nil,
	"ticketCache":    nil,
	"principal":      nil,
	"serviceName":    nil,

	"storeKey": nil, "doNotPrompt": nil, "renewTGT": nil, "renewTicket": nil, "refreshKrb5Config": nil,
	"isInitiator": nil, "client": nil, "debug": nil,
}

// kerberos returns the credentials for GSSAPI. p has the properties, and login has the options of Krb5LoginModule.
func (p *settings) kerberos(login *settings) (*connection.SASL, error) {
	k := Kerberos{
		Principal: login.values["principal"],
		Service:   cmp.Or(p.values[kerberosService], login.values["serviceName"]),
		UseCache:  login.isTrue("useTicketCache"),
		Cache:     Input{Setting: jaasConfig + " option ticketCache", File: login.values["ticketCache"]},
	}
	cacheIsFile := !nonFileCache.MatchString(k.Cache.File)
	if cacheIsFile { // The prefix "FILE:" is optional, and is not part of the path.
		k.Cache.File = p.path(strings.TrimPrefix(k.Cache.File, "FILE:"))
	}
	if login.isTrue("useKeyTab") {
		k.Keytab = Input{Setting: jaasConfig + " option keyTab", File: p.path(login.values["keyTab"])}
	}
	if !k.UseCache && !k.Keytab.isSet() {
		return nil, invalid(jaasConfig, `needs useKeyTab=true with keyTab="…", or useTicketCache=true, for GSSAPI`)
	}
	return k.SASL()
}
