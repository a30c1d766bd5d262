package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"ballast/state"
)

// This file has a function for each block that is not about topics, variables
// or policies.

// readCluster reads the cluster block. Offline, environment variables that are
// not set are no error in it: nobody connects.
func (l *loader) readCluster() Cluster {
	b := l.single("cluster")
	if l.options.Offline {
		b.allowsUnknown = true
		b.ctx = l.ctx.NewChild()
		unknown := func(string) (cty.Value, error) { return cty.UnknownVal(cty.String), nil }
		b.ctx.Functions = map[string]function.Function{"env": l.envFunction(unknown)}
	}
	c := Cluster{Source: sourceOf(b.at)}
	if b.exists() {
		c.Name = l.blocks["cluster"][0].Labels[0]
	}
	sasl := b.inner("sasl")
	c.SASL = l.readSASL(sasl) // first, so that the other attributes refuse its credentials
	c.TLS = l.readTLS(b.inner("tls"))
	read(b, "bootstrap", &c.Bootstrap, asAddresses)
	read(b, "cluster_id", &c.ClusterID, asText)
	private := *b
	private.private = true
	read(&private, "properties_file", &c.PropertiesFile, l.asPath)
	if b.has("properties_file") && (c.TLS != nil || c.SASL != nil) {
		b.fail("unused_attribute", "properties_file cannot be used with tls or sasl blocks", "The file has these settings. Remove the blocks, or the line.", b.expression("properties_file").Range())
	}
	if c.TLS == nil && c.SASL != nil && (c.SASL.Mechanism == SASLPlain || c.SASL.Mechanism == SASLOAuthBearer) {
		l.add(warningAt("secret_in_clear", "Credentials are sent without encryption", fmt.Sprintf("SASL mechanism %s sends them in plain text. Add a tls block.", c.SASL.Mechanism), sasl.at))
	}
	c.Broken = *b.failed
	return c
}

func (l *loader) readTLS(b *block) *TLS {
	b.private = true
	b.prefix = ""
	b.lines = map[string]Source{}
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
		b.fail("incomplete_certificate", "Incomplete client certificate", "Set both cert_file and key_file, or neither. For text instead of files, use cert_pem and key_pem.", b.at)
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
	SASLPlain: {"username", "password"}, SASLScram256: {"username", "password"}, SASLScram512: {"username", "password"},
	SASLOAuthBearer: {"token"}, SASLMSKIAM: {"region"},
}

func (l *loader) readSASL(b *block) *SASL {
	b.private = true
	b.prefix = ""
	b.lines = map[string]Source{}
	s := &SASL{Source: sourceOf(b.at), Lines: b.lines}
	read(b, "mechanism", &s.Mechanism, oneOf(SASLPlain, SASLScram256, SASLScram512, SASLOAuthBearer, SASLMSKIAM))
	read(b, "username", &s.Username, asNonEmptyText)
	readSecret(b, "password", &s.Password)
	readSecret(b, "token", &s.Token)
	read(b, "token_file", &s.TokenFile, l.asPath)
	read(b, "region", &s.Region, asNonEmptyText)
	if !b.exists() {
		return nil
	}
	if s.Mechanism == "" {
		return s
	}
	uses := saslAttributes[s.Mechanism]
	if b.has("token_file") && s.Mechanism == SASLOAuthBearer {
		uses = []string{"token_file"}
	}
	for _, name := range []string{"username", "password", "token", "token_file", "region"} {
		switch needed := slices.Contains(uses, name); {
		case needed && !b.has(name) && name != "region":
			b.fail("missing_attribute", "Missing attribute "+name, fmt.Sprintf("SASL mechanism %s needs %s.", s.Mechanism, english.WordSeries(uses, "and")), b.at)
		case !needed && b.has(name):
			a := b.find(name)
			b.fail("unused_attribute", "Unused attribute "+name, fmt.Sprintf("SASL mechanism %s does not use it. Remove the line.", s.Mechanism), a.SrcRange)
		}
	}
	return s
}

