package credentials

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"ballast/internal/lists"
	"ballast/state/kafka/connection"
)

// This file reads the settings that only librdkafka knows. kcat and most clients outside of Java are built on it.

const (
	saslUsername      = "sasl.username"
	saslPassword      = "sasl.password"
	kerberosPrincipal = "sasl.kerberos.principal"
	kerberosKeytab    = "sasl.kerberos.keytab"
	oidcClientID      = "sasl.oauthbearer.client.id"
	oidcClientSecret  = "sasl.oauthbearer.client.secret"
	oidcExtensions    = "sasl.oauthbearer.extensions"
	caLocation        = "ssl.ca.location"
	oidcCALocation    = "https.ca.location"
	oidcCAText        = "https.ca.pem"
	oidcGrantType     = "sasl.oauthbearer.grant.type"
	verifiesBrokers   = "enable.ssl.certificate.verification"
)

// supportedLibrdkafka lists librdkafka's own settings that ballast supports, in the format of supportedTLS.
var supportedLibrdkafka = map[string][]string{
	"metadata.broker.list":     nil,
	"sasl.mechanisms":          supportedSASL["sasl.mechanism"],
	saslUsername:               nil,
	saslPassword:               nil,
	kerberosPrincipal:          nil,
	kerberosKeytab:             nil,
	"sasl.oauthbearer.method":  {"oidc"},
	oidcClientID:               nil,
	oidcClientSecret:           nil,
	oidcExtensions:             nil,
	oidcGrantType:              {"client_credentials"},
	oidcCALocation:             nil,
	oidcCAText:                 nil,
	caLocation:                 nil,
	"ssl.ca.pem":               nil,
	"ssl.certificate.location": nil,
	"ssl.certificate.pem":      nil,
	"ssl.key.location":         nil,
	"ssl.key.pem":              nil,
	verifiesBrokers:            nil,
}

// aliases pairs librdkafka's name of a setting with Java's.
var aliases = [][2]string{
	{"metadata.broker.list", "bootstrap.servers"},
	{"sasl.mechanisms", "sasl.mechanism"},
	{oidcClientID, oauthClientID},
	{oidcClientSecret, oauthClientSecret},
}

// resolveAliases copies the values of librdkafka's aliases to Java's names, and adds librdkafka's default port.
func (p *settings) resolveAliases() error {
	for _, pair := range aliases {
		alias, name := pair[0], pair[1]
		switch {
		case p.values[alias] == "" || p.isIgnored(alias):
		case p.values[name] == "":
			p.values[name], p.isExpanded[name] = p.values[alias], p.isExpanded[alias]
		case !strings.EqualFold(p.values[name], p.values[alias]):
			return contradiction(name, alias)
		}
	}
	if p.isLibrdkafka {
		p.values["bootstrap.servers"] = strings.Join(lists.Map(p.list("bootstrap.servers"), withDefaultPort), ",")
	}
	return nil
}

// lacksPort matches an address that is only a host, perhaps after a scheme.
var lacksPort = regexp.MustCompile(`^(\w+://)?([\w.-]+|\[.+\])$`)

func withDefaultPort(address string) string {
	if lacksPort.MatchString(address) {
		return address + ":9092"
	}
	return address
}

func contradiction(first, second string) error {
	return invalid(first, "and %s contradict each other. Remove one of them", second)
}

// hasLibrdkafkaLogin reports whether the login is in librdkafka's settings, and not in sasl.jaas.config.
func (p *settings) hasLibrdkafkaLogin() bool {
	hasOwn := p.values[saslUsername]+p.values[kerberosKeytab]+p.values[oidcClientID] != ""
	return p.values[jaasConfig] == "" && (p.isLibrdkafka || hasOwn)
}

// librdkafkaSASL returns the mechanism and the credentials in librdkafka's settings.
func (p *settings) librdkafkaSASL() (_ *connection.SASL, err error) {
	s := &connection.SASL{Mechanism: p.mechanism()}
	switch s.Mechanism {
	case connection.AWSMSKIAM: // The credentials come from the environment.
	case connection.GSSAPI:
		return Kerberos{
			Principal: p.values[kerberosPrincipal],
			Service:   p.values[kerberosService],
			Keytab:    Input{Setting: kerberosKeytab, File: p.path(p.values[kerberosKeytab])},
		}.SASL()
	case connection.OAuthBearer:
		if p.values[oauthClientID] == "" || p.values[oauthClientSecret] == "" {
			return nil, invalid(oidcClientID, "and its secret are needed for OAUTHBEARER. Write:\n  %s=ID\n  %s=SECRET",
				oidcClientID, oidcClientSecret)
		}
		s.Extensions = map[string]string{}
		for _, extension := range p.list(oidcExtensions) {
			name, value, hasValue := strings.Cut(extension, "=")
			if !hasValue {
				return nil, invalid(oidcExtensions, "is invalid. Write it as NAME=VALUE,NAME=VALUE")
			}
			s.Extensions[name] = value
		}
		s.Token, err = p.tokenSource(&settings{})
	default:
		s.Username, s.Password = p.values[saslUsername], p.values[saslPassword]
		if s.Username == "" || s.Password == "" {
			err = invalid(saslUsername, "and its password are needed for %s. Write:\n  %s=NAME\n  %s=PASSWORD",
				s.Mechanism, saslUsername, saslPassword)
		}
	}
	return s, err
}

// checkSameLogin returns an error if one of librdkafka's settings differs from the options in sasl.jaas.config.
func (p *settings) checkSameLogin(login *settings) error {
	for _, pair := range [][2]string{
		{saslUsername, "username"}, {saslPassword, "password"},
		{kerberosPrincipal, "principal"}, {kerberosKeytab, "keyTab"},
		{oidcClientID, "clientId"}, {oidcClientSecret, "clientSecret"},
	} {
		name, option := pair[0], pair[1]
		if p.values[name] != "" && !p.isIgnored(name) && p.values[name] != login.values[option] {
			return contradiction(jaasConfig, name)
		}
	}
	if p.values[oidcExtensions] != "" && !p.isIgnored(oidcExtensions) {
		return contradiction(jaasConfig, oidcExtensions)
	}
	return nil
}

// checkVerifiesBrokers refuses a file that trusts any certificate.
func (p *settings) checkVerifiesBrokers() error {
	switch strings.ToLower(p.values[verifiesBrokers]) {
	case "", "true", "t", "1": // These are librdkafka's spellings.
		return nil
	}
	if p.values[caLocation] != "" {
		return invalid(verifiesBrokers, "is not true, but ballast always checks the brokers' authority. Remove that line")
	}
	return invalid(verifiesBrokers, "is not true, but ballast always checks the brokers' authority. "+
		"Remove that line. If this machine does not trust the authority, write:\n  %s=FILE", caLocation)
}

// resolveCALocation handles the values of ssl.ca.location and https.ca.location that name no file: "probe" stands for
// this machine's authorities, and a directory for the certificates that OpenSSL finds in it.
func (p *settings) resolveCALocation(in Input) Input {
	if p.values[in.Setting] == "probe" {
		return Input{}
	}
	hashedNames, _ := fs.Glob(os.DirFS(in.File), "????????.[0-9]") // The pattern is valid.
	if len(hashedNames) == 0 {
		return in
	}
	var bundle []string
	for _, name := range hashedNames {
		if content, err := readFile(in.Setting, filepath.Join(in.File, name)); err == nil { // A link can be broken.
			bundle = append(bundle, string(content))
		}
	}
	return Input{Setting: in.Setting, Text: strings.Join(bundle, "\n") + "\n"}
}
