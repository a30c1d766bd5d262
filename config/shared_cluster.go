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

// Environments such as dev and test can share one Kafka cluster. Their cluster blocks then state the same
// cluster_id. If they declared one thing differently, each would undo the other's changes.

// Neighbors are the other labels on the same Kafka cluster, with what they declare.
type Neighbors struct {
	Labels []string
	Topics map[string]bool // also those with errors
	ACLs   map[state.ACL]bool
	Values map[state.Entity]bool // those that have a block
}

// readClusterIDs returns the cluster_id that each label states, or "". It counts only if the files alone decide
// it, without env, so that a review and all jobs agree on it.
func (l *loader) readClusterIDs() map[string]string {
	ids := map[string]string{}
	for _, b := range l.blocks["cluster"] {
		stated := b.Body.(*hclsyntax.Body).Attributes["cluster_id"]
		if stated == nil {
			continue
		}
		evaluator := l
		if label := b.Labels[0]; label != l.clusterName() && len(stated.Expr.Variables()) > 0 { // it can depend on cluster.name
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

// loadOther evaluates the same files for another label, without its secrets. blocks is as in Options.
func (l *loader) loadOther(label string, blocks []string) *Loaded {
	o := l.options
	o.Cluster, o.EarlierThan, o.Offline, o.Blocks, o.ignoresNeighbors = label, nil, true, blocks, true
	return Load(l.dir, o)
}

// readNeighbors finds the other labels on the chosen cluster. What one of them declares differently is an error.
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
	own := *d // the comparisons change d
	for _, label := range labels {
		other := l.loadOther(label, nil).Desired
		if other == nil {
			continue // its own commands report why
		}
		for _, name := range slices.Concat(other.Broken, lists.Map(other.Topics, func(t Topic) string { return t.Name })) {
			d.Neighbors.Topics[name] = true
		}
		maps.Copy(d.Neighbors.ACLs, lists.Set(other.declaredACLs()))
		l.compareTopics(d, &own, other)
		l.comparePrincipals(d, &own, other)
		l.compareValues(d, other)
		l.compareAbsentPrincipals(d, other)
	}
}

// differentlyDeclared returns the error for something, such as `topic "orders"`, that two labels disagree on.
func differentlyDeclared(what string, own, other *Desired, at hcl.Range) diag.Diagnostic {
	return diag.ErrorAt("shared_cluster_conflict",
		fmt.Sprintf("Clusters %s and %s declare %s differently", phrase.Quote(own.Cluster.Name), phrase.Quote(other.Cluster.Name), what),
		"They have the same cluster_id, so each would undo the other's changes. Declare it alike, or only for one of them, "+
			"or put cluster.name into its name.", at)
}

// compareTopics makes the topics of d Broken that own, its original, and a neighbor declare differently.
func (l *loader) compareTopics(d, own, other *Desired) {
	theirs := other.topicTexts()
	differing := map[string]bool{}
	for name, ours := range own.topicTexts() {
		if declared, exists := theirs[name]; exists && declared.text != ours.text {
			differing[name] = true
			d.Broken = append(d.Broken, name)
			l.Set.Add(differentlyDeclared("topic "+phrase.Quote(name), own, other, ours.at.Range()).About(name))
		}
	}
	d.Topics = lists.Filter(d.Topics, func(t Topic) bool { return !differing[t.Name] })
	d.Absent = lists.Filter(d.Absent, func(t AbsentTopic) bool { return !differing[t.Name] })
	d.Broken = lists.SortedUnique(d.Broken)
}

// declaredText is a declaration in a form that can be compared.
type declaredText struct {
	text string
	at   diag.Source
}

// topicTexts returns the topics and the absent topics, by name.
func (d *Desired) topicTexts() map[string]declaredText {
	texts := map[string]declaredText{}
	add := func(name string, declared any, at diag.Source) {
		text, _ := json.Marshal(declared) // it cannot fail for these types
		texts[name] = declaredText{text: string(text), at: at}
	}
	for _, t := range d.Topics {
		add(t.Name, t, t.Source)
	}
	for _, t := range d.Absent {
		add(t.Name, t, t.Source)
	}
	return texts
}

// comparePrincipals makes the access in d Broken that own, its original, and a neighbor both manage, but with
// other ACLs. A block at the top also manages the ACLs that only the neighbor's teams grant.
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
		// Only this grantee stops, so that a team cannot stop the principal's block at the top.
		d.Principals = slices.Clone(d.Principals)
		hasBlock := false
		for i, p := range d.Principals {
			if p.Name == ours.Principal && p.Folder == ours.Team {
				d.Principals[i].Broken, hasBlock = true, true
			}
		}
		if !hasBlock {
			d.Principals = append(d.Principals, Principal{Name: ours.Principal, Folder: ours.Team, Broken: true, Source: ours.Block.Source})
		}
		conflict := differentlyDeclared("principal "+phrase.Quote(ours.Principal), own, other, ours.Block.Source.Range())
		conflict.Address = ours.Address()
		l.Set.Add(conflict)
	}
}

// compareValues reports the plain values that a neighbor declares differently, or removes with their principal.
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
