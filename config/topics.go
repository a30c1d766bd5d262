package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/state"
)

const (
	maxPartitions = 1_000_000
	maxReplicas   = 32_767
	maxForEach    = 100_000 // topics in one block
)

// declaration is a topic or an absent topic with its name in Kafka.
type declaration struct {
	name   string
	nameAt hcl.Range
	block  *block
	topic  *Topic       // nil for an absent topic
	absent *AbsentTopic // nil for a topic
	broken bool
}

// readDeclarations reads the topic and absent_topic blocks of the present namespace.
func (l *loader) readDeclarations(d *Desired) []*declaration {
	var all []*declaration
	for _, x := range l.blocks["topic"] {
		for _, t := range l.instances(x) {
			reported := len(l.list)
			l.readTopic(t, d)
			cost := len(t.topic.Config)*configCost + (len(l.list)-reported)*diagnosticCost
			if l.budget.spend(cost) != nil {
				l.reportBudget(x.DefRange)
				return nil
			}
			all = append(all, t)
		}
	}
	for _, x := range l.blocks["absent_topic"] {
		b := l.open(x, l.ctx)
		b.topic = x.Labels[0]
		a := &AbsentTopic{Name: b.topic, Source: sourceOf(x.DefRange)}
		read(b, "max_bytes", &a.MaxBytes, asBytes)
		read(b, "allow_remote", &a.AllowRemote, asBool)
		all = append(all, &declaration{name: b.topic, nameAt: x.LabelRanges[0], block: b, absent: a, broken: *b.failed})
	}
	return all
}

