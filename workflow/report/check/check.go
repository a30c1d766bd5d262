package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// Options say what to check. If they name no brokers, racks or sites to stop, only the present health is
// checked.
type Options struct {
	// Tool names the program and its version, such as "ballast 0.1.0".
	Tool string
	// WithoutBrokers are the nodes that would stop. They can also be KRaft controllers.
	WithoutBrokers []state.BrokerID
	WithoutRacks   []string
	// WithoutSites are the names of site blocks in Config.
	WithoutSites []string
	// Accept has globs of topics that are allowed to be unavailable during the stop. It applies only to
	// partitions that have too few replicas to survive the stop. A topic's exact name also accepts that a new leader
	// deletes its records.
	Accept []string
	// Config says which brokers are dead, and gives the racks of brokers that are down. It can be nil.
	Config *config.Desired
}

// Observation is the state of a cluster that a check is based on.
type Observation struct {
	Snapshot *state.Snapshot
	// FromFile is set if the snapshot comes from a file, which can lack the voters.
	FromFile bool
}

// lacksVoters reports whether a snapshot file leaves the KRaft voters unknown.
func (seen Observation) lacksVoters() bool { return seen.FromFile && seen.Snapshot.Voters == nil }

// Make checks an observation. It returns an error if the options name a broker, a rack or a site
// that the cluster does not have.
func Make(seen Observation, o Options) (*Report, error) {
	d := cmp.Or(o.Config, &config.Desired{})
	seen.Snapshot = d.Cluster.TreatDenialsAsNotOfferedIfHosted(seen.Snapshot)
	unread := seen.Snapshot.UnexpectedUnread()
	all := newBrokers(seen.Snapshot, d.Brokers)
	ofSites, err := all.racksOfSites(d.Sites, o.WithoutSites)
	if err != nil {
		return nil, err
	}
	// Stopping a site means stopping its racks. From here on, o.WithoutRacks includes those racks.
	o.WithoutRacks = slices.Concat(o.WithoutRacks, ofSites)
	knowsAllNodes := !seen.Snapshot.IsUnread(state.PartQuorum, state.PartFencedBrokers)
	stopping, err := all.nodesToStop(o, seen.Snapshot.Voters, knowsAllNodes)
	if err != nil {
		return nil, err
	}
	c := checker{Observation: seen, brokers: all, stopping: stopping, accept: o.Accept, hosted: d.Cluster.Hosted}
	reasons, warnings := c.evaluate(d, o, unread)
	general := generalDiagnostics(d, seen.Snapshot)
	if c.restartDropsDefaults() {
		isAboutThreads := func(d diag.Diagnostic) bool { return d.Code == findings.RestartDropsDefaults }
		for _, found := range lists.Filter(general, isAboutThreads) {
			reasons = append(reasons, Finding{Code: RestartDropsDefaults, Summary: found.Summary, Detail: found.Detail})
		}
		general = slices.DeleteFunc(general, isAboutThreads)
	}
	r := newReport(seen.Snapshot.ClusterID, seen.Snapshot.TakenAt, o, reasons)
	r.Without = state.NotNil(stopping) // newReport lists only o.WithoutBrokers. This adds the brokers of the racks.
	r.Warnings = state.NotNil(warnings)
	knowsVoters := !c.lacksVoters() && !c.mayHideQuorum()
	r.Removable = r.OK && knowsVoters && c.stopsOnlyUnusedNodes()
	r.Unread = unread
	r.Leaders = state.NotNil(c.leaderChanges())
	c.addTraffic(r)
	r.Findings = general
	return r, nil
}

