package apply

import (
	"context"
	"slices"
	"time"

	"ballast/apply/internal/session"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// The loop stops checking a step once it has succeeded. A run can take hours, so this file checks the results of all
// steps again at the end of the run.

// Verified says what the cluster has shown at the end of a run.
type Verified struct {
	// Partitions counts the changed partitions that have their planned replicas and leaders, and are in sync.
	Partitions int `json:"partitions"`
	// Topics counts the topics that were created or deleted.
	Topics int `json:"topics"`
	ACLs   int `json:"acls"`
	// Settings counts all other edits, such as of configs, quotas and cordons.
	Settings int `json:"settings"`
	// LogDirMoves counts the replicas that are in their new log dirs.
	LogDirMoves int `json:"log_dir_moves"`
	// ThrottlesRemoved is true if the plan copies data, and the journal has no temporary setting left.
	ThrottlesRemoved bool `json:"throttles_removed"`
}

// verify compares the plan's request with the cluster, and sets Remainder and Verified. It returns the cluster, or nil
// if that cannot be read. A broker can answer with old metadata, so it retries after an unexpected difference, and
// waits while the brokers disagree about that.
func (res *Result) verify(s *session.Session, awaitAgreement func(context.Context, []string)) *state.Snapshot {
	plan := res.Plan
	if len(plan.Steps) == 0 {
		res.Remainder = plan.Remainder(s.View.Snapshot)
		return s.View.Snapshot
	}
	if awaitAgreement != nil {
		awaitAgreement(s.ReadCtx, lists.Map(plan.Changes, func(c plans.Change) string { return c.Topic }))
	}
	expected := lists.Set(lists.Map(plan.Unmet, plans.Unmet.String))
	isSurprise := func(u plans.Unmet) bool { return u.State != plans.Temporary && !expected[u.String()] }
	began := s.Clock.Now()
	var lag session.LagReporter
	wasDisputed := true
	for wait := session.ShortestWait; ; wait = min(2*wait, 2*time.Second) {
		live, err := finalMetadata(s, plan, wait > session.ShortestWait)
		if err == nil {
			res.Remainder = plan.Remainder(withResults(s, plan, live))
			res.Verified = countVerified(plan, res.Remainder)
		} else {
			unread := plans.Unmet{
				Key:    plans.Key{Address: "cluster"},
				State:  plans.Unverified,
				Reason: "it cannot be read: " + err.Error(),
			}
			res.Remainder, res.Verified = append([]plans.Unmet{unread}, plan.Unmet...), Verified{}
		}
		surprises := lists.Filter(res.Remainder, isSurprise)
		if len(surprises) == 0 {
			return live
		}
		waited := s.Clock.Now().Sub(began)
		isDisputed := brokersDisagree(s, plan, surprises)
		if isDisputed {
			lag.Report(s, "the same result of the plan")
			markUnverified(res.Remainder, isSurprise)
		}
		// The brokers may have caught up only after they were read, so their agreement must last for two tries.
		isSettled := !isDisputed && !wasDisputed && waited >= session.MetadataGracePeriod
		if isSettled || waited >= state.LagTimeout || s.Sleep(wait) != nil {
			return live
		}
		wasDisputed = isDisputed
	}
}

// markUnverified turns the unexpected conflicts of a remainder into entries that blame nobody.
func markUnverified(remainder []plans.Unmet, isSurprise func(plans.Unmet) bool) {
	for i, u := range remainder {
		if isSurprise(u) && u.State == plans.Conflict {
			remainder[i].State = plans.Unverified
			remainder[i].Reason = "the brokers disagree. According to one of them, " + u.Reason
		}
	}
}

// finalMetadata returns metadata from after the plan's last step, which the caller can modify. For a plan without
// moves, the first try reuses the last round's metadata, because no cleanup has happened since.
func finalMetadata(s *session.Session, plan *plans.Plan, isRetry bool) (*state.Snapshot, error) {
	moves := func(step plans.Step) bool { return step.Kind == plans.Reassign || step.Kind == plans.MoveLogDir }
	if isRetry || len(s.View.Unconfirmed) > 0 || slices.ContainsFunc(plan.Steps, moves) {
		return s.Cluster.Metadata(s.ReadCtx, topicsToVerify(plan))
	}
	live := *s.View.Snapshot
	live.Topics, live.Brokers = slices.Clone(live.Topics), slices.Clone(live.Brokers)
	return &live, nil
}

// withResults adds the changed configs, log dirs, ACLs and plain values. Unreadable parts stay unknown.
func withResults(s *session.Session, plan *plans.Plan, live *state.Snapshot) *state.Snapshot {
	addConfigs(s, plan, live)
	addLogDirs(s, plan, live)
	if len(plan.Access) > 0 {
		live.Access, _ = s.Cluster.Access(s.ReadCtx)
	}
	if kinds := lists.Map(plan.Values, func(c plans.ValueChange) *state.ValueKind { return c.Kind() }); len(kinds) > 0 {
		_ = s.Cluster.AddValues(s.ReadCtx, live, slices.Compact(kinds))
	}
	return temporary.WithoutHolds(live, s.Recorded.SortedSettings())
}

// topicsToVerify returns the topics of a plan's steps. For a drain it returns nil, which stands for all topics.
func topicsToVerify(plan *plans.Plan) []string {
	if len(plan.Drains()) > 0 {
		return nil
	}
	topics := slices.Concat(
		lists.Map(plan.Changes, func(c plans.Change) string { return c.Topic }),
		lists.Map(plan.InFlight, func(m plans.InFlight) string { return m.Topic }),
		lists.Map(plan.LogDirMoves, func(m plans.LogDirMove) string { return m.Topic }))
	return state.NotNil(lists.SortedUnique(topics))
}

// addConfigs adds the configs and cordons that a plan changes to a snapshot. A topic or a broker gets them only if
// all of them are known.
func addConfigs(s *session.Session, plan *plans.Plan, live *state.Snapshot) {
	var keys []temporary.Key
	for e := range plan.Edits() {
		if e.Config != nil {
			keys = append(keys, temporary.TopicKey(e.Topic(), e.Item))
		} else if e.Broker != nil {
			keys = append(keys, temporary.BrokerKey(e.Broker.ID, state.CordonConfig))
		}
	}
	shown, _ := s.ReadConfigs(keys, nil)
	for _, keys := range lists.GroupBy(keys, temporary.Key.Resource) {
		if slices.ContainsFunc(keys, func(k temporary.Key) bool { return !shown[k].Known || shown[k].Deleted }) {
			continue
		}
		configs := map[string]state.ConfigValue{}
		for _, key := range keys {
			configs[key.Name] = shown[key].Effective
		}
		if id, ofBroker := keys[0].Broker(); ofBroker && live.Broker(id) != nil {
			live.Broker(id).Config = configs
		} else if t := live.Topic(keys[0].Of); !ofBroker && t != nil {
			t.Config = configs
		}
	}
}

// addLogDirs adds the log dirs of the replicas that a plan moves within their brokers to a snapshot.
func addLogDirs(s *session.Session, plan *plans.Plan, live *state.Snapshot) {
	ask := map[state.BrokerID][]state.TopicPartition{}
	for _, m := range plan.LogDirMoves {
		ask[m.Broker] = append(ask[m.Broker], m.TopicPartition)
	}
	if len(ask) == 0 {
		return
	}
	for _, answer := range s.Cluster.ReplicaSizes(s.ReadCtx, ask) {
		for _, r := range answer.Replicas {
			if p := live.Partition(r.TopicPartition); p != nil {
				p.AddReplica(r, len(answer.Dirs))
			}
		}
	}
}

// countVerified counts the edits of a plan that are not in its remainder.
func countVerified(plan *plans.Plan, remainder []plans.Unmet) (v Verified) {
	remains := lists.Set(lists.Map(remainder, func(u plans.Unmet) plans.Key { return u.Key }))
	var counted *plans.Assignment
	for e := range plan.Edits() {
		has := func(field plans.Field) bool {
			return remains[plans.Key{Address: e.Address, Field: field, Item: e.Item}]
		}
		switch {
		case remains[e.Key]:
		case e.Assignment != nil:
			if e.Assignment != counted && !has(plans.FieldReplicas) && !has(plans.FieldLeaders) {
				v.Partitions++
			}
			counted = e.Assignment
		case e.Field == plans.FieldExists:
			v.Topics++
		case e.ACL != nil:
			v.ACLs++
		case e.LogDirMove != nil:
			v.LogDirMoves++
		case e.Change == nil || e.Config != nil:
			v.Settings++
		case e.Change.Hosted && e.Field == plans.FieldPartitions:
			v.Settings++
		}
	}
	return v
}

// unmetReason returns one line that says why a finished run is not done, or "" if it is.
func (res *Result) unmetReason() string {
	failing := lists.Filter(res.Remainder, plans.Unmet.Fails)
	if len(failing) == 0 {
		return ""
	}
	return phrase.Fold(failing, 1, plans.Unmet.String)
}
