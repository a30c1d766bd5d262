package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/internal/phrase"
)

// readCluster reads the block of the chosen cluster. Offline, it accepts values that come from secrets,
// because ballast does not connect.
func (l *loader) readCluster() Cluster {
	defer l.budget.SetAside()() // the length of a password must not change what others can do
	l.readSensitiveVariables()
	shown, private := l.clusterScopes()
	b := l.open(cmp.Or(l.cluster, &hcl.Block{Type: "cluster", Body: &hclsyntax.Body{}}), l.ctx)
	c := Cluster{Name: l.clusterName(), Source: sourceOf(b.at)}
	placeReplicas := true
	read(b, "place_replicas", &placeReplicas, asBool) // without env(), since reviews need it, too
	if c.Hosted = !placeReplicas; c.Hosted {
		c.HostedSource = b.lines["place_replicas"]
	}

	b.scope = private // first, so that the other attributes refuse its credentials
	sasl := b.inner("sasl")
	c.SASL = l.readSASL(sasl)
	if e := sasl.expression("username"); e != nil {
		if name, isPublic := l.plainText(e); isPublic {
			l.ownPrincipal = "User:" + name
		}
	}
	c.TLS = l.readTLS(b.inner("tls"))
	read(b, "properties_file", &c.PropertiesFile, l.asPath)
	b.scope = shown
	read(b, "bootstrap", &c.Bootstrap, asAddresses)
	read(b, "cluster_id", &c.ClusterID, asText)
	if b.has("properties_file") && (c.TLS != nil || c.SASL != nil) {
		b.fail("unused_attribute", "properties_file cannot be used with tls or sasl blocks",
			"The file has these settings. Remove the blocks, or the line.", b.expression("properties_file").Range())
	}
	sendsSecret := c.SASL != nil && (c.SASL.Mechanism == SASLPlain || c.SASL.Mechanism == SASLOAuthBearer)
	if sendsSecret && c.TLS == nil {
		l.add(diag.WarningAt("secret_in_clear", "Credentials are sent without encryption",
			fmt.Sprintf("SASL mechanism %s sends them in plain text. Add a tls block.", c.SASL.Mechanism), sasl.at))
	}
	c.Broken = *b.failed || len(l.blocks["cluster"]) > len(l.clusters) // two blocks have one label
	return c
}

func (l *loader) readTLS(b *block) *TLS {
	b.ownLines()
	t := &TLS{Source: sourceOf(b.at), Lines: b.lines}
	read(b, "ca_file", &t.CAFile, l.asPath)
	read(b, "cert_file", &t.CertFile, l.asPath)
	read(b, "key_file", &t.KeyFile, l.asPath)
	read(b, "ca_pem", &t.CAPEM, asCertificates)
	readSecret(b, "cert_pem", &t.CertPEM)
	readSecret(b, "key_pem", &t.KeyPEM)
	readSecret(b, "key_password", &t.KeyPassword)
	read(b, "server_name", &t.ServerName, asNonEmptyText)
	has := map[string]bool{}
	for _, part := range []string{"ca", "cert", "key"} {
		file := part + "_file"
		text := part + "_pem"
		has[part] = b.has(file) || b.has(text)
		if b.has(file) && b.has(text) {
			b.fail("unused_attribute", file+" and "+text+" cannot be used together", "Remove one of them.", b.expression(text).Range())
		}
	}
	if has["cert"] != has["key"] || (b.has("key_password") && !has["key"]) {
		b.fail("incomplete_certificate", "Incomplete client certificate",
			"Set both cert_file and key_file, or neither. For text instead of files, use cert_pem and key_pem.", b.at)
	}
	if !b.exists() {
		return nil
	}
	return t
}

// asCertificates takes PEM text that is not secret.
func asCertificates(v cty.Value) (string, error) {
	text, err := asNonEmptyText(v)
	if err == nil && (!strings.Contains(text, "BEGIN CERTIFICATE") || strings.Contains(text, "PRIVATE KEY")) {
		return "", errors.New("use the text of certificates in PEM format, without a key")
	}
	return text, err
}

// saslAttributes are the attributes that a SASL mechanism needs. Only region can be left out.
var saslAttributes = map[string][]string{
	SASLPlain:       {"username", "password"},
	SASLScram256:    {"username", "password"},
	SASLScram512:    {"username", "password"},
	SASLOAuthBearer: {"token"},
	SASLMSKIAM:      {"region"},
}

func (l *loader) readSASL(b *block) *SASL {
	b.ownLines()
	s := &SASL{Source: sourceOf(b.at), Lines: b.lines}
	read(b, "mechanism", &s.Mechanism, asOneOf(SASLPlain, SASLScram256, SASLScram512, SASLOAuthBearer, SASLMSKIAM))
	read(b, "username", &s.Username, asNonEmptyText)
	readSecret(b, "password", &s.Password)
	readSecret(b, "token", &s.Token)
	read(b, "token_file", &s.TokenFile, l.asPath)
	read(b, "region", &s.Region, asNonEmptyText)
	if !b.exists() {
		return nil
	}
	if s.Mechanism != "" {
		checkSASLAttributes(b, s.Mechanism)
	}
	return s
}

// checkSASLAttributes reports the attributes that a mechanism lacks, and those that it ignores.
func checkSASLAttributes(b *block, mechanism string) {
	uses := saslAttributes[mechanism]
	if b.has("token_file") && mechanism == SASLOAuthBearer {
		uses = []string{"token_file"}
	}
	for _, name := range []string{"username", "password", "token", "token_file", "region"} {
		switch needed := slices.Contains(uses, name); {
		case needed && !b.has(name) && name != "region":
			b.fail("missing_attribute", "Missing attribute "+name,
				fmt.Sprintf("SASL mechanism %s needs %s.", mechanism, english.WordSeries(uses, "and")), b.at)
		case !needed && b.has(name):
			a := b.find(name)
			b.fail("unused_attribute", "Unused attribute "+name,
				fmt.Sprintf("SASL mechanism %s does not use it. Remove the line.", mechanism), a.SrcRange)
		}
	}
}

// readSecret reads a password. Offline it is not even evaluated.
func readSecret(b *block, name string, to *Secret) {
	if b.loader.options.Offline {
		if a := b.find(name); a != nil {
			b.lines[name] = sourceOf(a.SrcRange)
		}
		return
	}
	read(b, name, &to.text, asNonEmptyText)
}

// asPath takes a path and joins it to the configuration's directory.
func (l *loader) asPath(v cty.Value) (string, error) {
	p, err := asNonEmptyText(v)
	if strings.Contains(p, "\n") || strings.Contains(p, "-----BEGIN") {
		return "", errors.New("use the path of a file, not its content")
	}
	if err != nil || filepath.IsAbs(p) {
		return p, err
	}
	return filepath.Join(l.dir, p), nil
}

// asAddresses takes a list of HOST:PORT.
func asAddresses(v cty.Value) ([]string, error) {
	list, err := asNames(v)
	for i, address := range list {
		if CheckAddress(address) != nil {
			return nil, fmt.Errorf("address %d is not HOST:PORT; credentials go into a sasl block", i+1)
		}
	}
	return list, err
}

// CheckAddress returns an error if an address is not HOST:PORT.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	n, badPort := strconv.ParseUint(port, 10, 16)
	if err != nil || host == "" || badPort != nil || n == 0 || strings.ContainsAny(host, "@/ ") {
		return fmt.Errorf("%s is not HOST:PORT", phrase.Quote(address))
	}
	return nil
}