// evaluate applies all rules of the check. Reasons fail the check, and warnings do not. Both lists are in the order of
// the report.
func (c checker) evaluate(d *config.Desired, o Options, unread []state.Unread) (reasons, warnings []Finding) {
	controllerReasons, otherUnread := missingController(unread)
	unreadReasons, unreadWarnings := c.unreadFindings(otherUnread)
	deadReasons, deadWarnings := c.deadBrokerFindings()
	quorumReasons, quorumWarnings := c.quorumFindings()
	partitionReasons, partitionWarnings := c.partitionFindings(d)
	electionReasons, electionWarnings := c.electionFindings(d)
	warnings = slices.Concat(
		c.unfinishedDrains(d),
		c.emptyBrokers(d),
		c.abruptShutdowns(d),
		deadWarnings,
		quorumWarnings,
		partitionWarnings,
		electionWarnings,
		unreadWarnings,
		c.notOffered(),
		c.uncheckedControllers(o),
	)
	if c.Snapshot.NotOffered.Replicas && len(c.stopping) > 0 {
		// No stop can be evaluated without the replicas, so this is the only reason.
		const summary = "The cluster does not list its replicas, so the effect of a stop is unknown"
		return []Finding{{Code: NotOffered, Summary: summary}}, warnings
	}
	reasons = slices.Concat(controllerReasons, c.missingBrokers(), deadReasons, quorumReasons, unreadReasons,
		partitionReasons, electionReasons)
	return reasons, warnings
}

// generalDiagnostics returns the problems that package findings sees in the cluster, as warnings for Report.Findings.
// It leaves out brokers that are down and the health of partitions. The check evaluates these two itself and more
// strictly, since it also knows which brokers do not respond.
func generalDiagnostics(d *config.Desired, s *state.Snapshot) (warnings []diag.Diagnostic) {
	for _, f := range findings.Diagnose(d, s) {
		isAboutPartitionHealth := f.Kind() == diag.Outage || f.Kind() == diag.Degraded
		if f.Code != findings.BrokerDown && !isAboutPartitionHealth {
			warnings = append(warnings, f.Warning())
		}
	}
	return warnings
}

// Unreadable returns the failed check of a cluster that could not be read.
func Unreadable(clusterID string, at time.Time, o Options, why error) *Report {
	detail := findings.WhyUnread(state.NewUnread(state.PartMetadata, "", why))
	return newReport(clusterID, at, o, []Finding{{Code: Unknown, Summary: "Cannot read the cluster", Detail: detail}})
}

func newReport(clusterID string, at time.Time, o Options, reasons []Finding) *Report {
	return &Report{
		Format:    format,
		Version:   version,
		Tool:      o.Tool,
		ClusterID: clusterID,
		TakenAt:   at,
		OK:        len(reasons) == 0,
		Without:   state.NotNil(o.WithoutBrokers),
		Reasons:   state.NotNil(reasons),
		Warnings:  []Finding{},
		Leaders:   []LeaderChange{},
	}
}

// checker has the input of all rules of a check.
type checker struct {
	Observation
	brokers brokers
	// stopping lists the nodes that would stop, sorted.
	stopping []state.BrokerID
	accept   []string
	// hosted is set if the cluster places replicas itself.
	hosted bool
}

func (c checker) stops(id state.BrokerID) bool { return slices.Contains(c.stopping, id) }

// brokers maps the id of each broker to what is known about it. An id that is missing counts as down.
type brokers map[state.BrokerID]broker

// broker is what the check knows about one broker. A broker is in one of four states:
//   - Running: alive is true, and noResponse is nil.
//   - Silent: Kafka lists the broker as alive, but it does not respond. alive is true, and noResponse is set.
//   - Down: Kafka does not list the broker as alive. alive is false.
//   - Lost: the broker would be silent or down, and the configuration declares it dead. isLost is true, and alive
//     is false.
type broker struct {
	rack   string
	alive  bool
	isLost bool
	// noResponse is the read that the broker did not respond, or nil.
	noResponse *state.Unread
}

// readWithoutResponse returns the read of a broker's log dirs if the broker did not respond to it. Otherwise it returns
// nil.
//
// Kafka lists a broker that was killed as alive and in sync until its session expires, so the metadata does not prove
// that a broker runs. Only the broker itself reports its log dirs. So any reply about them, even a refusal, proves
// that the broker runs.
func readWithoutResponse(s *state.Snapshot, id state.BrokerID) *state.Unread {
	u, isUnread := s.FindUnread(state.PartLogDirs, strconv.Itoa(int(id)))
	if !isUnread {
		return nil
	}
	isCauseUnknown := u.Cause == "" // A snapshot file can omit the cause. Then nothing proves that the broker replied.
	if u.Cause.IsConnectionFailure() || u.Cause == state.CauseDown || isCauseUnknown {
		return &u
	}
	return nil
}

