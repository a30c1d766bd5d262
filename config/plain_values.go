package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/config/units"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file reads the blocks of plain values, such as quota and broker_defaults. A plain value is a setting
// that is only a key with a value. state.ValueKinds lists the kinds, and state/values.go explains them.

// ValueBlock declares the plain values of one entity, such as a quota.
type ValueBlock struct {
	state.Entity
	// Values maps each declared key to its value in Kafka's units.
	Values        map[string]string
	AllowDataLoss Consent
	Source        diag.Source `json:"-"`
	// Lines says where each key is declared.
	Lines map[string]diag.Source `json:"-"`
}

// At returns where a key is declared, or else where the block begins.
func (b *ValueBlock) At(key string) diag.Source { return lineOf(b.Lines, key, b.Source) }

// ValueBlock returns the block of an entity, or nil.
func (d *Desired) ValueBlock(e state.Entity) *ValueBlock {
	i, found := slices.BinarySearchFunc(d.Values, e, func(b ValueBlock, e state.Entity) int { return b.Compare(e) })
	if !found {
		return nil
	}
	return &d.Values[i]
}

// ValueKinds returns the kinds of plain values that must be read to compare a cluster with the configuration.
func (d *Desired) ValueKinds() []*state.ValueKind {
	return lists.Filter(state.ValueKinds, func(kind *state.ValueKind) bool {
		hasBlock := slices.ContainsFunc(d.Values, func(b ValueBlock) bool { return b.Block == kind.Block })
		mayBelongToAbsentPrincipal := kind.PrincipalOf != nil && len(d.AbsentPrincipals) > 0
		return hasBlock || mayBelongToAbsentPrincipal
	})
}

// SameValue reports whether two values of a key mean the same to Kafka. Nil means that the key is not set.
func SameValue(key *state.ValueKey, a, b *string) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	first, errA := topicconfig.Canonical(key.Type, *a)
	second, errB := topicconfig.Canonical(key.Type, *b)
	areValid := errA == nil && errB == nil
	return *a == *b || (areValid && first == second)
}

// readValues reads the blocks of all kinds of plain values, and sorts them by entity. It leaves out the blocks
// with errors.
func (l *loader) readValues() (blocks []ValueBlock) {
	for _, kind := range state.ValueKinds {
		if kind.IsSingle {
			if b := l.openSingle(kind.Block); b.exists() {
				blocks = appendValueBlock(blocks, b, state.Entity{Block: kind.Block})
			}
			continue
		}
		seen := map[state.Entity]instance{}
		for _, in := range l.instances(kind.Block) {
			b := l.openInstance(in)
			e := state.Entity{Block: kind.Block, Name: in.name}
			if kind == state.Quotas {
				e.Name = readQuotaEntity(b, in).String()
			}
			// A block with errors can have an empty name, so do not report it as a duplicate.
			if earlier, isRepeated := seen[e]; isRepeated && !*b.failed {
				b.fail("duplicate_block", "Duplicate "+e.Words(), in.duplicateAdvice(earlier), in.nameAt)
			}
			seen[e] = in
			blocks = appendValueBlock(blocks, b, e)
		}
	}
	slices.SortFunc(blocks, func(a, b ValueBlock) int { return a.Compare(b.Entity) })
	return blocks
}

// appendValueBlock reads the values of a block, and appends it to a list unless it has errors.
func appendValueBlock(blocks []ValueBlock, b *block, e state.Entity) []ValueBlock {
	kind := e.Kind()
	v := ValueBlock{Entity: e, Values: map[string]string{}, Source: sourceOf(b.at), Lines: b.lines}
	if kind.InConfig {
		read(b, "config", &v.Values, func(config cty.Value) (map[string]string, error) { return b.asValues(kind, config) })
	} else {
		readValueAttributes(b, &v)
	}
	if kind.IsInherited() { // A default that topics inherit, such as the retention, can delete their records.
		read(b, "allow_data_loss", &v.AllowDataLoss, asDefaultsConsent)
	}
	if kind == state.Quotas && !*b.failed {
		checkQuotaKeys(b, &v)
	}
	if *b.failed {
		return blocks
	}
	return append(blocks, v)
}

