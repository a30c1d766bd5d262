package merge

import (
	"slices"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// work is an index of a plan: for each key, it has the Kafka requests that change the key. With that, the journal can
// mark a pending change as done as soon as its last write has succeeded.
type work struct {
	// requests has the requests that must succeed for each key. The keys of brokers have none. Their changes
	// are done when the whole plan is.
	requests map[plans.Key][]journal.Request
	// factorAfter has the number of replicas with which each move ends.
	factorAfter map[journal.Request]int
	// balance lists the copies that count towards max_copy in the balance block.
	balance []journal.Copy
	// causesEdits marks the addresses that cause at least one edit of the plan.
	causesEdits map[plans.Address]bool
	// copying marks the addresses that cause at least one copy.
	copying map[plans.Address]bool
	// unfinished has the reason for each key that the plan applies only in part, or not at all.
	unfinished map[plans.Key]string
	// blocked marks the unfinished keys that need a person to act.
	blocked map[plans.Key]bool
}

func workOf(p *plans.Plan) *work {
	w := &work{
		requests:    map[plans.Key][]journal.Request{},
		factorAfter: map[journal.Request]int{},
		causesEdits: map[plans.Address]bool{},
		copying:     map[plans.Address]bool{},
		unfinished:  map[plans.Key]string{},
		blocked:     map[plans.Key]bool{},
	}
	for _, u := range p.Unmet {
		if u.State != plans.Exempt {
			if w.unfinished[u.Key] != "" {
				w.unfinished[u.Key] += "; "
			}
			w.unfinished[u.Key] += u.Reason
			w.blocked[u.Key] = w.blocked[u.Key] || u.State == plans.Blocked
		}
	}
	for i := range p.Steps {
		w.addStep(&p.Steps[i])
	}
	for e := range p.Edits() {
		for i, cause := range e.Causes {
			w.causesEdits[cause] = true
			causesCopy := i < e.Copies // The causes of the copies come first.
			w.copying[cause] = w.copying[cause] || causesCopy
		}
		w.addBalance(&e)
	}
	return w
}

func (w *work) addStep(s *plans.Step) {
	add := func(field plans.Field, item string, request journal.Request) {
		key := plans.TopicKey(s.Topic, field, item)
		w.requests[key] = append(w.requests[key], request)
	}
	switch s.Kind {
	case plans.CreateTopic, plans.DeleteTopic:
		add(plans.FieldExists, "", journal.StepRequest(s))
	case plans.AddPartitions:
		add(plans.FieldPartitions, "", journal.StepRequest(s))
	case plans.SetConfig:
		for _, k := range s.Config {
			add(plans.FieldConfig, k.Name, journal.StepRequest(s))
		}
	case plans.Grant, plans.Revoke:
		for _, acl := range s.ACLs {
			w.requests[plans.ACLKey(acl)] = []journal.Request{journal.StepRequest(s)}
		}
		w.addAbsent(s.ACLs[0].Principal, s)
	case plans.SetValues:
		e, _ := s.Address.Entity()
		for _, k := range s.Config {
			w.requests[plans.ValueKey(e, k.Name)] = []journal.Request{journal.StepRequest(s)}
		}
		w.addAbsent(e.Principal(), s)
	case plans.Reassign, plans.ElectLeaders:
		for _, m := range s.Moves {
			request := journal.MoveRequest(s.Kind, m.Topic, m.Partition)
			add(plans.FieldReplicas, "", request)
			add(plans.FieldLeaders, "", request)
			if s.Kind == plans.Reassign {
				add(plans.FieldReplicationFactor, "", request)
				w.factorAfter[request] = len(m.After)
			}
		}
	case plans.Cordon, plans.Demote, plans.MoveLogDir: // The keys of brokers have no requests.
	}
}

// addAbsent also lists a step under the key of an absent_principal block for its principal. The change of such a
// block is done only once all steps about that principal have succeeded.
func (w *work) addAbsent(principal string, s *plans.Step) {
	key := plans.AbsentKey(principal)
	w.requests[key] = append(w.requests[key], journal.StepRequest(s))
}

// addBalance adds the request of an edit to w.balance, if the balance causes any of its copies.
func (w *work) addBalance(e *plans.Edit) {
	var bytes int64
	for i, cause := range e.Causes {
		causesCopy := i < e.Copies // The causes of the copies come first.
		if causesCopy && cause == plans.BalanceAddress {
			bytes += e.CopySize.Bytes
		}
	}
	if bytes == 0 {
		return
	}
	var request journal.Request
	if e.LogDirMove != nil {
		request = journal.Request{Op: journal.Op(plans.MoveLogDir), Item: journal.LogDirItem(e.LogDirMove)}
	} else {
		request = journal.MoveRequest(plans.Reassign, e.Topic(), e.Assignment.Partition)
	}
	w.balance = append(w.balance, journal.Copy{Request: request, Bytes: bytes})
}

// start records in the change that a plan is about to apply it. It also adds the new value to those that the
// change expects in the cluster, because a run can be killed after the write and before recording it.
func (c *change) start(w *work, head *declarations) {
	c.Reason = w.unfinished[c.Key] // This is "" if the plan applies all of the change.
	willFinish := c.Reason == ""
	c.Awaits = w.requestsFor(c)
	// The keys of brokers and of the balance have no requests, so only their edits show that the plan works on them.
	isTopicKey := topicOf(c.Key) != ""
	hasWorkInPlan := len(c.Awaits) > 0 || (!isTopicKey && w.causesEdits[c.Address])
	// A change that needs no work also counts as started, because Done closes only started changes.
	c.Started = willFinish || hasWorkInPlan
	// A change of the replication factor can write some partitions while others conflict. It then stays open.
	c.Partial = !willFinish || c.conflict != ""
	c.Copying = c.Copying || (w.copying[c.Address] && c.canCopy(head))
	if c.Key == plans.BalanceKey {
		c.Copies = w.balance
	}
	target := c.target.own
	if !c.target.isDeclared() {
		target = plans.Absent
	}
	if c.CanConflict() && !c.expects(target) {
		c.Expected = append(slices.Clip(c.Expected), target)
	}
}

// requestsFor returns the requests of the plan that apply a change.
func (w *work) requestsFor(c *change) []journal.Request {
	requests := w.requests[c.Key]
	if c.Field == plans.FieldReplicationFactor && w.unfinished[c.Key] != "" {
		// A partition whose replication factor must wait can still move for another reason. That move must
		// not count as completing the change.
		reachesTarget := func(r journal.Request) bool { return plans.Number(w.factorAfter[r]) == c.target.own }
		requests = lists.Filter(requests, reachesTarget)
	}
	if requests == nil {
		// A new topic gets all of its values from the request that creates it. An existing topic has no such request.
		return w.requests[plans.Key{Address: c.Address, Field: plans.FieldExists}]
	}
	return requests
}

// canCopy reports whether a change of this kind can be the cause of copies. Rules for leaders cause copies
// only if they have required = true.
func (c *change) canCopy(head *declarations) bool {
	if c.Field == plans.FieldLeaders {
		t := head.Topic(topicOf(c.Key))
		return t != nil && t.Leaders.Required
	}
	return c.CanMove()
}
