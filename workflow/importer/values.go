package importer

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/units"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file imports plain values: simple key-value settings such as quotas.
//
// One block can apply to several clusters. The imported cluster can share such a block only if applying the block
// would change none of its live values.

// selectsValues reports whether the options ask for plain values. They belong to no topic and no team.
func (im *importer) selectsValues() bool { return im.options.Topics == nil && im.team == nil }

// differingKeys returns the keys whose live values would change if a block were applied.
func (im *importer) differingKeys(b *config.ValueBlock) (keys []*state.ValueKey) {
	live, _ := im.snapshot.ValuesOf(b.Entity)
	kind := b.Kind()
	for i := range kind.Keys {
		key := &kind.Keys[i]
		declared, value := plans.ValueIn(b.Values, key.Name), plans.ValueIn(live, key.Name)
		// Apply leaves some keys alone unless the block declares them.
		isUnmanaged := declared == nil && !kind.Removes(key.Name)
		if config.SameValue(key, declared, value) || isUnmanaged {
			continue
		}
		keys = append(keys, key)
	}
	return keys
}

// valueEdits returns the edits after which a block has the live values of its entity.
func (im *importer) valueEdits(b *config.ValueBlock) (edits []edit) {
	live, _ := im.snapshot.ValuesOf(b.Entity)
	for _, key := range im.differingKeys(b) {
		value := plans.ValueIn(live, key.Name)
		e := edit{subject: b.Words(), path: key.Name, value: null, at: b.At(key.Name), keepsMinISRInMap: true}
		if b.Kind().InConfig {
			e.path = "config." + key.Name
		}
		if value != nil && !config.CanDeclareValue(b.Entity, key.Name, *value) {
			im.warn(b.Source, "Cannot update "+key.Name+" of "+b.Words(),
				"No block can have its value, "+phrase.Quote(*value)+". Change it in the cluster.")
			continue
		}
		if value != nil {
			e.value = valueLiteral(key, *value)
		}
		edits = append(edits, e)
	}
	return edits
}

// valueDeclarations compares the blocks of plain values with the imported cluster.
func (im *importer) valueDeclarations(d *config.Desired) (all []declaration) {
	for i := range d.Values {
		b := &d.Values[i]
		found := declaration{at: b.Source, keys: []string{b.Address()}}
		set := im.snapshot.Values[b.Block]
		isNotOffered := set != nil && set.NotOffered
		switch {
		case !im.selectsValues():
			found.fit = unknownFit
		case set.IsKnown() && len(im.differingKeys(b)) == 0:
			found.fit = fits
		case set.IsKnown():
			found.fit = doesNotFit
		case isNotOffered && im.options.Update: // An update copies live values, and there are none to copy.
			found.fit = unknownFit
		case isNotOffered: // The cluster cannot have the block's values.
			found.fit = doesNotFit
		default:
			found.fit = unknownFit
		}
		all = append(all, found)
	}
	return all
}

// updateValues writes the live values into the blocks that no other cluster shares.
func (im *importer) updateValues() {
	d := im.desired()
	edits := map[*block][]edit{}
	for i := range d.Values {
		declared := &d.Values[i]
		b := im.blockAt(declared.Source)
		if im.selectsValues() && im.snapshot.Values[declared.Block].IsKnown() && !im.isShared(b) {
			edits[b] = append(edits[b], im.valueEdits(declared)...)
		}
	}
	im.edit(edits)
}

// valueBlocks returns new blocks for the live entities that have none.
//
// A kind with a single entity, such as broker_defaults, gets a block even if it has no values, so that drift
// watches it. Hosted clusters are the exception, because the service owns their brokers.
//
// With Options.Update, an entity gets a block only if it had one before the import. Such an entity has lost its
// block because the block was shared with other clusters, and no longer fits this one.
func (im *importer) valueBlocks() (added []newBlock) {
	if !im.selectsValues() {
		return nil
	}
	d, s := im.desired(), im.snapshot
	for _, kind := range state.ValueKinds {
		set, entities := s.Values[kind.Block], s.Entities(kind)
		hasReadFailed := set != nil && set.Unreadable != "" && !set.NotOffered
		if hasReadFailed && !d.Cluster.Hosted {
			im.warn(diag.Source{}, "The "+kind.Noun+" could not be read, and are left out", set.Unreadable)
		}
		if kind.IsSingle && set.IsKnown() {
			single := state.Entity{Block: kind.Block}
			if d.Cluster.Hosted && !im.declaredBefore[single] {
				continue
			}
			entities = []state.Entity{single}
		}
		for _, e := range entities {
			hasBlock := d.ValueBlock(e) != nil
			isOfAbsentPrincipal := d.AbsentPrincipal(e.Principal()) != nil
			isNewInUpdate := im.options.Update && !im.declaredBefore[e] // An update adopts no further entities.
			if hasBlock || isOfAbsentPrincipal || isNewInUpdate {
				continue
			}
			live, _ := s.ValuesOf(e)
			isInvalid := func(key string) bool { return !config.CanDeclareValue(e, key, live[key]) }
			if slices.ContainsFunc(slices.Collect(maps.Keys(live)), isInvalid) {
				im.warn(diag.Source{}, "Not imported: "+e.Words(), "No block can have its name or its values.")
				continue
			}
			file := strings.ReplaceAll(kind.Noun, " ", "-") + ".hcl"
			write := func(body *hclwrite.Body) { writeValues(body, e, live) }
			var noComments []string
			added = append(added, im.ownBlock(file, kind.Block, e.Name, noComments, write))
		}
	}
	return added
}

// writeValues writes the attributes of a block of plain values.
func writeValues(body *hclwrite.Body, e state.Entity, values map[string]string) {
	kind := e.Kind()
	for _, attribute := range kind.Selectors {
		if name, has := kind.SelectorsOf(e.Name)[attribute]; has {
			body.SetAttributeValue(attribute, cty.StringVal(name))
		}
	}
	configs := map[string]cty.Value{}
	for i := range kind.Keys {
		key := &kind.Keys[i]
		value, isSet := values[key.Name]
		if !isSet {
			continue
		}
		if kind.InConfig {
			configs[key.Name] = valueLiteral(key, value)
		} else {
			body.SetAttributeValue(key.Name, valueLiteral(key, value))
		}
	}
	if len(configs) > 0 {
		body.SetAttributeValue("config", cty.ObjectVal(configs))
	}
}

// valueLiteral returns a plain value as a person would write it. See configLiteral.
func valueLiteral(key *state.ValueKey, value string) cty.Value {
	n, err := strconv.ParseInt(value, 10, 64)
	isPositiveAndBelowMax := err == nil && n > 0 && n < math.MaxInt64
	switch {
	case key.Topic != "": // Topic names the topic config that inherits this value.
		return configLiteral(key.Topic, value)
	case key.Unit == state.BytesPerSecond && isPositiveAndBelowMax:
		const neverOmitUnit = math.MaxInt64
		return cty.StringVal(units.FormatBytes(n, neverOmitUnit) + "/s")
	case key.Unit == state.Milliseconds:
		return configLiteral(state.RetentionMs, value) // Any topic config with this unit would do.
	case key.Unit == state.Bytes:
		return configLiteral(state.RetentionBytes, value)
	}
	return literalOfType(key.Type, value)
}
