package config

import (
	"fmt"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// One cluster block is one Kafka cluster, known by its cluster_id. This file reads the ids of all blocks, and
// matches the blocks of two commits.

// Identity says which Kafka cluster a cluster block stands for. The zero value is the identity of a
// configuration without a cluster block.
type Identity struct {
	Label string
	// ID is the cluster_id in the files, evaluated without -var and the environment. It is "" if the files have none.
	ID string
}

// CouldBe reports whether two blocks can stand for one cluster. They cannot if they state different ids.
func (i Identity) CouldBe(other Identity) bool {
	return i.ID == "" || other.ID == "" || i.ID == other.ID
}

// Identities are the cluster blocks of one version of a configuration, in the order of its files.
type Identities []Identity

// WithID returns the first block with the given id. It finds no block for the id "".
func (all Identities) WithID(id string) (Identity, bool) {
	for _, block := range all {
		if id != "" && block.ID == id {
			return block, true
		}
	}
	return Identity{}, false
}

// Match finds the same cluster in another version of the configuration. The block own is one of the receiver's blocks.
// Match returns the block of otherVersion that stands for the same cluster.
//
// Blocks match by id. If either block has no id, they match if their labels are equal, or if each version has
// only one block. A match by id wins over a match by label.
func (all Identities) Match(own Identity, otherVersion Identities) (Identity, bool) {
	if slices.Contains(otherVersion, own) {
		return own, true
	}
	if block, found := otherVersion.WithID(own.ID); found {
		return block, true
	}
	// No block of otherVersion has the id of own, so try to match without ids.
	areOnlyBlocks := len(all) == 1 && len(otherVersion) == 1
	for _, candidate := range otherVersion {
		// For example, "prod" was renamed to "old" and kept its id. A new block "prod" must not match the former "prod".
		if _, matchesAnotherBlock := all.WithID(candidate.ID); matchesAnotherBlock {
			continue
		}
		isCounterpart := candidate.Label == own.Label || areOnlyBlocks
		if isCounterpart && own.CouldBe(candidate) {
			return candidate, true
		}
	}
	return Identity{}, false
}

// Identity returns the identity of the chosen cluster.
func (d *Desired) Identity() Identity {
	for _, block := range d.Identities {
		if block.Label == d.Cluster.Name {
			return block
		}
	}
	return Identity{Label: d.Cluster.Name}
}

// ReadIdentities returns the cluster blocks of a configuration, and ignores its errors. The argument commit is
// as in Options. The result is empty only if the directory has no configuration.
func ReadIdentities(dir string, commit hclfile.Dir) Identities {
	o := Options{Commit: commit, Offline: true, Lenient: true, Blocks: []string{"cluster"}}
	if l := Load(dir, o).loader; l != nil {
		return l.identities
	}
	return nil
}

// readIdentities returns the identity of each block, or only the zero Identity if there are no blocks.
func (l *loader) readIdentities(blocks []*hcl.Block) Identities {
	if len(blocks) == 0 {
		return Identities{{}}
	}
	// Evaluating the ids must not use up the evaluation budget of the rest of the configuration.
	restoreBudget := l.budget.SetAside()
	defer restoreBudget()
	return lists.Map(blocks, func(b *hcl.Block) Identity { return Identity{Label: b.Labels[0], ID: l.statedID(b)} })
}

// statedID returns the cluster_id of a block as evaluated from the files alone, or "". Flags and
// the environment do not affect the result.
func (l *loader) statedID(b *hcl.Block) string {
	attribute := idAttribute(b)
	if attribute == nil || l.options.skipsIDs {
		return ""
	}
	if len(attribute.Expr.Variables()) > 0 {
		return l.loadID(b.Labels[0])
	}
	id, _ := l.plainText(attribute.Expr)
	return id
}

// loadID is statedID for a cluster_id that refers to other values, such as local.ids[cluster.name]. These values can
// differ by cluster, so loadID loads the files again for the cluster with the given label.
func (l *loader) loadID(label string) string {
	// The options have no Vars, VarFiles or Env, so only the files decide the id. skipsIDs keeps this Load from
	// calling loadID again.
	nested := Load(l.dir, Options{
		Cluster: label, Commit: l.options.Commit, Edited: l.options.Edited,
		Offline: true, Lenient: true, Blocks: []string{"cluster"}, skipsIDs: true,
	}).loader
	if nested == nil {
		return ""
	}
	attribute := idAttribute(nested.cluster)
	if attribute == nil {
		return ""
	}
	id, _ := nested.plainText(attribute.Expr)
	return id
}

// idAttribute returns the cluster_id attribute of a block. It returns nil if b is nil or lacks the attribute.
func idAttribute(b *hcl.Block) *hclsyntax.Attribute {
	if b == nil {
		return nil
	}
	return b.Body.(*hclsyntax.Body).Attributes["cluster_id"]
}

// checkIdentity reports an error if the cluster_id of the chosen block comes from outside of the files, or if another
// block has the same id. The check applies only if there are several cluster blocks. Commands that load only some
// blocks skip it, so that they still work during an incident.
func (l *loader) checkIdentity(d *Desired) {
	attribute := idAttribute(l.cluster)
	loadsOnlySomeBlocks := l.options.Blocks != nil
	if len(l.clusters) < 2 || attribute == nil || loadsOnlySomeBlocks {
		return
	}
	own := d.Identity()
	// Another error can also prevent the evaluation of the id, so report this error only if there is no other.
	if l.isIDFromOutside(d, attribute) && !diag.HasErrors(l.All) {
		l.add(diag.ErrorAt("invalid_value", "The cluster_id of cluster "+phrase.Quote(own.Label)+" is not in the files",
			"With several clusters, it cannot come from env() or -var: a wrong value would send a job to another cluster. "+
				"Write the id as a string.", attribute.Expr.Range()))
		return
	}
	l.checkUniqueID(d, own)
}

// isIDFromOutside reports whether the cluster_id attribute of the chosen block takes its value from a flag or from
// the environment.
func (l *loader) isIDFromOutside(d *Desired, attribute *hclsyntax.Attribute) bool {
	idInFiles, idInThisRun := d.Identity().ID, d.Cluster.ClusterID
	if idInFiles != idInThisRun {
		return true
	}
	// The ids are also equal if both are "". That happens with cluster_id = env("ID") in an offline command, which does
	// not read the environment. quietValue cannot evaluate such an expression.
	return !l.quietValue(attribute.Expr).IsKnown()
}

// checkUniqueID reports an error if several cluster blocks have the id of own.
func (l *loader) checkUniqueID(d *Desired, own Identity) {
	same := lists.Filter(d.Identities, func(block Identity) bool { return own.ID != "" && block.ID == own.ID })
	if len(same) > 1 {
		blocks := l.blocks["cluster"]
		first, second := same[0].Label, same[1].Label
		i := slices.IndexFunc(blocks, func(b *hcl.Block) bool { return b.Labels[0] == second })
		l.add(diag.ErrorAt("duplicate_cluster",
			fmt.Sprintf("Clusters %s and %s have the same cluster_id", phrase.Quote(first), phrase.Quote(second)),
			"Each block would ignore the rules of the other. "+OneBlockAdvice, idAttribute(blocks[i]).Range()))
	}
}

// OneBlockAdvice says what to write instead of two cluster blocks for one Kafka cluster.
const OneBlockAdvice = "If environments share one Kafka cluster, keep one cluster block, " +
	"and declare the topics with for_each over the environments."
