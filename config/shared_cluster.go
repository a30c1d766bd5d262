package config

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Environments such as dev and test can share one Kafka cluster. Their cluster blocks then have different
// labels, but the same cluster_id. This file calls them neighbors. If two neighbors declared the same thing
// differently, each would undo the other's changes, so that is an error.

// Neighbors describes the other cluster blocks that name the same Kafka cluster, and what is declared for
// them.
type Neighbors struct {
	Labels []string
	// Topics has the names of the neighbors' topics, including those with errors.
	Topics map[string]bool
	ACLs   map[state.ACL]bool
	// Values has the entities, such as quotas, that have a block.
	Values map[state.Entity]bool
}

// SeparateClusters returns the labels of all cluster blocks except the chosen one and its
// neighbors.
func (d *Desired) SeparateClusters() []string {
	return lists.Filter(d.Clusters, func(label string) bool { return d.IsOtherCluster(label) && !slices.Contains(d.Neighbors.Labels, label) })
}

// readClusterIDs returns the cluster_id of each cluster block, keyed by label. An id that depends on the
// environment is returned as "", because a review and all jobs must agree on who the neighbors are.
func (l *loader) readClusterIDs() map[string]string {
	ids := map[string]string{}
	for _, b := range l.blocks["cluster"] {
		stated := b.Body.(*hclsyntax.Body).Attributes["cluster_id"]
		if stated == nil {
			continue
		}
		evaluator := l
		// The expression can depend on cluster.name, so it is evaluated for the cluster that it belongs to.
		if label := b.Labels[0]; label != l.clusterName() && len(stated.Expr.Variables()) > 0 {
			evaluator = l.loadOther(label, []string{"cluster"}).loader
			if evaluator == nil || evaluator.cluster == nil {
				continue
			}
			stated = evaluator.cluster.Body.(*hclsyntax.Body).Attributes["cluster_id"]
		}
		ids[b.Labels[0]], _ = evaluator.plainText(stated.Expr)
	}
	return ids
}

// loadOther evaluates the same files for another cluster block, without secrets. The second
// argument becomes Options.Blocks.
func (l *loader) loadOther(label string, blocks []string) *Loaded {
	o := l.options
	o.Cluster, o.EarlierThan, o.Offline, o.Blocks, o.ignoresNeighbors = label, nil, true, blocks, true
	return Load(l.dir, o)
}

// readNeighbors sets d.ClusterIDs and d.Neighbors. It reports an error for everything that a neighbor declares
// differently.
func (l *loader) readNeighbors(d *Desired) {
	if len(l.clusters) < 2 || l.options.ignoresNeighbors {
		return
	}
	defer l.budget.SetAside()()
	d.ClusterIDs = l.readClusterIDs()
	id := d.ClusterIDs[d.Cluster.Name]
	labels := lists.Filter(l.clusters, func(label string) bool { return id != "" && d.IsOtherCluster(label) && d.ClusterIDs[label] == id })
	if len(labels) == 0 {
		return
	}
	d.Neighbors = Neighbors{Labels: labels, Topics: map[string]bool{}, ACLs: map[state.ACL]bool{}, Values: map[state.Entity]bool{}}
	if l.options.Blocks != nil {
		return
	}
	own := *d // The comparisons mark parts of d as Broken, so they read this copy.
	for _, label := range labels {
		loaded := l.loadOther(label, nil)
		l.adoptErrors(d, label, loaded)
		other := loaded.Desired
		if other == nil {
			continue
		}
		for _, name := range slices.Concat(other.Broken, lists.Map(other.Topics, func(t Topic) string { return t.Name })) {
			d.Neighbors.Topics[name] = true
		}
		maps.Copy(d.Neighbors.ACLs, lists.Set(other.declaredACLs()))
		l.compareBrokersAndSites(d, other)
		l.compareTopics(d, &own, other)
		l.comparePrincipals(d, &own, other)
		l.compareValues(d, other)
		l.compareAbsentPrincipals(d, other)
	}
}