// readSecret reads a password. Offline it is not even evaluated.
func readSecret(b *block, name string, to *Secret) {
	if b.l.options.Offline {
		if a := b.find(name); a != nil {
			b.lines[name] = sourceOf(a.SrcRange)
		}
		return
	}
	read(b, name, &to.text, asNonEmptyText)
	if e := b.expression(name); e != nil {
		v, _ := e.Value(b.ctx) // read has reported errors
		b.l.noteCredentials(v)
	}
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

func (l *loader) readJournal() Journal {
	b := l.single("journal")
	j := Journal{Backend: LocalJournal, Source: sourceOf(b.at)}
	topic := DefaultJournalTopic
	read(b, "backend", &j.Backend, oneOf(LocalJournal, KafkaJournal))
	read(b, "topic", &topic, asJournalTopic)
	if j.Backend == KafkaJournal {
		j.Topic = topic
	} else if b.has("topic") && !*b.failed {
		a := b.find("topic")
		b.fail("unused_attribute", "Unused attribute topic", "A local journal is a file. Remove the line, or set backend = \"kafka\".", a.SrcRange)
	}
	return j
}

func (l *loader) readApply() Apply {
	b := l.single("apply")
	a := DefaultApply()
	read(b, "throttle", &a.Throttle, asThrottle)
	read(b, "throttle_side", &a.ThrottleSide, oneOf(FollowerSide, BothSides))
	read(b, "max_moves_per_broker", &a.MaxMovesPerBroker, integer(1, 100_000))
	read(b, "max_batch_partitions", &a.MaxBatchPartitions, integer(1, maxPartitions))
	read(b, "max_batch_bytes", &a.MaxBatchBytes, positive(asBytes))
	read(b, "disk_headroom", &a.DiskHeadroom, decimal(1, 100))
	read(b, "gate_timeout", &a.GateTimeout, asSeconds)
	read(b, "gate_settle", &a.GateSettle, asSeconds)
	read(b, "stall_timeout", &a.StallTimeout, positive(asSeconds))
	read(b, "elections", &a.Elections, asElections)
	read(b, "reclaim_first", &a.ReclaimFirst, asBool)
	read(b, "on_failed_gate", &a.OnFailedGate, oneOf(StopOnFailedGate, CancelOnFailedGate))
	return a
}

func (l *loader) readBrokers() []Broker {
	var out []Broker
	for _, x := range l.unique("broker") {
		b := l.open(x, l.ctx)
		id, err := strconv.ParseUint(x.Labels[0], 10, 31)
		if err != nil || strconv.FormatUint(id, 10) != x.Labels[0] {
			b.fail("invalid_broker_id", "Invalid broker id "+quote(x.Labels[0]), "Use the broker's number, for instance: broker \"3\" { … }", x.LabelRanges[0])
		}
		broker := Broker{ID: state.BrokerID(id), Weight: 1, Source: sourceOf(x.DefRange)}
		leaders := true
		read(b, "drain", &broker.Drain, asBool)
		broker.Undrain = b.has("drain") && !broker.Drain
		read(b, "leaders", &leaders, asBool)
		broker.NoLeaders = !leaders
		read(b, "dead", &broker.Dead, asBool)
		read(b, "rack", &broker.Rack, asText)
		read(b, "weight", &broker.Weight, integer(1, 10_000))
		read(b, "disk", &broker.Disk, positive(asBytes))
		broker.LogDirs = readLogDirs(b)
		if err == nil {
			out = append(out, broker)
		}
	}
	slices.SortFunc(out, func(a, b Broker) int { return int(a.ID) - int(b.ID) })
	return out
}

func (l *loader) readClasses() []BrokerClass {
	var out []BrokerClass
	for _, x := range l.unique("broker_class") {
		b := l.open(x, l.ctx)
		c := BrokerClass{Name: x.Labels[0], Source: sourceOf(x.DefRange)}
		if c.Name == "" {
			b.fail("invalid_name", "Empty name of a broker_class", "Topics need a name to refer to.", x.LabelRanges[0])
			continue
		}
		read(b, "brokers", &c.Brokers, asBrokers)
		read(b, "racks", &c.Racks, asNames)
		if b.has("brokers") == b.has("racks") {
			b.fail("invalid_broker_class", "Invalid broker_class "+quote(c.Name), "Set either brokers or racks.", x.DefRange)
		}
		if *b.failed {
			c.Brokers = nil
			c.Racks = nil // unknown
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b BrokerClass) int { return strings.Compare(a.Name, b.Name) })
	return out
}

func (l *loader) readUnmanaged() Unmanaged {
	b := l.single("unmanaged")
	u := Unmanaged{Source: sourceOf(b.at)}
	read(b, "replicas", &u.Replicas, oneOf(UnmanagedKeep, UnmanagedDrain, UnmanagedPlace))
	read(b, "exclude", &u.Exclude, asGlobs)
	read(b, "expected", &u.Expected, asGlobs)
	return u
}