// newBrokers combines what a snapshot and a configuration say about the brokers.
func newBrokers(s *state.Snapshot, declared []config.Broker) brokers {
	all := brokers{}
	for _, b := range s.Brokers {
		all[b.ID] = broker{rack: b.Rack, alive: b.Alive, noResponse: readWithoutResponse(s, b.ID)}
	}
	for _, block := range declared {
		b, known := all[block.ID]
		if !known {
			continue
		}
		b.rack = cmp.Or(b.rack, block.Rack)
		responses := b.alive && b.noResponse == nil
		if block.Dead && !responses {
			b.isLost = true
			b.alive = false
		}
		all[block.ID] = b
	}
	return all
}

// nodesToStop returns the nodes that the options stop, sorted. An unknown rack is an error. An unknown id is
// an error only if knowsAllNodes is set. Otherwise the id can belong to a node that ballast failed to read.
func (all brokers) nodesToStop(o Options, voters []state.Voter, knowsAllNodes bool) ([]state.BrokerID, error) {
	chosen := slices.Clone(o.WithoutBrokers)
	var nodes []state.BrokerID
	var racks []string
	for id, b := range all {
		nodes = append(nodes, id)
		if b.rack != "" {
			racks = append(racks, b.rack)
		}
		if slices.Contains(o.WithoutRacks, b.rack) {
			chosen = append(chosen, id)
		}
	}
	for _, v := range voters {
		nodes = append(nodes, v.ID)
	}
	if missing := state.Without(chosen, nodes); len(missing) > 0 && knowsAllNodes {
		return nil, fmt.Errorf("the cluster has no broker %d\nIts brokers and controllers: %s",
			missing[0], phrase.List("%d", sortedSet(nodes)))
	}
	for _, rack := range o.WithoutRacks {
		if !slices.Contains(racks, rack) {
			return nil, fmt.Errorf("no broker is in rack %q\nThe cluster's racks: %s",
				rack, cmp.Or(phrase.List("%q", sortedSet(racks)), "none"))
		}
	}
	return sortedSet(chosen), nil
}

