package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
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

// readDeclarations reads the topic and absent_topic blocks of the loader's files.
func (l *loader) readDeclarations(d *Desired) []*declaration {
	var all []*declaration
	for _, syntax := range l.blocks["topic"] {
		for _, t := range l.instances(syntax) {
			l.readTopic(t, d)
			if l.budget.Spend(len(t.topic.Config)*budget.ConfigCost) != nil {
				l.reportBudget(syntax.DefRange)
				return nil
			}
			all = append(all, t)
		}
	}
	for _, syntax := range l.blocks["absent_topic"] {
		b := l.open(syntax, l.ctx)
		b.topic = syntax.Labels[0]
		a := &AbsentTopic{Name: b.topic, Source: sourceOf(syntax.DefRange)}
		read(b, "max_bytes", &a.MaxBytes, asBytes)
		read(b, "allow_remote", &a.AllowRemote, asBool)
		read(b, "allow_unknown_size", &a.AllowUnknownSize, asBool)
		all = append(all, &declaration{name: b.topic, nameAt: syntax.LabelRanges[0], block: b, absent: a, broken: *b.failed})
	}
	return all
}

// readTopics reads the topics and deletions of all files. The names of those with errors
// go to d.Broken.
func (l *loader) readTopics(d *Desired) {
	all := l.readDeclarations(d)
	hidden := l.credentialInputs()
	for i := range d.Teams {
		all = append(all, l.readTeamFolder(d, &d.Teams[i], hidden)...)
	}
	l.checkTopicNames(all, d)
	for _, t := range all {
		switch {
		case CheckTopicName(t.name) != nil: // reported, and no live topic has such a name
		case t.broken:
			d.Broken = append(d.Broken, t.name)
		case t.topic != nil:
			d.Topics = append(d.Topics, *t.topic)
		default:
			d.Absent = append(d.Absent, *t.absent)
		}
	}
	d.sortTopics()
}

func (d *Desired) sortTopics() {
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
	if l.budget.Spend(comparisonCost(&own.Settings)) != nil {
		own = &layer{}
	}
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
		l.add(diag.About(t.name))
	}
	inheritsError := l.defaults.breaks(&topic) || matches.breaks(&topic) || d.isBrokenClass(topic.Replicas.Class)
	t.broken = *t.block.failed || len(errs) > 0 || inheritsError
}

// instances returns the topics that a block declares: one, or one for each
// element of for_each.
func (l *loader) instances(syntax *hcl.Block) []*declaration {
	attributes := syntax.Body.(*hclsyntax.Body).Attributes
	forEach := attributes["for_each"]
	if forEach == nil {
		return []*declaration{l.openTopic(syntax, l.ctx)}
	}
	elements, ok := l.forEachElements(forEach.Expr)
	if attributes["name"] == nil {
		detail := fmt.Sprintf("A topic block with for_each needs it, for instance:\n  name = \"%s-${each.key}\"", syntax.Labels[0])
		l.add(diag.ErrorAt("missing_attribute", "Missing attribute name", detail, forEach.NameRange))
		ok = false
	}
	if !ok { // read it once, to find more errors
		unknown := forEachElement{key: cty.UnknownVal(cty.String), value: cty.DynamicVal}
		t := l.openTopic(syntax, unknown.context(l.ctx))
		t.name = ""
		t.block.topic = ""
		return []*declaration{t}
	}
	var topics []*declaration
	repeatedBytes := budget.LengthOf(syntax.Body.(*hclsyntax.Body)) - budget.LengthOf(forEach)
	for _, each := range elements {
		if l.budget.Spend(budget.InstanceCost+repeatedBytes/budget.BytesPerUnit) != nil {
			l.reportBudget(forEach.Expr.Range())
			return nil
		}
		topics = append(topics, l.openTopic(syntax, each.context(l.ctx)))
	}
	return topics
}

// openTopic starts to read a topic block, and finds the topic's name.
func (l *loader) openTopic(syntax *hcl.Block, ctx *hcl.EvalContext) *declaration {
	t := &declaration{name: syntax.Labels[0], nameAt: syntax.LabelRanges[0], block: l.open(syntax, ctx)}
	if name := t.block.expression("name"); name != nil {
		read(t.block, "name", &t.name, asText)
		t.nameAt = name.Range()
		delete(t.block.lines, "name")
	}
	t.block.topic = t.name
	return t
}

// forEachElement is each.key and each.value of one topic.
type forEachElement struct{ key, value cty.Value }

// context returns a context that also has the variable each.
func (e forEachElement) context(parent *hcl.EvalContext) *hcl.EvalContext {
	ctx := parent.NewChild()
	each := cty.ObjectVal(map[string]cty.Value{"key": e.key, "value": e.value})
	ctx.Variables = map[string]cty.Value{"each": each}
	return ctx
}

// forEachElements evaluates a for_each. It reports an invalid one, and returns false.
func (l *loader) forEachElements(e hclsyntax.Expression) ([]forEachElement, bool) {
	v, ok := l.value(e, scope{ctx: l.ctx})
	if !ok {
		return nil, false
	}
	elements, err := asForEach(v)
	if err != nil {
		l.add(diag.ErrorAt("invalid_for_each", "Invalid value for for_each", phrase.Sentence(err), e.Range()))
		return nil, false
	}
	return elements, true
}