// adoptErrors reports a neighbor's errors as errors of d, too. Errors hide what the neighbor
// declares, so d could otherwise delete the neighbor's topics and revoke its ACLs unnoticed.
func (l *loader) adoptErrors(d *Desired, label string, neighbor *Loaded) {
	errs := lists.Filter(neighbor.Diagnostics, func(e diag.Diagnostic) bool { return e.Severity == diag.SeverityError })
	if len(errs) == 0 {
		return
	}
	// Skip errors in the neighbor's cluster block. They hide no declarations, and they are common,
	// because a CI job usually has only the variables of its own cluster.
	ofConnection := lists.Set(lists.Map(l.loadOther(label, []string{"cluster"}).Diagnostics, diag.Diagnostic.Key))
	addresses := map[string]bool{}
	for _, e := range errs {
		isOnlyTheirs := e.Topic != "" && e.Address == "topic."+e.Topic && !d.Mentions(e.Topic)
		if !ofConnection[e.Key()] && !isOnlyTheirs {
			e.Clusters, addresses[e.Address] = []string{label}, true
			l.Set.Add(e)
		}
	}
	other := neighbor.Desired
	if other == nil {
		return
	}
	var teams []string
	for _, team := range d.Teams {
		if !team.Broken && addresses[team.Address()] && other.IsBrokenTeam(team.Name) {
			teams = append(teams, team.Name)
		}
	}
	*d = *d.WithoutTeams(teams)
	d.breakTopics(lists.Set(lists.Filter(other.Broken, d.Mentions)))
	for _, p := range other.Principals {
		if p.Broken {
			d.breakPrincipal(Grantee{Principal: p.Name, Team: p.Folder}, p.Source)
		}
	}
}

// breakTopics moves the named declared or absent topics to d.Broken.
func (d *Desired) breakTopics(names map[string]bool) {
	d.Topics = lists.Filter(d.Topics, func(t Topic) bool { return !names[t.Name] })
	d.Absent = lists.Filter(d.Absent, func(t AbsentTopic) bool { return !names[t.Name] })
	d.Broken = lists.SortedUnique(slices.Concat(d.Broken, slices.Collect(maps.Keys(names))))
}

// breakPrincipal marks the blocks of a grantee as Broken, or adds a Broken block if it has none.
// The principal's blocks in other folders stay valid, so that a team's error cannot stop the block
// in the top folder.
func (d *Desired) breakPrincipal(g Grantee, at diag.Source) {
	d.Principals = slices.Clone(d.Principals)
	hasBlock := false
	for i, p := range d.Principals {
		if p.Name == g.Principal && p.Folder == g.Team {
			d.Principals[i].Broken, hasBlock = true, true
		}
	}
	if !hasBlock {
		d.Principals = append(d.Principals, Principal{Name: g.Principal, Folder: g.Team, Broken: true, Source: at})
	}
}

// differentlyDeclared returns the error for something, such as `topic "orders"`, that two neighbors disagree
// on.
func differentlyDeclared(what string, own, other *Desired, at hcl.Range) diag.Diagnostic {
	return diag.ErrorAt("shared_cluster_conflict",
		fmt.Sprintf("Clusters %s and %s declare %s differently", phrase.Quote(own.Cluster.Name), phrase.Quote(other.Cluster.Name), what),
		"They have the same cluster_id, so each would undo the other's changes. Declare it alike, or only for one of them. "+
			"A topic or principal can also have cluster.name in its name.", at)
}

// compareBrokersAndSites reports the brokers and sites for which the two configurations have
// different blocks. These blocks affect every topic, so the errors have no address and stop all
// plans.
func (l *loader) compareBrokersAndSites(d, other *Desired) {
	ours := d.brokerAndSiteTexts()
	for _, what := range ours.differingFrom(other.brokerAndSiteTexts()) {
		l.Set.Add(differentlyDeclared(what, d, other, ours[what].at.Range()))
	}
}

// compareTopics reports the topics that d and the neighbor declare differently, and moves them to
// d.Broken. The argument own is d as it was before any comparison.
func (l *loader) compareTopics(d, own, other *Desired) {
	ours := own.topicTexts()
	differing := ours.differingFrom(other.topicTexts())
	for _, name := range differing {
		l.Set.Add(differentlyDeclared("topic "+phrase.Quote(name), own, other, ours[name].at.Range()).About(name))
	}
	d.breakTopics(lists.Set(differing))
}

