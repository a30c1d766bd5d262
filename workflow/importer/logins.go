package importer

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/state"
)

// This file has what differs for scram_credential blocks: a block has one version for all of its mechanisms.

const severalVersionsAdvice = "Its mechanisms have different password versions, but a block has only one. " +
	"Give both the same password with kafka-configs, or delete one."

// loginAttributes returns the values of password_version and mechanisms for a login that has one version.
func loginAttributes(live map[string]string) (version, mechanisms cty.Value) {
	names := slices.Sorted(maps.Keys(live))
	return literalOfType(state.TypeInt, live[names[0]]), stringList(names)
}

// writeLogin writes the attributes of a new block. It leaves out the default mechanism.
func writeLogin(body *hclwrite.Body, live map[string]string) {
	version, mechanisms := loginAttributes(live)
	body.SetAttributeValue("password_version", version)
	if len(live) > 1 || live[config.DefaultMechanism] == "" {
		body.SetAttributeValue("mechanisms", mechanisms)
	}
}

// loginEdits is valueEdits for a login. It declines a login that is gone, since removeDeletedLogins has kept its block.
func (im *importer) loginEdits(b *config.ValueBlock, live map[string]string) (edits []edit) {
	switch {
	case len(live) == 0:
		im.decline(b.Source, b.Describe(),
			"The cluster lacks this login. ballast does not change expressions, or blocks with for_each. Remove it by hand.")
		return nil
	case b.HasSeveralVersions(live):
		im.decline(b.Source, b.Describe(), severalVersionsAdvice)
		return nil
	}
	version, mechanisms := loginAttributes(live)
	if !slices.Contains(slices.Collect(maps.Values(live)), b.PasswordVersion()) {
		edits = []edit{{subject: b.Describe(), path: "password_version", value: version, at: b.At("password_version")}}
	}
	if !maps.EqualFunc(live, b.Values, func(_, _ string) bool { return true }) {
		edits = append(edits, edit{subject: b.Describe(), path: "mechanisms", value: mechanisms, at: b.At("mechanisms")})
	}
	return edits
}

// removeDeletedLogins removes the blocks of the logins that the cluster lacks. excludeBlocks handles the blocks that
// other clusters share.
func (im *importer) removeDeletedLogins() {
	removed := map[*block]string{}
	for _, declared := range lists.Filter(im.desired().Values, config.ValueBlock.IsLogin) {
		live, isKnown := im.snapshot.ValuesOf(declared.Entity)
		b := im.blockAt(declared.Source)
		if im.selectsValues() && isKnown && len(live) == 0 && b.Body.Attributes["for_each"] == nil && !im.isShared(b) {
			removed[b] = ""
		}
	}
	im.change(removed, nil)
}
