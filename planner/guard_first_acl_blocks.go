package planner

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/state"
)

// This file writes the principal blocks that release a first ACL. They must keep their clients running.

// withNeighbors adds the uses that the grants for the given ones would lock out in turn. For example, a group's grant
// closes that group, which can read another topic.
func (g closing) withNeighbors(uses, open []findings.OpenUse) []findings.Use {
	byResource := map[state.Resource][]findings.OpenUse{}
	for _, u := range lists.Filter(open, func(u findings.OpenUse) bool { return u.Missing == nil }) {
		for _, r := range slices.Concat(u.Open, groupsThatCover(u.Use)) {
			byResource[r] = append(byResource[r], u)
		}
	}
	all := lists.Map(uses, func(u findings.OpenUse) findings.Use { return u.Use })
	isListed := lists.Set(all)
	for i := 0; i < len(all); i++ {
		for _, r := range append(all[i].Resources(), findings.GroupResource(all[i].Group)) {
			for _, u := range byResource[r] {
				if !isListed[u.Use] && len(u.Grantees(g.acls.After)) == 0 {
					isListed[u.Use], all = true, append(all, u.Use)
				}
			}
			delete(byResource, r)
		}
	}
	return all
}

// groupsThatCover returns the groups whose blocks can close something that a Kafka Streams application needs. For the
// application "pay-eu", these are its own group and "pay", whose transactional ids would be "pay-*".
func groupsThatCover(u findings.Use) (groups []state.Resource) {
	for name, found := u.Group, u.IsOfStreams(); found; name, _, found = strings.CutLast(name, "-") {
		groups = append(groups, findings.GroupResource(name))
	}
	return groups
}

// blocksFor returns a principal block for the producers, one for each group, and those of the brokers. The clients'
// labels are invalid on purpose: a grant to a placeholder would end the wait, and lock the clients out.
func (g closing) blocksFor(uses []findings.Use) diag.Remedy {
	const maxBlocks = 20
	var blocks []string
	if ofBrokers := lists.Filter(uses, findings.Use.IsOfBrokers); len(ofBrokers) > 0 {
		for _, principal := range findings.BrokerPrincipals(g.acls.After) {
			blocks = append(blocks, brokersBlock(principal, ofBrokers))
		}
	}
	ofClients := slices.DeleteFunc(uses, findings.Use.IsOfBrokers)
	for _, ofGroup := range lists.GroupBy(ofClients, func(u findings.Use) string { return u.Group }) {
		blocks = append(blocks, g.clientBlock(ofGroup))
	}
	remedy := diag.Remedy{
		Purpose: `With the clients' principals as labels, such as "User:app"`,
		Declare: strings.Join(blocks[:min(len(blocks), maxBlocks)], "\n"),
	}
	if len(blocks) > maxBlocks {
		remedy.Notes = []string{fmt.Sprintf("%d more are missing. `ballast topics -json` lists each topic's clients.",
			len(blocks)-maxBlocks)}
	}
	if slices.ContainsFunc(ofClients, findings.Use.IsOfStreams) {
		remedy.Notes = append(remedy.Notes, "Also give each Kafka Streams application `writes` for its output topics.")
	}
	return remedy
}

// topicsWhere returns the topics of the uses for which a condition holds, sorted.
func topicsWhere(uses []findings.Use, holds func(findings.Use) bool) []string {
	return lists.SortedUnique(lists.Map(lists.Filter(uses, holds), func(u findings.Use) string { return u.Topic }))
}

// clientBlock returns the block for the uses of one group, or of the producers.
func (g closing) clientBlock(uses []findings.Use) string {
	group, internal := uses[0].Group, topicsWhere(uses, findings.Use.IsOfStreams)
	others := topicsWhere(uses, func(u findings.Use) bool { return !slices.Contains(internal, u.Topic) })
	switch {
	case group == "":
		return fmt.Sprintf("principal \"PRODUCER\" {\n  writes = %s\n}", hclList(others))
	case len(internal) == 0:
		return fmt.Sprintf("principal \"CONSUMER\" {\n  reads  = %s\n  groups = %s\n}",
			hclList(others), hclList([]string{group}))
	}
	prefix := []string{group + "-*"}
	isForeign := func(name string) bool { return strings.HasPrefix(name, group+"-") && !slices.Contains(internal, name) }
	if !slices.ContainsFunc(g.live.Topics, func(t state.Topic) bool { return isForeign(t.Name) }) &&
		!slices.ContainsFunc(g.config.Topics, func(t config.Topic) bool { return isForeign(t.Name) }) {
		internal = prefix
	}
	return fmt.Sprintf("principal \"STREAMS_APPLICATION\" {\n  reads             = %s\n  groups            = %s\n"+
		"  owns              = %s\n  transactional_ids = %s\n}",
		hclList(others), hclList([]string{group}), hclList(internal), hclList(prefix))
}

// brokersBlock returns the block for the uses of the brokers.
func brokersBlock(principal string, uses []findings.Use) string {
	var body string
	written := topicsWhere(uses, func(u findings.Use) bool { return u.Need == state.OpWrite })
	if len(written) > 0 {
		body += "  writes = " + hclList(written) + "\n"
	}
	if slices.Contains(written, findings.RemoteLogMetadata) { // Each broker also consumes it.
		body += "  reads  = " + hclList([]string{findings.RemoteLogMetadata}) + "\n"
	}
	described := topicsWhere(uses, func(u findings.Use) bool { return u.Need == state.OpDescribe })
	if len(described) > 0 {
		resources := hclList(lists.Map(described, func(name string) string { return "topic:" + name }))
		body += "  allow {\n    resources  = " + resources + "\n    operations = [\"Describe\"]\n  }\n"
	}
	return "principal " + config.QuoteHCL(principal) + " {\n" + body + "}"
}
