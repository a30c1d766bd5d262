package credentials

import (
	"cmp"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	krb5 "github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/types"
	"golang.org/x/crypto/cryptobyte"
)

// This file reads the Kerberos tickets that kinit has stored.

// nonFileCache matches the names of ticket caches that are not one file.
var nonFileCache = regexp.MustCompile(`^(KCM|KEYRING|DIR|API|MEMORY|MSLSA):`)

// readCache returns the content of the ticket cache, and the name that errors use for it. If the user has named no
// cache file, readCache looks where kinit stores its tickets by default.
func (k Kerberos) readCache(conf *krb5Conf) (content []byte, setting string, err error) {
	setting, location := k.Cache.Setting, k.Cache.File
	if location == "" {
		setting = "The Kerberos ticket cache"
		uid := strconv.Itoa(os.Getuid())
		location = cmp.Or(os.Getenv("KRB5CCNAME"), conf.defaults["default_ccache_name"], "/tmp/krb5cc_%{uid}")
		placeholders := strings.NewReplacer("%{uid}", uid, "%{euid}", uid, "%{USERID}", uid, "%{TEMP}", os.TempDir())
		location = placeholders.Replace(location)
	}
	const advice = "Run `export KRB5CCNAME=FILE:$HOME/.krb5cc; kinit`, or use a keytab"
	if match := nonFileCache.FindStringSubmatch(location); match != nil {
		cacheType := match[1]
		return nil, setting, invalid(setting, "has the type %s, but ballast reads only files. %s", cacheType, advice)
	}
	path := strings.TrimPrefix(location, "FILE:")
	// A missing default cache gets the advice to run kinit. If the user has named the cache, readFile reports the error.
	if _, err := os.Stat(path); os.IsNotExist(err) && !k.Cache.isSet() {
		return nil, setting, invalid(setting, "does not exist. %s", advice)
	}
	content, err = readFile(setting, path)
	return content, setting, err
}

// clientFromCache returns a client that logs in with the ticket-granting ticket from the cache.
func (k Kerberos) clientFromCache(conf *krb5Conf) (*client.Client, error) {
	content, setting, err := k.readCache(conf)
	if err != nil {
		return nil, err
	}
	damaged := invalid(setting, "is empty or damaged. Run kinit")
	var cache krb5.CCache
	if !isCompleteCache(content) || !decodes(cache.Unmarshal, content) {
		return nil, damaged
	}
	realm := cache.GetClientRealm()
	if !k.matches(cache.GetClientPrincipalName().PrincipalNameString(), realm) {
		return nil, invalid(setting, "belongs to another principal. Check it with klist, and run kinit")
	}
	granting, found := cache.GetEntry(types.PrincipalName{NameString: []string{"krbtgt", realm}})
	if !found {
		return nil, invalid(setting, "has no ticket-granting ticket. Run kinit")
	}
	if granting.EndTime.Before(time.Now()) {
		expiry := granting.EndTime.UTC().Format(time.RFC3339)
		return nil, invalid(setting, "has a ticket that expired at %s. Run kinit", expiry)
	}
	cached, err := client.NewFromCCache(&cache, conf.Config)
	if err != nil {
		return nil, damaged
	}
	return cached, nil
}

// isCompleteCache reports whether all counts and lengths in a cache fit into the file. gokrb5 allocates memory based on
// these counts, so a damaged count could use up all memory. The layout is version 3 or 4 of MIT's "Credential cache
// file format".
func isCompleteCache(content []byte) bool {
	r := &cacheReader{content}
	const version3, version4 = 0x0503, 0x0504
	var version uint16
	if !r.ReadUint16(&version) {
		return false
	}
	keyTypeBytes := 2
	switch version {
	case version3:
		keyTypeBytes = 4 // This version stores the key type twice.
	case version4:
		var header cryptobyte.String
		if !r.ReadUint16LengthPrefixed(&header) {
			return false
		}
	default:
		return false
	}
	if !r.skipPrincipal() { // the owner of the cache
		return false
	}
	for !r.Empty() {
		if !r.skipCredential(keyTypeBytes) {
			return false
		}
	}
	return true
}

// cacheReader skips the parts of a ticket cache. Its methods report whether the part is complete.
type cacheReader struct{ cryptobyte.String }

// skipCredential skips one entry of the cache, part by part.
func (r *cacheReader) skipCredential(keyTypeBytes int) bool {
	const timesAndFlagsBytes = 4*4 + 1 + 4 // four timestamps, is_skey and the ticket flags
	if !r.skipPrincipal() {                // the client
		return false
	}
	return r.skipPrincipal() && // the server
		r.Skip(keyTypeBytes) && r.skipData() && // the session key
		r.Skip(timesAndFlagsBytes) &&
		r.skipList() && // addresses
		r.skipList() && // authorization data
		r.skipData() && // the ticket
		r.skipData() // the second ticket
}

// skipData skips a length and that many bytes.
func (r *cacheReader) skipData() bool {
	var length uint32
	return r.ReadUint32(&length) && r.Skip(int(length))
}

// skipList skips a count and that many items. Each item has a type and data.
func (r *cacheReader) skipList() bool {
	const typeBytes = 2
	var count uint32
	if !r.ReadUint32(&count) {
		return false
	}
	for range count {
		if !r.Skip(typeBytes) || !r.skipData() {
			return false
		}
	}
	return true
}

func (r *cacheReader) skipPrincipal() bool {
	var nameType, nameParts uint32
	if !r.ReadUint32(&nameType) || !r.ReadUint32(&nameParts) {
		return false
	}
	if !r.skipData() { // the realm
		return false
	}
	for range nameParts {
		if !r.skipData() {
			return false
		}
	}
	return true
}