// readTopics reads the topics and deletions of all files. The names of those with errors
// go to d.Broken.
func (l *loader) readTopics(d *Desired) {
	all := l.readDeclarations(d)
	for i := range d.Teams {
		all = append(all, l.readTeamFolder(d, &d.Teams[i])...)
	}
	l.checkNames(all, d.Journal)
	for _, t := range all {
		switch {
		case CheckTopicName(t.name) != nil:
		case t.broken:
			d.Broken = append(d.Broken, t.name)
		case t.topic != nil:
			d.Topics = append(d.Topics, *t.topic)
		default:
			d.Absent = append(d.Absent, *t.absent)
		}
	}
	slices.SortFunc(d.Topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(d.Absent, func(a, b AbsentTopic) int { return strings.Compare(a.Name, b.Name) })
	slices.Sort(d.Broken)
	d.Broken = slices.Compact(d.Broken)
}

// readTopic reads the block of a topic, and puts it over its defaults.
func (l *loader) readTopic(t *declaration, d *Desired) {
	var allowDataLoss bool
	read(t.block, "allow_data_loss", &allowDataLoss, asBool)
	own := readLayer(t.block)
	matches := d.patternsOf(t.name)

	topic := overlay(inheritedBy(t.name, matches.over(l.defaults.Settings)), own)
	topic.Name = t.name
	topic.Source = own.Settings.Source
	topic.AllowDataLoss = allowDataLoss
	t.topic = &topic

	errs := checkTopic(&topic, d)
	for _, c := range matches.conflicts() {
		if !own.hides(c.path) {
			errs = append(errs, c.diagnostic(t.name))
		}
	}
	for _, diag := range errs {
		l.add(diag.about(t.name))
	}
	inheritsError := l.defaults.breaks(&topic) || matches.breaks(&topic) || d.isBroken(topic.Replicas.Class)
	t.broken = *t.block.failed || len(errs) > 0 || inheritsError
}

// configValue is the value of a Kafka config in one block.
type configValue struct {
	text  string // "" if it is null
	wrong bool
	at    hcl.Range
}

const minISRKey = "min.insync.replicas"

// readConfig reads config and min_insync_replicas of a block. It returns false if config
// is invalid as a whole, so that its keys are unknown.
func readConfig(original *block) (configs map[string]configValue, keysKnown bool) {
	b := *original
	b.lines = map[string]Source{} // Topic.Lines has each key, not these two attributes
	read(&b, "config", &configs, b.asConfigs)
	keysKnown = configs != nil || !b.has("config")
	if configs == nil {
		configs = map[string]configValue{}
	}

	attribute := b.find("min_insync_replicas")
	if attribute == nil {
		return configs, keysKnown
	}
	var minISR int
	read(&b, "min_insync_replicas", &minISR, integer(1, maxReplicas))
	if first, twice := configs[minISRKey]; twice {
		b.fail("duplicate_config", "Duplicate min.insync.replicas", fmt.Sprintf("It is also at %s. Remove one of them.", place(first.at)), attribute.SrcRange)
	}
	c := configValue{at: attribute.SrcRange, wrong: minISR == 0 && b.has("min_insync_replicas")}
	if minISR > 0 {
		c.text = strconv.Itoa(minISR)
	}
	configs[minISRKey] = c
	return configs, keysKnown
}

// asConfigs takes the value of the block's config attribute. It reports each invalid entry
// at its own line.
func (b *block) asConfigs(v cty.Value) (map[string]configValue, error) {
	if !v.Type().IsObjectType() && !v.Type().IsMapType() {
		return nil, errors.New(`use a map such as { "retention.ms" = "7d" }`)
	}
	attribute := b.find("config")
	places := b.keyPlaces(attribute.Expr)
	configs := map[string]configValue{}
	for it := v.ElementIterator(); it.Next(); {
		key, value := it.Element()
		c := configValue{at: attribute.SrcRange}
		if at, ok := places[key.AsString()]; ok {
			c.at = at
		}
		if !value.IsNull() {
			c.text, c.wrong = b.configText(key.AsString(), value, c.at)
		}
		configs[key.AsString()] = c
	}
	return configs, nil
}

// keyPlaces returns the places of the keys in an object, as far as they are
// written down, and reports duplicates.
func (b *block) keyPlaces(e hclsyntax.Expression) map[string]hcl.Range {
	out := map[string]hcl.Range{}
	object, ok := e.(*hclsyntax.ObjectConsExpr)
	if !ok {
		return out
	}
	for _, item := range object.Items {
		v, _ := item.KeyExpr.Value(b.ctx)
		v, _ = v.Unmark()
		key, err := asText(v)
		if err != nil {
			continue
		}
		at := hcl.RangeBetween(item.KeyExpr.Range(), item.ValueExpr.Range())
		if before, twice := out[key]; twice {
			b.fail("duplicate_config", "Duplicate config "+quote(key), fmt.Sprintf("It is also at %s. Remove one of them.", place(before)), at)
		}
		out[key] = at
	}
	return out
}

// configText returns the value of a config as Kafka takes it, and whether it is
// wrong.
func (b *block) configText(key string, v cty.Value, at hcl.Range) (string, bool) {
	if t := v.Type(); t.IsTupleType() || t.IsListType() || t.IsSetType() {
		items, err := as[[]string](v, cty.List(cty.String), "a list of strings")
		if err != nil {
			b.fail("invalid_config_value", "Invalid value for config "+quote(key), sentence(err), at)
			return "", true
		}
		v = cty.StringVal(strings.Join(items, ","))
	}
	given, err := asText(v)
	text := given
	if err == nil {
		text, err = inKafkaUnits(key, given)
	}
	if kafkaKeys[key].Type == state.TypeLong {
		if hint := Hint(HabitValue, given); hint != "" {
			err = errors.New(hint)
		}
	}
	if err != nil {
		b.fail("invalid_config_value", "Invalid value for config "+quote(key), sentence(err), at)
		return "", true
	}
	d := checkConfig(key, text, text != given, at)
	if d.Code != "" {
		b.l.add(d.about(b.topic))
	}
	wrong := d.Severity == SeverityError
	*b.failed = *b.failed || wrong
	if t := kafkaKeys[key].Type; !wrong && t != state.TypeList {
		text, _ = canonical(t, text) // " 5" as "5", so that others can compare numbers
	}
	return text, wrong
}

func isNull(e hclsyntax.Expression) bool {
	v, diags := e.Value(nil)
	return !diags.HasErrors() && v.IsNull()
}

// instances returns the topics that a block declares: one, or one for each
// element of for_each.
func (l *loader) instances(x *hcl.Block) []*declaration {
	open := func(each map[string]cty.Value) *declaration {
		ctx := l.ctx
		if each != nil {
			ctx = ctx.NewChild()
			ctx.Variables = map[string]cty.Value{"each": cty.ObjectVal(each)}
		}
		t := &declaration{name: x.Labels[0], nameAt: x.LabelRanges[0], block: l.open(x, ctx)}
		if a := t.block.find("name"); a != nil {
			read(t.block, "name", &t.name, asText)
			t.nameAt = a.Expr.Range()
			delete(t.block.lines, "name")
		}
		t.block.topic = t.name
		return t
	}
	e := x.Body.(*hclsyntax.Body).Attributes["for_each"]
	if e == nil {
		return []*declaration{open(nil)}
	}
	elements, ok := l.elements(e.Expr)
	if x.Body.(*hclsyntax.Body).Attributes["name"] == nil {
		l.add(errorAt("missing_attribute", "Missing attribute name", fmt.Sprintf("A topic block with for_each needs it, for instance:\n  name = \"%s-${each.key}\"", x.Labels[0]), e.NameRange))
		ok = false
	}
	if !ok { // read it once, to find more errors
		t := open(map[string]cty.Value{"key": cty.UnknownVal(cty.String), "value": cty.DynamicVal})
		t.name = ""
		t.block.topic = ""
		return []*declaration{t}
	}
	var out []*declaration
	for _, each := range elements {
		if l.budget.spend(instanceCost) != nil {
			l.reportBudget(e.Expr.Range())
			return nil
		}
		out = append(out, open(each))
	}
	return out
}

// elements returns the keys and values of a for_each.
func (l *loader) elements(e hclsyntax.Expression) ([]map[string]cty.Value, bool) {
	v, ok := l.value(e, scope{ctx: l.ctx})
	if !ok {
		return nil, false
	}
	wrong := func(detail string) ([]map[string]cty.Value, bool) {
		l.add(errorAt("invalid_for_each", "Invalid value for for_each", detail, e.Range()))
		return nil, false
	}
	secret := l.isSecret(v)
	v, _ = v.UnmarkDeep()
	switch t := v.Type(); {
	case secret:
		return wrong("It names topics, but its value is sensitive. Use a value that can be shown.")
	case v.IsNull() || t.IsPrimitiveType():
		return wrong("Use a map or a list of strings.")
	case v.LengthInt() > maxForEach:
		return wrong(fmt.Sprintf("It has %d elements; the limit is %d.", v.LengthInt(), maxForEach))
	case !t.IsMapType() && !t.IsObjectType():
		names, err := as[[]string](v, cty.List(cty.String), "a list of strings")
		if err != nil {
			return wrong("Use a map or a list of strings.")
		}
		var out []map[string]cty.Value
		for _, name := range names {
			out = append(out, map[string]cty.Value{"key": cty.StringVal(name), "value": cty.StringVal(name)})
		}
		return out, true
	}
	var out []map[string]cty.Value
	for it := v.ElementIterator(); it.Next(); {
		key, value := it.Element()
		out = append(out, map[string]cty.Value{"key": key, "value": value})
	}
	return out, true
}

// maxTopicName is the longest topic name (Kafka's class Topic).
const maxTopicName = 249

// CheckTopicName returns an error if Kafka would refuse a topic's name
// (org.apache.kafka.common.internals.Topic).
func CheckTopicName(name string) error {
	switch {
	case name == "" || name == "." || name == "..":
		return fmt.Errorf("%s is not a valid topic name", quote(name))
	case len(name) > maxTopicName:
		return fmt.Errorf("the topic name %s has %d characters; Kafka accepts %d", quoteShort(name, 30), len(name), maxTopicName)
	case !configKey.MatchString(name):
		return fmt.Errorf("the topic name %s has characters other than letters, digits, '.', '_' and '-'", quote(name))
	}
	return nil
}

// checkNames reports names that Kafka refuses, names that are declared twice,
// and the journal's topic. Two topics cannot differ only in '.' and '_', since
// Kafka's metrics could not tell them apart.
func (l *loader) checkNames(all []*declaration, j Journal) {
	exact := map[string]*declaration{}
	metric := map[string]*declaration{}
	for _, t := range all {
		if t.name == "" && t.broken {
			continue // the name is not known
		}
		report := func(code, summary, detail string) {
			t.broken = true
			l.add(errorAt(code, summary, detail, t.nameAt).about(t.name))
		}
		if err := CheckTopicName(t.name); err != nil {
			report("invalid_topic_name", "Invalid topic name", sentence(err))
			continue
		}
		if t.name == j.Topic {
			report("journal_topic_declared", "Topic "+quote(t.name)+" holds the journal", fmt.Sprintf("ballast manages this topic itself (%s:%d). Remove the block.", j.Source.File, j.Source.Line))
		}
		if first := exact[t.name]; first != nil {
			first.broken = true
			detail := fmt.Sprintf("It is already declared at %s. Remove one of them.", place(first.block.at))
			if first.block.at == t.block.at {
				detail = "for_each declares it for several elements. Use each.key in its name."
			}
			report("duplicate_topic", "Duplicate topic "+quote(t.name), detail)
			continue
		}
		exact[t.name] = t
		key := strings.ReplaceAll(t.name, ".", "_")
		if first := metric[key]; t.topic != nil && first != nil {
			first.broken = true
			report("topic_name_collision", "Conflicting topic names", fmt.Sprintf("Kafka does not allow both %s and %s (%s), because they differ only in '.' and '_'. Rename one of them.", quote(t.name), quote(first.name), place(first.block.at)))
		} else if t.topic != nil {
			metric[key] = t
		}
	}
}