func sortedSet[T cmp.Ordered](list []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// stopsOnlyUnusedNodes reports whether the nodes to stop have no replicas and no vote in the KRaft quorum.
// It is false if nothing stops.
func (c checker) stopsOnlyUnusedNodes() bool {
	loads := c.Snapshot.Loads()
	hasReplicas := slices.ContainsFunc(c.stopping, func(id state.BrokerID) bool { return loads[id].Replicas > 0 })
	hasVote := slices.ContainsFunc(c.Snapshot.Voters, func(v state.Voter) bool { return c.stops(v.ID) })
	return len(c.stopping) > 0 && !hasReplicas && !hasVote
}

// restartDropsDefaults reports whether a broker that stops would ignore the broker defaults once it starts again. A
// broker that does not show its thread counts is assumed to have those of the others.
func (c checker) restartDropsDefaults() bool {
	for _, name := range state.ThreadCounts {
		affected := c.Snapshot.BrokersWhere(name, state.ThreadPoolSize.BreaksRestart)
		for _, id := range c.stopping {
			b := c.Snapshot.Broker(id) // It is nil for a controller.
			if slices.Contains(affected, id) || (len(affected) > 0 && b != nil && b.ThreadPools == nil) {
				return true
			}
		}
	}
	return false
}

// unfinishedDrains names what the draining brokers still hold.
func (c checker) unfinishedDrains(d *config.Desired) (warnings []Finding) {
	for _, b := range lists.Filter(d.Brokers, func(b config.Broker) bool { return b.Drain }) {
		kept := lists.Filter(c.Snapshot.Topics, func(t state.Topic) bool { return t.HasReplicasOn(b.ID) })
		if len(kept) == 0 {
			continue
		}
		names := lists.Map(kept, func(t state.Topic) string { return t.Name })
		warnings = append(warnings, Finding{
			Code:    NotDrained,
			Summary: fmt.Sprintf("Broker %d is not empty, so do not remove it", b.ID),
			Detail:  "It drains, but still has replicas of " + phrase.List("%q", names) + ".",
			Brokers: []state.BrokerID{b.ID},
		})
	}
	return warnings
}

// emptyBrokers returns the warnings about brokers that are down and have no replicas. It skips the brokers
// that would stop.
func (c checker) emptyBrokers(d *config.Desired) (warnings []Finding) {
	for _, f := range findings.EmptyBrokers(d, c.Snapshot) {
		if id, _ := f.Address.Broker(); !c.stops(id) {
			warnings = append(warnings, Finding{
				Code:    BrokerEmpty,
				Summary: f.Summary,
				Detail:  f.Detail,
				Brokers: []state.BrokerID{id},
			})
		}
	}
	return warnings
}

// missingController returns a finding if the unread parts show that the cluster has no controller. It also returns
// the parts that are unread for other reasons.
func missingController(unread []state.Unread) (found []Finding, others []state.Unread) {
	causes, others := findings.MissingController(unread)
	for _, f := range causes {
		found = append(found, Finding{Code: NoController, Summary: f.Summary, Detail: f.Detail})
	}
	return found, others
}

// missingBrokers names the brokers that should run and do not. A broker that is down and has no
// replicas puts nothing at risk, so it does not fail the check.
func (c checker) missingBrokers() (found []Finding) {
	loads := c.Snapshot.Loads()
	for _, listed := range c.Snapshot.Brokers {
		id := listed.ID
		b := c.brokers[id]
		isDownAndEmpty := !b.alive && loads[id].Replicas == 0
		if b.isLost || c.stops(id) || isDownAndEmpty {
			continue
		}
		switch {
		case !b.alive:
			found = append(found, Finding{
				Code:     BrokerDown,
				Summary:  fmt.Sprintf("Broker %d is down", id),
				Detail:   "Start it.",
				Remedies: []diag.Remedy{plans.ReplaceLostBrokers(id, c.Snapshot)},
				Brokers:  []state.BrokerID{id},
			})
		case b.noResponse != nil:
			found = append(found, Finding{
				Code:    BrokerSilent,
				Summary: fmt.Sprintf("Broker %d does not respond", id),
				Detail:  findings.WhyUnread(*b.noResponse),
				Brokers: []state.BrokerID{id},
			})
		}
	}
	return found
}

// deadBrokerFindings evaluates the replicas that are still on brokers that are declared dead. They fail a check of the
// present health. The check of a stop only warns of them, since it fails anyway if a partition cannot survive the stop.
func (c checker) deadBrokerFindings() (reasons, warnings []Finding) {
	var dead []state.BrokerID
	var partitions []state.TopicPartition
	for tp, p := range c.Snapshot.Partitions {
		replicasBeforeMove := state.Without(p.Replicas, p.Adding)
		lost := lists.Filter(replicasBeforeMove, func(id state.BrokerID) bool { return c.brokers[id].isLost })
		// A partition without a leader cannot be rebuilt. It fails the check because it is offline.
		if len(lost) > 0 && p.Leader != state.NoLeader {
			dead = state.Union(dead, lost...)
			partitions = append(partitions, tp)
		}
	}
	if len(dead) == 0 {
		return nil, nil
	}
	slices.Sort(dead)
	f := Finding{
		Code:       NotRebuilt,
		Summary:    "The replicas of dead " + phrase.Brokers(dead) + " are not rebuilt yet",
		Brokers:    dead,
		Partitions: partitions,
	}
	if len(c.stopping) > 0 {
		f.Detail = "Rebuild them before the restart if you can. `ballast status` shows how."
		return nil, []Finding{f}
	}
	f.Remedies = []diag.Remedy{findings.Rebuild(dead...)}
	return []Finding{f}, nil
}

// quorumFindings evaluates the KRaft quorum. A quorum without a majority always fails the check.
func (c checker) quorumFindings() (reasons, warnings []Finding) {
	noMajority := c.lostQuorum()
	switch {
	case len(c.stopping) > 0: // A stop needs only a majority, so a voter that is down or lags is a warning.
		return noMajority, c.missingVoters()
	case len(noMajority) > 0: // This finding already names the voters that are down or lag.
		return noMajority, nil
	default: // Nothing stops. The cluster is healthy only if no voter is down or lags.
		return c.missingVoters(), nil
	}
}

// lostQuorum returns a finding if the KRaft voters that keep working are not a majority (KIP-595). Without a majority,
// no partition gets a new leader.
func (c checker) lostQuorum() []Finding {
	var missing []state.BrokerID
	for _, v := range c.Snapshot.Voters {
		b, isBroker := c.brokers[v.ID]
		isDown := isBroker && !b.alive
		if isDown || !v.CaughtUp || c.stops(v.ID) {
			missing = append(missing, v.ID)
		}
	}
	left := len(c.Snapshot.Voters) - len(missing)
	majority := len(c.Snapshot.Voters)/2 + 1
	if len(c.Snapshot.Voters) == 0 || left >= majority {
		return nil
	}
	return []Finding{{
		Code: QuorumLost,
		Summary: fmt.Sprintf("The KRaft quorum would lose its majority: %d of %s left, %d needed",
			left, phrase.Count(len(c.Snapshot.Voters), "voter"), majority),
		Detail: "Voters that stop, are down or lag: " + phrase.List("%d", missing) +
			". See: kafka-metadata-quorum describe --replication",
		Brokers: missing,
	}}
}

// missingVoters returns findings about the KRaft voters that are down or lag.
func (c checker) missingVoters() []Finding {
	return lists.Map(findings.MissingVoters(c.Snapshot), func(f findings.Finding) Finding {
		return Finding{Code: VoterDown, Summary: f.Summary, Detail: f.Detail, Brokers: c.Snapshot.MissingVoters()}
	})
}

// unreadFindings names the parts that could not be read. Those that the verdict needs fail the check, and the
// others are warnings.
func (c checker) unreadFindings(unread []state.Unread) (needed, notNeeded []Finding) {
	var neededParts, otherParts []state.Unread
	for _, u := range unread {
		if c.isOfSilentBrokerThatStays(u) {
			continue // The cause is the broker, which is evaluated as a whole. Its parts need no findings of their own.
		}
		if c.needs(u) {
			neededParts = append(neededParts, u)
		} else {
			otherParts = append(otherParts, u)
		}
	}
	describe := func(list []state.Unread) []Finding {
		return lists.Map(findings.Unread(list), func(d diag.Diagnostic) Finding {
			return Finding{Code: Unknown, Summary: d.Summary, Detail: d.Detail}
		})
	}
	return describe(neededParts), describe(otherParts)
}

// isOfSilentBrokerThatStays reports whether an unread part belongs to a broker that does not respond and is not about
// to stop. For example, broker 3 does not respond, so its configs and log dirs are unread. missingBrokers then reports
// "Broker 3 does not respond". If broker 3 is declared dead, deadBrokerFindings reports its replicas instead.
func (c checker) isOfSilentBrokerThatStays(u state.Unread) bool {
	if u.What == state.PartMetadata {
		// This part names a broker, but it means that two brokers disagree. That puts the whole verdict in doubt.
		return false
	}
	id, ofBroker := u.Broker()
	return ofBroker && c.brokers[id].noResponse != nil && !c.stops(id)
}

// needs reports whether an unread part can hide a reason to fail the check. A new kind of part counts as needed
// until it is listed here.
func (c checker) needs(u state.Unread) bool {
	if isQuotaOrOtherPlainValue := u.What.ValueKind() != nil; isQuotaOrOtherPlainValue {
		return false // No reason to fail the check depends on such a value.
	}
	switch u.What {
	case state.PartBrokerConfig:
		// Any broker that stays can become a leader, and then applies its own defaults. One that is to stop may hang.
		id, _ := u.Broker()
		return !c.hosted && !c.stops(id)
	case state.PartELR, state.PartACLs, state.PartValidation,
		state.PartGroups, state.PartGroupOffsets, state.PartGroupMembers, state.PartOffsets:
		return false // The verdict rests on brokers, voters, ISRs and each topic's min ISR, and not on these parts.
	case state.PartTopicConfig:
		return false // checker.outage already fails the check for each partition whose min ISR is unknown.
	case state.PartLogDirs:
		// Log dirs prove that a broker runs, and reveal topics that the metadata hides. Neither can be expected
		// from a broker that does not respond and is about to stop anyway.
		id, _ := u.Broker()
		isSilentAndStops := c.brokers[id].noResponse != nil && c.stops(id)
		return !isSilentAndStops
	default:
		return true
	}
}

// featuresNotOffered names what the check needs and the cluster does not offer, apart from the KRaft quorum.
func (c checker) featuresNotOffered() (skipped []string) {
	s := c.Snapshot
	skipIf := func(lacks bool, what string) {
		if lacks {
			skipped = append(skipped, what)
		}
	}
	skipIf(s.NotOffered.Replicas, "replicas")
	skipIf(s.Lacks(state.ListReassignmentsAPI), "moves in progress")
	skipIf(s.Lacks(state.DescribeLogDirsAPI), "disks")
	skipIf(s.LacksConfig(state.MinISRConfig), state.MinISRConfig)
	return skipped
}

// mayHideQuorum reports whether the cluster may have KRaft voters that it does not show.
//
// A cluster without DescribeQuorum normally uses ZooKeeper, and has no quorum to check. But a cluster that is
// hosted, or that also lacks other features, may have a quorum and hide it.
func (c checker) mayHideQuorum() bool {
	lacksOtherFeatures := len(c.featuresNotOffered()) > 0
	return c.Snapshot.Lacks(state.DescribeQuorumAPI) && (c.hosted || lacksOtherFeatures)
}

// abruptShutdowns warns of the stopping brokers that do not hand over their leaders.
func (c checker) abruptShutdowns(d *config.Desired) []Finding {
	return lists.Map(findings.AbruptShutdowns(d, c.Snapshot, c.stopping), func(f findings.Finding) Finding {
		return Finding{Code: AbruptShutdown, Summary: f.Summary, Detail: f.Detail}
	})
}

// notOffered returns one warning that lists what was not checked because the cluster does not offer it.
func (c checker) notOffered() []Finding {
	skipped := c.featuresNotOffered()
	if c.mayHideQuorum() {
		skipped = append(skipped, "the KRaft quorum")
	}
	if len(skipped) == 0 {
		return nil
	}
	summary := "Not checked, because the cluster does not offer it: " + strings.Join(skipped, ", ")
	return []Finding{{Code: NotOffered, Summary: summary}}
}

// uncheckedControllers warns of the controllers that the check cannot evaluate. A snapshot file can lack the
// controllers. If a rack stops, dedicated controllers could be in it, because Kafka does not report
// their racks.
func (c checker) uncheckedControllers(o Options) []Finding {
	if c.lacksVoters() {
		return []Finding{{
			Code:    Unknown,
			Summary: "A snapshot does not show the KRaft quorum",
			Detail:  "Check the live cluster before you restart or remove a broker.",
		}}
	}
	var controllers []state.BrokerID
	for _, v := range c.Snapshot.Voters {
		if _, isBroker := c.brokers[v.ID]; !isBroker && !c.stops(v.ID) {
			controllers = append(controllers, v.ID)
		}
	}
	if len(o.WithoutRacks) == 0 || len(controllers) == 0 {
		return nil
	}
	return []Finding{{
		Code:    Unknown,
		Summary: "Kafka does not report the racks of these controllers: " + phrase.List("%d", controllers),
		Detail:  "If you will also stop one of these controllers, pass its id with -without-broker.",
		Brokers: controllers,
	}}
}