// readValueAttributes reads the values of a block that has an attribute for each key.
func readValueAttributes(b *block, v *ValueBlock) {
	kind := v.Kind()
	for i := range kind.Keys {
		key := &kind.Keys[i]
		var text string
		read(b, key.Name, &text, func(given cty.Value) (string, error) {
			if key.Unit == state.BytesPerSecond {
				warnOfBareRate(b, v.Entity, key.Name, given)
			}
			return asValue(kind, key, given)
		})
		if text != "" {
			v.Values[key.Name] = text
		}
	}
}

// warnOfBareRate warns of a rate without a unit that is so low that the unit was probably forgotten. Kafka
// accepts such a quota, which all but stops the clients.
func warnOfBareRate(b *block, e state.Entity, attribute string, given cty.Value) {
	const lowestUsual = 1000 // bytes per second
	n, err := convertValue[int](given, cty.Number, "a whole number")
	isBareNumber := err == nil
	if isBareNumber && 0 < n && n < lowestUsual {
		summary := fmt.Sprintf("Very small %s in %s", attribute, e.Words())
		detail := fmt.Sprintf("%d bytes per second would almost stop a client. "+
			`If you meant megabytes per second, write "%[1]dMB/s".`, n)
		warning := diag.WarningAt("suspicious_unit", summary, detail, b.expression(attribute).Range())
		warning.Address = e.Address()
		b.loader.add(warning)
	}
}

// asValues accepts the value of the block's config attribute. It reports each invalid entry at its own line.
func (b *block) asValues(kind *state.ValueKind, config cty.Value) (map[string]string, error) {
	if !config.Type().IsObjectType() && !config.Type().IsMapType() {
		return nil, errors.New(`use a map: config = { "KEY" = "VALUE" }`)
	}
	attribute := b.attribute("config")
	places := b.keyPlaces(attribute.Expr)
	values := map[string]string{}
	for it := config.ElementIterator(); it.Next(); {
		name, given := it.Element()
		key := kind.Key(name.AsString())
		at, hasPlace := places[name.AsString()]
		if !hasPlace {
			at = attribute.SrcRange
		}
		if key == nil {
			b.fail("invalid_config_key", fmt.Sprintf("Invalid config %s in %s", phrase.Quote(name.AsString()), kind.Block),
				adviceForKey(kind, name.AsString()), at)
			continue
		}
		if given.IsNull() {
			continue
		}
		text, err := asValue(kind, key, given)
		if err != nil {
			b.fail("invalid_config_value", "Invalid value for config "+phrase.Quote(key.Name), phrase.Sentence(err), at)
			continue
		}
		written, _ := asConfigText(given) // asValue has succeeded, so this cannot fail.
		if warning := topicconfig.CheckBareNumber(key.Topic, written, at); warning.Code != "" {
			warning.Summary = "Very small value for config " + phrase.Quote(key.Name)
			b.loader.add(warning)
		}
		values[key.Name] = text
		b.lines[key.Name] = sourceOf(at)
	}
	return values, nil
}

// adviceForKey says why a config cannot be declared, and what to write instead.
func adviceForKey(kind *state.ValueKind, name string) string {
	hasWord := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(name, word) })
	}
	meant := intendedKey(kind, name)
	switch {
	case kind != state.BrokerDefaults: // All further advice is about the configs of brokers.
		return "ballast does not know it." + phrase.Suggestion(meant)
	case hasWord("password", "secret", "jaas", "ssl.", "sasl.", "listener"):
		return "ballast manages neither secrets nor listeners. Remove the line, and set this config with kafka-configs."
	case name == "metric.reporters" || name == "config.providers":
		return "ballast does not make brokers load Java classes. Remove the line, and use kafka-configs."
	case hasWord("throttled") || name == state.LogDirRate || name == state.CordonConfig:
		return "Throttles and cordons are managed by ballast during an apply. Remove the line."
	}
	return fmt.Sprintf("In Kafka %s, this is not a cluster-wide dynamic config. "+
		"Kafka would either reject it as read-only or ignore it as unknown.%s",
		topicconfig.KafkaVersion, phrase.Suggestion(meant))
}