// asForEach takes a map, or a list of strings, which are both keys and values.
func asForEach(v cty.Value) ([]forEachElement, error) {
	const use = "a map or a list of strings"
	if v.IsNull() || v.Type().IsPrimitiveType() {
		return nil, errors.New("use " + use)
	}
	if v.LengthInt() > maxForEach {
		return nil, fmt.Errorf("it has %d elements; the limit is %d", v.LengthInt(), maxForEach)
	}
	var elements []forEachElement
	if v.Type().IsMapType() || v.Type().IsObjectType() {
		for it := v.ElementIterator(); it.Next(); {
			key, value := it.Element()
			elements = append(elements, forEachElement{key: key, value: value})
		}
		return elements, nil
	}
	names, err := convertValue[[]string](v, cty.List(cty.String), use)
	for _, name := range names {
		elements = append(elements, forEachElement{key: cty.StringVal(name), value: cty.StringVal(name)})
	}
	return elements, err
}

// maxTopicName is the longest topic name (Kafka's class Topic).
const maxTopicName = 249

// CheckTopicName returns an error if Kafka would refuse a topic's name
// (org.apache.kafka.common.internals.Topic).
func CheckTopicName(name string) error {
	switch {
	case name == "" || name == "." || name == "..":
		return fmt.Errorf("%s is not a valid topic name", phrase.Quote(name))
	case len(name) > maxTopicName:
		return fmt.Errorf("the topic name %s has %d characters; Kafka accepts %d", phrase.QuoteShort(name, 30), len(name), maxTopicName)
	case !topicconfig.LegalName.MatchString(name):
		return fmt.Errorf("the topic name %s has characters other than letters, digits, '.', '_' and '-'", phrase.Quote(name))
	}
	return nil
}

// checkTopicNames reports names that Kafka refuses, names that are declared twice,
// and the journal's topic. Two topics cannot differ only in '.' and '_', since
// Kafka's metrics could not tell them apart. A team can cause these errors, so they cost no budget.
func (l *loader) checkTopicNames(all []*declaration, d *Desired) {
	j := d.Journal
	byName := map[string]*declaration{}
	byMetricName := map[string]*declaration{}
	for _, t := range all {
		if t.name == "" && t.broken {
			continue // the name is not known
		}
		report := func(code, summary, detail string) {
			t.broken = true
			l.Set.Add(diag.ErrorAt(code, summary, detail, t.nameAt).About(t.name))
		}
		if err := CheckTopicName(t.name); err != nil {
			report("invalid_topic_name", "Invalid topic name", phrase.Sentence(err))
			continue
		}
		if t.name == j.Topic {
			report("journal_topic_declared", "Topic "+phrase.Quote(t.name)+" holds the journal",
				fmt.Sprintf("ballast manages this topic itself (%s). Remove the block.", j.Source.Place()))
		}
		if first := byName[t.name]; first != nil {
			first.broken = true
			detail := fmt.Sprintf("It is already declared at %s. Remove one of them.", place(first.block.at))
			if first.block.at == t.block.at {
				detail = "for_each declares it for several elements. Use each.key in its name."
			}
			report("duplicate_topic", "Duplicate topic "+phrase.Quote(t.name), detail)
			continue
		}
		byName[t.name] = t
		key := strings.ReplaceAll(t.name, ".", "_")
		if first := byMetricName[key]; t.topic != nil && first != nil {
			l.reportCollision(d, first, t)
		} else if t.topic != nil {
			byMetricName[key] = t
		}
	}
}

// reportCollision reports two topics whose names differ only in '.' and '_'. Between teams it is a
// warning: one team must not stop the other, and only the cluster knows which topic came first.
func (l *loader) reportCollision(d *Desired, first, second *declaration) {
	severity := diag.SeverityWarning
	if d.TeamOf(first.name) == d.TeamOf(second.name) {
		severity = diag.SeverityError
		first.broken = true
		second.broken = true
	}
	detail := fmt.Sprintf("Kafka does not allow both %s and %s (%s), because they differ only in '.' and '_'. Rename one of them.",
		phrase.Quote(second.name), phrase.Quote(first.name), place(first.block.at))
	l.Set.Add(diag.New(severity, "topic_name_collision", "Conflicting topic names", detail, second.nameAt).About(second.name))
}

// comparisonCost is the cost of checking the lists of a topic against each other.
func comparisonCost(t *Topic) int {
	bytesOf := func(lists ...[]string) int { return len(strings.Join(slices.Concat(lists...), ",")) }
	const inherited = 100 // bytes of keys and racks from defaults
	keys := bytesOf(slices.Collect(maps.Keys(t.Config))) + inherited
	racks := bytesOf(t.Leaders.Racks, slices.Collect(maps.Keys(t.Replicas.PerRack)))
	brokers := len(t.Leaders.Brokers)
	for _, pin := range t.Replicas.Pin {
		brokers += len(pin)
	}
	const comparisonsPerUnit = 16
	return (bytesOf(t.IgnoreConfig)*keys + racks*(bytesOf(t.Replicas.Racks)+inherited) + brokers*len(t.Replicas.Brokers)) / comparisonsPerUnit
}
