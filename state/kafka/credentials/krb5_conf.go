package credentials

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"ballast/internal/lists"
)

// This file reads the few settings of krb5.conf that a login needs. gokrb5's own parser fails on
// the files of common distributions: it ignores includedir, keeps only the last [realms] section,
// and rejects values that it never uses, such as dns_canonicalize_hostname = fallback.

const maxIncludeDepth = 5

// aesKeyTypes are the types of keys that ballast uses, the preferred one first. RFC 8429 deprecates
// the older ones.
var aesKeyTypes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96,
	etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// These patterns follow MIT's manual page krb5.conf(5).
var (
	includeLine = regexp.MustCompile(`^(include|includedir)\s+([^=]+)$`)
	sectionLine = regexp.MustCompile(`^\[(.+?)\]`)
	comment     = regexp.MustCompile(`(^|\s)[#;].*`)
	falseValue  = regexp.MustCompile(`(?i)^(n|no|false|nil|0|off)$`)
)

// includedName matches the files that includedir reads, such as "corp" and "corp.conf", but not "corp.bak".
var includedName = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)

// krb5Conf is the Kerberos configuration of this machine.
type krb5Conf struct {
	*config.Config
	// defaults has the section [libdefaults]. If a name appears twice, the first value wins.
	defaults map[string]string
}

// krb5Paths returns the files to read: those in KRB5_CONFIG, or else /etc/krb5.conf. Like kinit, it skips missing
// files. But if KRB5_CONFIG names only missing files, it returns them all, so that reading the first one fails.
func krb5Paths() []string {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	named := filepath.SplitList(os.Getenv("KRB5_CONFIG"))
	if len(named) == 0 {
		return lists.Filter([]string{"/etc/krb5.conf"}, exists)
	}
	if !slices.ContainsFunc(named, exists) {
		return named
	}
	return lists.Filter(named, exists)
}

// readKrb5Conf reads the files of krb5Paths. If there are none, the KDC is looked up in DNS.
func readKrb5Conf() (*krb5Conf, error) {
	c := &krb5Conf{Config: config.New(), defaults: map[string]string{}}
	for _, path := range krb5Paths() {
		if err := c.read(path, 0); err != nil {
			return nil, err
		}
	}
	c.LibDefaults.DefaultTGSEnctypeIDs = aesKeyTypes
	// The lookup in DNS is on unless a file turns it off.
	c.LibDefaults.DNSLookupKDC = !falseValue.MatchString(c.defaults["dns_lookup_kdc"])
	if limit, err := strconv.Atoi(c.defaults["udp_preference_limit"]); err == nil {
		c.LibDefaults.UDPPreferenceLimit = limit
	}
	return c, nil
}

// read adds the settings of one file. depth is the number of includes that led to it. An included file does not
// inherit the section of the include line.
//
// A subsection begins with "NAME = {", and its brace can also stand alone on the next line. So read begins a subsection
// at every "NAME =" without a value, and skips a line that has only the brace.
func (c *krb5Conf) read(path string, depth int) error {
	setting := "The Kerberos configuration " + strconv.Quote(path)
	if depth > maxIncludeDepth {
		return invalid(setting, "includes itself. Remove that line")
	}
	content, err := readText(setting, path)
	if err != nil {
		return err
	}
	// scope says where the current line is. Inside "EXAMPLE.COM = {" below [realms], it is
	// {"realms", "EXAMPLE.COM"}.
	var scope []string
	for i, raw := range strings.Split(strings.ReplaceAll(string(content), "\r\n", "\n"), "\n") {
		line := strings.TrimSpace(comment.ReplaceAllString(raw, ""))
		name, value, isAssignment := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		include := includeLine.FindStringSubmatch(line)
		switch {
		case strings.Contains(raw, "\r"):
			return invalid(setting, "has a line that ends in CR alone. Save it with LF or CRLF line ends")
		case line == "" || line == "{": // There is nothing to record.
		case include != nil:
			directive, target := include[1], include[2]
			if err := c.include(directive, target, depth+1); err != nil {
				return err
			}
		case sectionLine.MatchString(line):
			scope = []string{sectionLine.FindStringSubmatch(line)[1]}
		case len(scope) == 0: // Like kinit, ignore the text before the first section.
		case strings.HasPrefix(line, "}") && len(scope) > 1:
			scope = scope[:len(scope)-1]
		case !isAssignment:
			return invalid(setting, "is invalid in line %d. Write [SECTION], or NAME = VALUE below one", i+1)
		case value == "{" || value == "": // A subsection begins.
			scope = append(scope, name)
		default:
			c.set(scope, name, strings.Trim(value, `"*`)) // Drop quotes, and the * that marks a value as final.
		}
	}
	return nil
}

// include reads the files of an include or includedir line.
func (c *krb5Conf) include(directive, path string, depth int) error {
	if directive == "include" {
		return c.read(path, depth)
	}
	// A missing directory is no error: a container often gets its host's krb5.conf without the included directory.
	entries, err := os.ReadDir(path)
	if err != nil && !os.IsNotExist(err) {
		return invalid("The Kerberos includedir "+strconv.Quote(path), "cannot be read. Check its permissions")
	}
	for _, entry := range entries {
		if entry.IsDir() || !includedName.MatchString(entry.Name()) {
			continue
		}
		if err := c.read(filepath.Join(path, entry.Name()), depth); err != nil {
			return err
		}
	}
	return nil
}

// set records a value if a login needs it.
func (c *krb5Conf) set(scope []string, name, value string) {
	switch section := scope[0]; {
	case section == "libdefaults" && len(scope) == 1:
		c.defaults[name] = cmp.Or(c.defaults[name], value)
	case section == "domain_realm":
		domain := strings.ToLower(name)
		c.DomainRealm[domain] = cmp.Or(c.DomainRealm[domain], value)
	case section == "realms" && len(scope) == 2 && name == "kdc":
		c.addKDC(scope[1], value)
	}
}

// addKDC adds the address of a KDC to a realm. An address without a port gets the default port of Kerberos.
func (c *krb5Conf) addKDC(realm, address string) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		const defaultPort = "88"
		address += ":" + defaultPort
	}
	if i := slices.IndexFunc(c.Realms, func(r config.Realm) bool { return r.Realm == realm }); i >= 0 {
		c.Realms[i].KDC = append(c.Realms[i].KDC, address)
	} else {
		c.Realms = append(c.Realms, config.Realm{Realm: realm, KDC: []string{address}})
	}
}