// intendedKey guesses which key of a kind the user meant by an unknown name. It returns "" if it has no guess.
func intendedKey(kind *state.ValueKind, name string) string {
	inMilliseconds := strings.NewReplacer(".hours", ".ms", ".minutes", ".ms").Replace(name)
	if kind.Key(inMilliseconds) != nil {
		return inMilliseconds
	}
	keys := lists.Map(kind.Keys, func(k state.ValueKey) string { return k.Name })
	if similar := phrase.Nearest(name, keys); similar != "" {
		return similar
	}
	// Topics and brokers have different names for one config, such as retention.ms and log.retention.ms.
	known, isTopicConfig := topicconfig.KnownKey(cmp.Or(topicconfig.SuggestKey(name), name))
	if isTopicConfig && kind.Key(known.Broker) != nil {
		return known.Broker
	}
	return ""
}

// asValue accepts the value of a key, with or without a unit, and returns it in the form that Kafka expects.
func asValue(kind *state.ValueKind, key *state.ValueKey, given cty.Value) (string, error) {
	text, err := asConfigText(given)
	if err == nil {
		text, err = withoutUnit(key.Unit, text)
	}
	if err != nil {
		return "", err
	}
	canonical, err := topicconfig.Canonical(key.Type, text)
	if err != nil {
		return "", err
	}
	const largestExact = 1 << 53                   // Kafka stores a quota as a double.
	number, _ := strconv.ParseFloat(canonical, 64) // It is used only if the key is numeric.
	isValidQuota := number > 0 && number <= largestExact
	limitsConnections := key.Name == "max.connections" || key.Name == "max.connection.creation.rate"
	switch {
	case canonical == "":
		return "", errors.New("it is empty; remove the line")
	case kind == state.Quotas && !isValidQuota:
		return "", errors.New("use a number above 0 and below 9e15. For no limit, remove the line")
	case slices.Contains(state.ThreadCounts, key.Name) && number < 1:
		return "", errors.New("use 1 or more")
	case limitsConnections && number < 1:
		return "", errors.New("use 1 or more. With 0, Kafka refuses all connections, so nobody could undo the change. " +
			"For no limit, use 2147483647")
	}
	if key.Type == state.TypeDouble {
		// Kafka is written in Java, which does not accept Go's spelling of infinity.
		javaInfinity := strings.NewReplacer("+Inf", "Infinity", "-Inf", "-Infinity")
		canonical = javaInfinity.Replace(strconv.FormatFloat(number, 'f', -1, 64))
	}
	// The value must also be valid for the topic config that inherits it, such as retention.ms for log.retention.ms.
	return canonical, topicconfig.CheckValue(key.Topic, canonical)
}

// withoutUnit replaces a size, a rate or a duration by the number that Kafka takes.
func withoutUnit(unit state.Unit, text string) (string, error) {
	if _, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil {
		return text, nil
	}
	var n int64
	var err error
	switch unit {
	case state.Bytes:
		n, err = units.ParseBytes(text)
	case state.BytesPerSecond:
		n, err = units.ParseRate(text)
	case state.Milliseconds:
		n, err = units.ParseMilliseconds(text)
	default:
		return text, nil
	}
	return strconv.FormatInt(n, 10), err
}

// CanDeclareValue reports whether a block can be written that gives this value to this key of an entity.
func CanDeclareValue(e state.Entity, key, value string) bool {
	kind := e.Kind()
	if kind == nil || kind.Key(key) == nil || !isRepresentable(value) || !canDeclareEntity(e) {
		return false
	}
	_, err := asValue(kind, kind.Key(key), cty.StringVal(value))
	return err == nil
}

