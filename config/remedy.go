package config

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config/diag"
	"ballast/state"
)

// FitRemedy adapts a remedy to the files. If the remedy declares a broker, unmanaged or balance block that already
// exists, the result asks the user to edit that block. With several clusters, a new broker or defaults block gets a
// clusters attribute.
func (d *Desired) FitRemedy(r diag.Remedy) diag.Remedy {
	file, problems := hclsyntax.ParseConfig([]byte(r.Declare), "", hcl.InitialPos)
	if r.In != "" || r.Declare == "" || problems.HasErrors() {
		return r
	}
	blocks := file.Body.(*hclsyntax.Body).Blocks
	var declarations, existing []string
	for _, block := range blocks {
		text := string(block.Range().SliceBytes(file.Bytes))
		header := string(block.DefRange().SliceBytes(file.Bytes))
		body := strings.TrimSpace(r.Declare[block.OpenBraceRange.End.Byte:block.CloseBraceRange.Start.Byte])
		source := sourceOfBlock(d, block)
		exists := source.File != ""
		needsClusters := (block.Type == "broker" || block.Type == "defaults") && len(d.Identities) > 1
		switch {
		case exists && len(blocks) == 1: // The remedy becomes "add these lines to that block".
			r.In = header + " (" + source.Place() + ")"
			text = body
		case exists: // The remedy has several blocks, so a note lists the existing ones.
			existing = append(existing, header+" ("+source.Place()+")")
		case needsClusters:
			text = fmt.Sprintf("%s {\n  clusters = [%q]\n  %s\n}", header, d.Cluster.Name, body)
		}
		declarations = append(declarations, text)
	}
	r.Declare = strings.Join(declarations, "\n")
	if len(existing) > 0 {
		note := "Edit the blocks that already exist, instead of adding them: " + strings.Join(existing, ", ") + "."
		r.Notes = append(r.Notes, note)
	}
	return r
}

// sourceOfBlock returns the place of a block that can be declared only once. It is zero if the files lack that block.
func sourceOfBlock(d *Desired, block *hclsyntax.Block) diag.Source {
	switch {
	case block.Type == "broker" && len(block.Labels) == 1:
		if id, err := strconv.ParseInt(block.Labels[0], 10, 32); err == nil {
			return d.DeclaredBroker(state.BrokerID(id)).Source
		}
	case block.Type == "unmanaged":
		return d.Unmanaged.Source
	case block.Type == "balance" && d.Balance != nil:
		return d.Balance.Source
	}
	return diag.Source{}
}
