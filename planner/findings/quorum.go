package findings

import (
	"fmt"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the findings about controllers: that none responds, and that voters of the KRaft quorum are missing or
// about to be retired. Neither a drain nor unregistering a broker removes its vote (KIP-853).

// VoterDown is the code of the finding about voters that are down or lag.
const VoterDown = "voter_down"

// replaceVote says how to replace a retired node in the KRaft quorum.
const replaceVote = "add another voter and remove this one, " +
	"with kafka-metadata-quorum add-controller and remove-controller"

// NoController is the code of the finding about a cluster whose brokers respond, but whose controller does not.
const NoController = "no_controller"

// MissingController returns the finding NoController if the unread parts of a cluster show that no controller responds.
// The second result has the parts that are unread for other reasons.
func MissingController(unread []state.Unread) (found []Finding, others []state.Unread) {
	s := state.Snapshot{Unread: unread} // LacksController and FindUnread need only this field.
	if !s.LacksController() {
		return nil, unread
	}
	f := Finding{
		Code:    NoController,
		Summary: "No controller responds",
		Detail: "The brokers get no response from it, so no partition gets a new leader, and ballast can change nothing. " +
			"Brokers that have failed since then still count as alive. " +
			"Start a majority of the controllers or of ZooKeeper, or check their load and their network.",
	}
	if moves, _ := s.FindUnread(state.PartReassignments, ""); moves.LastController != "" {
		f.Detail += "\nThe last controller: " + phrase.Safe(moves.LastController) + "."
	}
	// The finding explains the unread moves, whose failure is what LacksController has seen. It also explains the other
	// parts that need the controller.
	others = lists.Filter(unread, func(u state.Unread) bool {
		return u.What != state.PartReassignments && !u.NoController
	})
	return []Finding{f}, others
}

// MissingVoters returns one finding if voters are down or lag, and otherwise none.
func MissingVoters(s *state.Snapshot) []Finding {
	missing := s.MissingVoters()
	if len(missing) == 0 {
		return nil
	}
	left := len(s.Voters) - len(missing)
	effect := "The quorum has no majority, so no partition gets a new leader."
	if majority := len(s.Voters)/2 + 1; left >= majority {
		fatalLosses := left - majority + 1
		effect = fmt.Sprintf("After the loss of %s, no partition gets a new leader.",
			phrase.Count(fatalLosses, "more voter"))
	}
	return []Finding{{
		Code:    VoterDown,
		Summary: fmt.Sprintf("The KRaft quorum has only %d of its %s", left, phrase.Count(len(s.Voters), "voter")),
		Detail: fmt.Sprintf("%s Start %s, or check why it lags. If a node is gone for good, %s.",
			effect, phrase.NounAndList("node", "%d", missing), replaceVote),
	}}
}

// drainedVoters names the voters in a plan's scope that have drain = true.
func drainedVoters(c *cluster, p *plans.Plan) (found []Finding) {
	for _, v := range c.live.Voters {
		address := plans.BrokerAddress(v.ID)
		if block := c.config.DeclaredBroker(v.ID); block.Drain && p.Scope.Has(address) {
			voters := phrase.Count(len(c.live.Voters), "voter")
			found = append(found, Finding{
				Code:    "voter_drained",
				Address: address,
				Source:  block.Source,
				Summary: fmt.Sprintf("Broker %d keeps its vote in the KRaft quorum, as 1 of %s", v.ID, voters),
				Detail:  "Before you retire it, " + replaceVote + ".",
			})
		}
	}
	return found
}