// canDeclareEntity reports whether a block can be written that names exactly this entity.
func canDeclareEntity(e state.Entity) bool {
	kind := e.Kind()
	switch {
	case kind == nil:
		return false
	case kind.IsSingle:
		return e.Name == ""
	case kind != state.Quotas:
		return e.Name != "" && isRepresentable(e.Name)
	}
	// For a quota, check that reading its block would give the same entity again.
	selectors := kind.SelectorsOf(e.Name)
	if selectors == nil { // The block needs no principal, client_id or ip, because its label is the principal.
		selectors = map[string]string{state.QuotaPrincipal: e.Name}
	}
	entity, _, err := quotaEntityOf(selectors)
	return err == nil && entity.String() == e.Name
}

// readQuotaEntity reads which clients a quota block limits. The attributes principal, client_id and ip choose
// them. If the block has none of these, its name is the principal.
func readQuotaEntity(b *block, in instance) state.QuotaEntity {
	selectors := map[string]string{}
	for _, attribute := range state.Quotas.Selectors {
		var name string
		read(b, attribute, &name, asNonEmptyText)
		if name != "" {
			selectors[attribute] = name
		}
	}
	if *b.failed {
		return nil
	}
	if len(selectors) == 0 {
		selectors[state.QuotaPrincipal] = in.name
	}
	entity, attribute, err := quotaEntityOf(selectors)
	if err != nil {
		at := in.nameAt
		if b.isSet(attribute) {
			at = b.expression(attribute).Range()
		}
		summary := fmt.Sprintf("Invalid %s %s in a quota block", attribute, phrase.Quote(selectors[attribute]))
		b.fail("invalid_name", summary, phrase.Sentence(err), at)
	}
	return entity
}

// quotaEntityOf returns the entity that the attributes principal, client_id and ip choose. The
// argument maps each of these attributes that is set to its value. With an error, it also returns
// the name of the invalid attribute.
func quotaEntityOf(selectors map[string]string) (entity state.QuotaEntity, invalidAttribute string, err error) {
	entity = state.QuotaEntity{}
	for _, attribute := range slices.Sorted(maps.Keys(selectors)) {
		name := selectors[attribute]
		if attribute == state.QuotaPrincipal && name != state.Wildcard {
			var isUser bool
			name, isUser = strings.CutPrefix(name, "User:")
			if !isUser {
				return nil, attribute, errors.New(`write it as "User:NAME". ` +
					`To select clients in another way, set client_id, ip, or principal = "*"`)
			}
		}
		_, addressErr := netip.ParseAddr(name)
		isWholeName := name != "" && name == strings.TrimSpace(name) && !strings.HasSuffix(name, state.Wildcard)
		switch {
		case attribute == state.QuotaIP && len(selectors) > 1:
			return nil, attribute, errors.New("a quota for an address cannot have a principal or a client_id. Write two blocks")
		case name == state.Wildcard:
			entity[attribute] = nil // This is Kafka's default entity.
		case attribute == state.QuotaIP && addressErr != nil:
			return nil, attribute, errors.New(`use one IP address, or "*" for each address`)
		case name == "<default>":
			return nil, attribute, errors.New("this value would match only a client with exactly that name. " +
				`For the default entity, write "*"`)
		case !isWholeName || !isRepresentable(name):
			return nil, attribute, errors.New(`use a whole name, or "*" for the default entity. Quotas have no other patterns`)
		default:
			entity[attribute] = &name
		}
	}
	return entity, "", nil
}

// checkQuotaKeys reports the keys that Kafka refuses for the block's entity.
func checkQuotaKeys(b *block, v *ValueBlock) {
	_, isAddress := state.ParseQuotaEntity(v.Name)[state.QuotaIP]
	for _, key := range slices.Sorted(maps.Keys(v.Values)) {
		isKeyForAddresses := key == state.ConnectionRate
		if isAddress != isKeyForAddresses {
			b.fail("invalid_value", fmt.Sprintf("The %s cannot have %s", v.Words(), key),
				"An IP quota can set only "+state.ConnectionRate+". Other quotas cannot set that attribute. Remove the line.",
				b.attribute(key).SrcRange)
		}
	}
}