// declaredText is a declaration in a form that can be compared.
type declaredText struct {
	text string
	at   diag.Source
}

// declaredTexts has declarations by their names.
type declaredTexts map[string]declaredText

func (texts declaredTexts) add(name string, declared any, at diag.Source) {
	text, _ := json.Marshal(declared) // The parts of a Desired can always be encoded.
	texts[name] = declaredText{text: string(text), at: at}
}

// differingFrom returns the sorted names that both sides declare, but differently.
func (texts declaredTexts) differingFrom(other declaredTexts) (names []string) {
	for name, ours := range texts {
		if theirs, exists := other[name]; exists && theirs.text != ours.text {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// topicTexts returns the topics and the absent topics. A topic includes its broker class, because
// the same name can stand for different brokers in a neighbor.
func (d *Desired) topicTexts() declaredTexts {
	texts := declaredTexts{}
	for _, t := range d.Topics {
		class := lists.Filter(d.Classes, func(c BrokerClass) bool { return c.Name == t.Replicas.Class })
		texts.add(t.Name, []any{t, class}, t.Source)
	}
	for _, t := range d.Absent {
		texts.add(t.Name, t, t.Source)
	}
	return texts
}

// brokerAndSiteTexts returns the broker and site blocks, with names such as `site "east"`.
func (d *Desired) brokerAndSiteTexts() declaredTexts {
	texts := declaredTexts{}
	for _, b := range d.Brokers {
		texts.add(fmt.Sprintf("broker %d", b.ID), b, b.Source)
	}
	for _, s := range d.Sites {
		texts.add("site "+phrase.Quote(s.Name), s, s.Source)
	}
	return texts
}

// comparePrincipals reports the grantees for which d and the neighbor declare different ACLs, and
// marks their blocks in d as Broken. The argument own is d as it was before any comparison. A block
// in the top folder also manages the ACLs that only the neighbor's teams grant, so these count as
// differences.
func (l *loader) comparePrincipals(d, own, other *Desired) {
	all := slices.Concat(own.declaredACLs(), other.declaredACLs())
	theirs := map[Grantee]*Access{}
	for _, a := range other.Access(all) {
		theirs[a.Grantee] = a
	}
	for _, ours := range own.Access(all) {
		a := theirs[ours.Grantee]
		if a == nil || a.Broken || ours.Broken || slices.Equal(a.Declared, ours.Declared) {
			continue
		}
		d.breakPrincipal(ours.Grantee, ours.Block.Source)
		conflict := differentlyDeclared("principal "+phrase.Quote(ours.Principal), own, other, ours.Block.Source.Range())
		conflict.Address = ours.Address()
		l.Set.Add(conflict)
	}
}

// compareValues reports the plain values that a neighbor declares differently. It also reports a quota whose
// principal is declared absent on the other side. It adds the neighbor's entities to d.Neighbors.
func (l *loader) compareValues(d, other *Desired) {
	for _, theirs := range other.Values {
		d.Neighbors.Values[theirs.Entity] = true
		if absent := d.AbsentPrincipal(theirs.Principal()); absent != nil {
			l.Set.Add(differentlyDeclared(theirs.Words(), d, other, absent.Source.Range()))
		}
	}
	for _, ours := range d.Values {
		theirs := other.ValueBlock(ours.Entity)
		if (theirs != nil && !maps.Equal(ours.Values, theirs.Values)) || other.AbsentPrincipal(ours.Principal()) != nil {
			l.Set.Add(differentlyDeclared(ours.Words(), d, other, ours.Source.Range()))
		}
	}
}

// compareAbsentPrincipals reports the absent principals to which a neighbor grants access.
func (l *loader) compareAbsentPrincipals(d, other *Desired) {
	for _, acl := range other.declaredACLs() {
		if absent := d.AbsentPrincipal(acl.Principal); absent != nil && !acl.Deny {
			conflict := differentlyDeclared("principal "+phrase.Quote(absent.Name), d, other, absent.Source.Range())
			conflict.Address = Grantee{Principal: absent.Name}.Address()
			l.Set.Add(conflict)
		}
	}
}

func (d *Desired) declaredACLs() (all []state.ACL) {
	for _, p := range d.Principals {
		all = append(all, p.ACLs...)
	}
	return all
}
