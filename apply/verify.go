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

// verify compares what the plan asks for with the cluster. It lists the differences in Remainder, and counts the
// matches in Verified. It returns a snapshot, or nil if the cluster cannot be read.
func (res *Result) verify(s *session.Session, awaitAgreement func(context.Context, []string)) *state.Snapshot {
	plan := res.Plan
	if len(plan.Steps) == 0 {
		res.Remainder = plan.Remainder(s.View.Snapshot)
		return s.View.Snapshot
	}
	if awaitAgreement != nil {
		awaitAgreement(s.ReadCtx, lists.Map(plan.Changes, func(c plans.Change) string { return c.Topic }))
	}
	return res.compareUntilSettled(s)
}

// compareUntilSettled compares the cluster with the plan, and retries if it finds a surprise. A surprise is a
// difference that is neither listed in Plan.Unmet nor temporary, such as a created topic that is missing.
//
// The cause may be a broker with old metadata. So the retries continue until the surprises are gone, the brokers keep
// agreeing on them, or state.LagTimeout has passed.
func (res *Result) compareUntilSettled(s *session.Session) *state.Snapshot {
	const longestWait = 2 * time.Second
	expected := lists.Set(lists.Map(res.Plan.Unmet, plans.Unmet.String))
	isSurprise := func(u plans.Unmet) bool { return u.State != plans.Temporary && !expected[u.String()] }
	progress := settling{began: s.Clock.Now()}
	wait := session.ShortestWait
	for try := 1; ; try++ {
		isRetry := try > 1
		live := res.compare(s, isRetry)
		if !slices.ContainsFunc(res.Remainder, isSurprise) {
			return live
		}
		isFinal := progress.askBrokersAndMark(s, res, isSurprise)
		if isFinal || s.Sleep(wait) != nil {
			return live
		}
		wait = min(2*wait, longestWait)
	}
}

// compare reads the cluster once, and sets Remainder and Verified. It returns nil if the cluster cannot be read.
func (res *Result) compare(s *session.Session, isRetry bool) *state.Snapshot {
	plan := res.Plan
	live, err := finalMetadata(s, plan, isRetry)
	if err != nil {
		unread := plans.Unmet{
			Key:    plans.Key{Address: "cluster"},
			State:  plans.Unverified,
			Reason: "it cannot be read: " + err.Error(),
		}
		res.Remainder = append([]plans.Unmet{unread}, plan.Unmet...)
		res.Verified = Verified{}
		return live
	}
	res.Remainder = plan.Remainder(withResults(s, plan, live))
	res.Verified = countVerified(plan, res.Remainder)
	return live
}

// settling follows what the brokers say about surprises, from one try to the next.
type settling struct {
	began time.Time
	// agreements counts the tries in a row in which the brokers have agreed.
	agreements int
	lag        session.LagReporter
}

// askBrokersAndMark asks all live brokers about the surprises in res. If the brokers disagree, it calls markUnverified.
// It reports whether res is final, because the brokers have kept agreeing or because the time is up.
func (st *settling) askBrokersAndMark(
	s *session.Session, res *Result, isSurprise func(plans.Unmet) bool,
) (isFinal bool) {
	waited := s.Clock.Now().Sub(st.began)
	if brokersDisagree(s, res.Plan, lists.Filter(res.Remainder, isSurprise)) {
		st.agreements = 0
		const notYetShown = "the same result of the plan"
		st.lag.Report(s, notYetShown)
		markUnverified(res.Remainder, isSurprise)
	} else {
		st.agreements++
	}
	// One agreement is not enough. A broker can give old metadata to compare, and catch up just before this check.
	// The brokers then agree, but res is outdated.
	isSettled := st.agreements >= 2 && waited >= session.MetadataGracePeriod
	return isSettled || waited >= state.LagTimeout
}

// markUnverified changes the state of each unexpected Conflict to Unverified. A conflict would claim that somebody
// else has changed the cluster, although a broker may only be behind.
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
	isMove := func(step plans.Step) bool { return step.Kind == plans.Reassign || step.Kind == plans.MoveLogDir }
	viewHasStaleTopics := len(s.View.Unconfirmed) > 0
	if isRetry || viewHasStaleTopics || slices.ContainsFunc(plan.Steps, isMove) {
		return s.Cluster.Metadata(s.ReadCtx, topicsToVerify(plan))
	}
	live := *s.View.Snapshot
	live.Topics, live.Brokers = slices.Clone(live.Topics), slices.Clone(live.Brokers)
	return &live, nil
}

// withResults reads the results of a plan that metadata does not show: configs, log dirs, ACLs and values such as
// quotas. It stores them in live, and returns the snapshot to compare with the plan. Unreadable parts stay unknown.
func withResults(s *session.Session, plan *plans.Plan, live *state.Snapshot) *state.Snapshot {
	addConfigs(s, plan, live)
	addLogDirs(s, plan, live)
	if len(plan.Access) > 0 {
		live.Access, _ = s.Cluster.Access(s.ReadCtx)
	}
	if len(plan.Values) > 0 {
		kinds := lists.Map(plan.Values, func(c plans.ValueChange) *state.ValueKind { return c.Kind() })
		_ = s.Cluster.AddValues(s.ReadCtx, live, slices.Compact(kinds))
	}
	// A min ISR that ballast has lowered temporarily must not count as a difference.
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
	return state.NotNil(lists.SortedUnique(topics)) // A plan without topics must not read all of them.
}

// addConfigs reads the configs and cordons that a plan changes, and stores them in live. It skips a topic or a broker
// if any of its changed configs cannot be read.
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
	isShown := func(k temporary.Key) bool { return shown[k].Known && !shown[k].Deleted }
	for _, ofResource := range lists.GroupBy(keys, temporary.Key.Resource) {
		if !lists.All(ofResource, isShown) {
			continue
		}
		configs := map[string]state.ConfigValue{}
		for _, key := range ofResource {
			configs[key.Name] = shown[key].Effective
		}
		anyKey := ofResource[0] // All of them belong to the same topic or broker.
		if id, isBroker := anyKey.Broker(); isBroker {
			if b := live.Broker(id); b != nil {
				b.Config = configs
			}
		} else if t := live.Topic(anyKey.Of); t != nil {
			t.Config = configs
		}
	}
}

// addLogDirs reads the log dirs of the replicas that a plan moves within their brokers, and stores them in live.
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
	isDone := func(e plans.Edit, field plans.Field) bool {
		return !remains[plans.Key{Address: e.Address, Field: field, Item: e.Item}]
	}
	// A partition can have one edit for its replicas and one for its leader. It counts once, if both are done.
	donePartitions := map[*plans.Assignment]bool{}
	for e := range plan.Edits() {
		if remains[e.Key] {
			continue
		}
		switch {
		case e.Assignment != nil:
			if isDone(e, plans.FieldReplicas) && isDone(e, plans.FieldLeaders) {
				donePartitions[e.Assignment] = true
			}
		case e.Field == plans.FieldExists:
			v.Topics++
		case e.ACL != nil:
			v.ACLs++
		case e.LogDirMove != nil:
			v.LogDirMoves++
		case e.Config != nil, e.Broker != nil, e.Value != nil:
			v.Settings++
		case e.Field == plans.FieldPartitions && e.Change.Hosted:
			// The new partitions of a hosted topic have no assignments to count. So the edit counts as one setting.
			v.Settings++
		}
	}
	v.Partitions = len(donePartitions)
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
