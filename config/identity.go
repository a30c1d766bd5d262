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

// Match finds the same cluster in two versions of the configuration. The lists all and other have the blocks of
// the two versions. Given the block own from all, Match returns the matching block from other.
//
// Blocks match by id. If either block has no id, they match if their labels are equal, or if each version has
// only one block.
func (all Identities) Match(own Identity, other Identities) (Identity, bool) {
	if slices.Contains(other, own) {
		return own, true
	}
	if block, found := other.WithID(own.ID); found {
		return block, true
	}
	areOnlyBlocks := len(all) == 1 && len(other) == 1
	for _, candidate := range other {
		if _, isTaken := all.WithID(candidate.ID); isTaken {
			continue // The candidate already matches a different block by id.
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
	if l := Load(dir, Options{Commit: commit, Offline: true, Blocks: []string{"cluster"}}).loader; l != nil {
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
	stated := idAttribute(b)
	if stated == nil || l.options.skipsIDs {
		return ""
	}
	evaluator := l
	if len(stated.Expr.Variables()) > 0 {
		// Locals can depend on cluster.name, so they are evaluated for the block's own cluster.
		// skipsIDs keeps this nested Load from starting yet another one.
		evaluator = Load(l.dir, Options{
			Cluster: b.Labels[0], Commit: l.options.Commit, Edited: l.options.Edited,
			Offline: true, Blocks: []string{"cluster"}, skipsIDs: true,
		}).loader
		if evaluator == nil || idAttribute(evaluator.cluster) == nil {
			return ""
		}
		stated = idAttribute(evaluator.cluster)
	}
	id, _ := evaluator.plainText(stated.Expr)
	return id
}

// idAttribute returns the cluster_id attribute of a block. It returns nil if either does not exist.
func idAttribute(b *hcl.Block) *hclsyntax.Attribute {
	if b == nil {
		return nil
	}
	return b.Body.(*hclsyntax.Body).Attributes["cluster_id"]
}

// checkIdentity reports an error if the cluster_id of the chosen block is not unique, or not in the files.
// The check applies only if there are several cluster blocks. Commands that load only some blocks skip it, so that
// they still work during an incident.
func (l *loader) checkIdentity(d *Desired) {
	stated := idAttribute(l.cluster)
	loadsOnlySomeBlocks := l.options.Blocks != nil
	if len(l.clusters) < 2 || stated == nil || loadsOnlySomeBlocks {
		return
	}
	own := d.Identity()
	// The id comes from outside of the files in two cases:
	//  1. A flag or the environment has set it. It then differs from own.ID, which comes from the files alone.
	//  2. It needs an env() or a variable that has no value in this run. It then cannot be evaluated.
	isOutsideOfFiles := own.ID != d.Cluster.ClusterID || !l.quietValue(stated.Expr).IsKnown()
	// Another error can also prevent the evaluation, so report this error only if there is no other.
	if isOutsideOfFiles && !diag.HasErrors(l.All) {
		l.add(diag.ErrorAt("invalid_value", "The cluster_id of cluster "+phrase.Quote(own.Label)+" is not in the files",
			"With several clusters, it cannot come from env() or -var: a wrong value would send a job to another cluster. "+
				"Write the id as a string.", stated.Expr.Range()))
		return
	}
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
