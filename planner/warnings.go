package planner

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/findings"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// warningRules are the checks of the plan as a whole, and of declarations that it cannot
// fulfil. To add one, write a function and add it to the list.
var warningRules = []func(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics){
	warnIncompleteDrains,
	warnStayingPartitions,
	warnLeaderPlaces,
	warnLaggingLeaders,
	warnAwaitedSync,
	warnRequiredLeadersLost,
	warnUnread,
	warnUnknownMoves,
	warnUnknownSizes,
	warnUnevenBytes,
	warnNoSpace,
	warnSmallDomains,
	warnExistingThrottles,
}

// addWarnings reports the warnings of a plan whose summary and broker table are complete.
func addWarnings(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics) {
	for _, rule := range warningRules {
		rule(c, topics, p, r)
	}
}

// warnUnread warns of the parts of the snapshot that could not be read and can matter to the plan.
func warnUnread(c *clusterModel, _ []*topicModel, p *plans.Plan, r *diagnostics) {
	revokes := slices.ContainsFunc(p.Access, func(a plans.AccessChange) bool {
		_, denials := plans.SplitDenials(a.Grants)
		return len(a.Revocations)+len(denials) > 0
	})
	needsOffsets := c.config.Balance.Uses(config.ByNetwork) || revokes ||
		slices.ContainsFunc(p.Values, func(change plans.ValueChange) bool { return change.LosesData() }) ||
		slices.ContainsFunc(p.Changes, func(change plans.Change) bool { return findings.NeedsGroups(&change) })
	unread := lists.Filter(c.snapshot.UnexpectedUnread(), func(u state.Unread) bool {
		switch u.What {
		case state.PartTopicConfig, state.PartTopicList, state.PartReplicas, state.PartACLs:
			return false // the declarations that need them have their own errors
		case state.PartJournal:
			return false // the caller warns of what follows from that
		case state.PartGroups:
			return needsOffsets || len(p.Access) > 0
		case state.PartGroupOffsets, state.PartOffsets:
			return needsOffsets
		default:
			return u.What.ValueKind() == nil // the blocks of plain values have their own errors
		}
	})
	isDeniedMoves := func(u state.Unread) bool { return u.What == state.PartReassignments && u.Cause.IsDenial() }
	for _, d := range findings.Unread(lists.Filter(unread, isDeniedMoves)) {
		d.Detail += "\n" + plans.HostedAdvice + "."
		r.list = append(r.list, d)
	}
	r.list = append(r.list, findings.Unread(slices.DeleteFunc(unread, isDeniedMoves))...)
}

// warnUnknownMoves warns if moves can be in flight that the plan does not know. A move always has a
// replica that is out of sync.
func warnUnknownMoves(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	if !c.snapshot.IsUnread(state.PartReassignments) {
		return
	}
	var names []string
	for _, t := range topics {
		mayMove := func(p state.Partition) bool { return len(p.OutOfSync()) > 0 }
		if t.planned() && t.live != nil && slices.ContainsFunc(t.live.Partitions, mayMove) {
			names = append(names, t.name)
		}
	}
	if len(names) > 0 {
		r.warn(plans.MovesUnknown, "", diag.Source{}, "Moves can be in progress for "+phrase.NounAndList("topic", "%q", names),
			"Some replicas are out of sync, and the list of moves could not be read. The plan takes the present replicas as final.")
	}
}

// warnUnknownSizes warns of copies of unknown size.
func warnUnknownSizes(_ *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	copied := 0
	for _, t := range topics {
		for _, a := range t.assignments() {
			if a.Copies() > 0 && a.Bytes == nil {
				copied++
			}
		}
	}
	if copied > 0 {
		r.warn("sizes_unknown", "", diag.Source{}, fmt.Sprintf("The size of %s to copy is unknown", phrase.Count(copied, "partition")),
			"Estimates and disk space checks do not include unknown sizes.")
	}
}

// unevenBytesPercent is the gap between the fullest and the emptiest broker that gets a warning.
const unevenBytesPercent = 20

// warnUnevenBytes points out the balance block if a plan evens out numbers of replicas and
// leaves bytes uneven. If some topics are kept to some brokers, that is intended.
func warnUnevenBytes(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics) {
	if p.Summary.ReplicasAdded == 0 || p.Balance != nil {
		return
	}
	all := c.eligible(nil)
	byCount := false
	for _, t := range topics {
		if t.planned() {
			if len(t.rules.Eligible) < len(all) {
				return
			}
			byCount = byCount || (t.rules.EvenReplicas && !t.rules.Passive)
		}
	}
	if !byCount || len(all) == 0 {
		return
	}
	var held []int64
	for _, at := range all {
		held = append(held, p.Brokers[at].After.Bytes/c.brokers[at].weight)
	}
	least := slices.Min(held)
	most := slices.Max(held)
	if (most-least)*100 > most*unevenBytesPercent {
		r.warn("bytes_uneven", "", diag.Source{},
			fmt.Sprintf("Brokers will hold between %s and %s", phrase.Bytes(least), phrase.Bytes(most)),
			"The plan balances the number of replicas. To balance bytes, too, add the block: balance { by = [\"disk\"] }")
	}
}

// warnExistingThrottles warns of replication throttles that are already set on brokers that copy,
// such as those that another tool has left.
func warnExistingThrottles(c *clusterModel, _ []*topicModel, p *plans.Plan, r *diagnostics) {
	var found []string
	addRate := func(b *brokerModel, key string) {
		if rate := b.Config[key].Value; rate != "" {
			found = append(found, fmt.Sprintf("%s/s on broker %d (%s)", phrase.Bytes(int64(topicconfig.IntValue(rate))), b.ID, key))
		}
	}
	for i, row := range p.Brokers {
		if row.BytesIn > 0 {
			addRate(&c.brokers[i], state.FollowerRate)
		}
		if row.BytesOut > 0 {
			addRate(&c.brokers[i], state.LeaderRate)
		}
	}
	if len(found) > 0 {
		r.warn("throttles_present", "", diag.Source{},
			"Replication throttles are already set",
			phrase.List("%s", found)+". Apply replaces them while it copies. "+
				"Afterwards it removes those that an earlier apply has left, and restores the others. "+
				"With throttle = \"none\" they stay, and the estimate counts with them. "+
				"`"+phrase.ClearThrottlesCommand+"` removes what is left over.")
	}
}

// warnNoSpace warns of topics with balance = "topic" that stay uneven for lack of disk space.
func warnNoSpace(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	names := make([][]string, len(c.brokers))
	for _, t := range topics {
		for _, at := range t.noSpace {
			names[at] = append(names[at], t.name)
		}
	}
	for at, list := range names {
		if b := &c.brokers[at]; len(list) > 0 {
			r.warn("no_room", "", b.source,
				fmt.Sprintf("Broker %d has too little disk space for its share of %s", b.ID, phrase.Count(len(list), "topic")),
				fmt.Sprintf("These stay uneven despite balance = \"topic\": %s. "+
					"Free some space, or give the other brokers a higher weight.", phrase.List("%q", list)))
		}
	}
}
