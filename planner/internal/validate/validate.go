package validate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// All reports errors of the configuration that depend on the cluster. The plan
// does not change a topic with errors.
func All(c *model.Cluster, topics []*model.Topic, refused map[string]string, r *report.Report) {
	checkTeamSizes(c, topics)
	checkPlanSize(topics, r)
	checkBrokers(c, r)
	checkCollisions(c, topics)
	warnFutureBrokers(c, r)
	for _, t := range topics {
		if !t.HasSettings() && t.Role != model.RoleAbsent {
			continue
		}
		checkKafkasOwn(t)
		switch {
		case len(t.Errors) > 0:
		case t.Live == nil && whyUnread(c.Snapshot, "topic", t.Name) != "":
			t.Reject("topic_hidden", t.Source(""),
				fmt.Sprintf("No permission to describe topic %q", t.Name),
				"ballast cannot see whether the topic exists, so the plan does not change it. Grant ballast's principal the right:\n"+
					"  kafka-acls --add --allow-principal User:NAME --operation Describe --topic "+t.Name)
		case t.Role == model.RoleAbsent:
			checkDeletion(c, t)
		default:
			checkNames(c, t, r)
			checkPartitions(t)
			checkConfigsReadable(c, t, r)
			checkConfigKeys(c, t, r)
			checkConfigConflicts(c, t)
			checkRefusal(t, refused[t.Name])
			checkMinISR(c, t)
			if c.Config.Cluster.Hosted {
				checkHostedFactor(c, t)
			} else if t.StartsMoves() || t.Grows() {
				checkPins(c, t)
				checkPinnedMinISR(c, t)
				checkRacks(c, t)
			}
		}
	}
}

// whyUnread returns why a part of the snapshot is missing, or "" if it is not listed as missing.
func whyUnread(s *state.Snapshot, what, name string) string {
	for _, u := range s.Unread {
		if u.What == what && u.Name == name {
			return cmp.Or(u.Reason, "unknown reason")
		}
	}
	return ""
}

// checkBrokers checks the broker blocks. A broker with replicas that ballast cannot see
// must not drain: the plan would silently leave them there.
func checkBrokers(c *model.Cluster, r *report.Report) {
	for _, b := range c.Config.Brokers {
		live := c.Broker(b.ID)
		if why := whyUnread(c.Snapshot, "replicas", strconv.Itoa(int(b.ID))); b.Drain && why != "" {
			r.FailAbout(plans.BrokerAddress(b.ID), "drain_hidden", b.Source,
				fmt.Sprintf("Broker %d cannot be drained completely", b.ID),
				fmt.Sprintf("On broker %d, %s. "+
					"Grant ballast's principal Describe on these topics, or move them with kafka-reassign-partitions.",
					b.ID, why))
		}
		if !c.Has(b.ID) && (b.Drain || b.Dead) {
			r.WarnAbout(plans.BrokerAddress(b.ID), "broker_not_registered", b.Source,
				fmt.Sprintf("Broker %d is not part of the cluster", b.ID),
				topology.ListBrokers(c.Topology)+" If the broker is gone for good, remove its block.")
		}
		if b.Dead && live.Alive {
			r.FailAbout(plans.BrokerAddress(b.ID), "broker_alive", b.Source, fmt.Sprintf("Broker %d is alive, but declared dead", b.ID),
				"Remove dead = true. To move its replicas away while it runs, declare drain = true.")
		}
		if b.Rack != "" && live.Rack != "" && b.Rack != live.Rack {
			r.WarnAbout(plans.BrokerAddress(b.ID), "rack_differs", b.Source,
				fmt.Sprintf("Broker %d is in rack %q, not %q as declared", b.ID, live.Rack, b.Rack),
				"The plan uses the cluster's rack. A declared rack only counts while the broker is down.")
		}
	}
}

// checkRacks reports a topic whose rack rule cannot be followed because brokers have no
// rack.
func checkRacks(c *model.Cluster, t *model.Topic) {
	allPinned := len(t.Want.Replicas.Pin) > 0 && len(t.Want.Replicas.Pin) >= t.PartitionCount()
	if !t.Planned() || allPinned {
		return
	}
	if _, rackless := model.RackRule(c, t.Want); len(rackless) > 0 {
		t.Reject("rack_missing", t.Source("replicas.rack_spread"),
			"Brokers without a rack: "+phrase.List("%d", rackless),
			"Without racks for these brokers, the topic's replicas cannot be spread over racks. "+
				"Set broker.rack on the brokers, or declare rack_spread = \"none\".")
	}
}

// maxNewPartitions is the largest number of partitions that Kafka creates in one request.
const maxNewPartitions = 10_000

// maxNewReplicas limits the replicas of new partitions in one plan. It is as many as large
// clusters have in all, and keeps a short configuration from exhausting the memory.
const maxNewReplicas = 600_000

// maxNewReplicasOfTeam is a team's share of maxNewReplicas. Topics that are merged but cannot be
// created are placed again by every run, and all other teams wait for that.
const maxNewReplicasOfTeam = maxNewReplicas / 20

// newReplicas returns the topics that get partitions, and the number of their new replicas.
func newReplicas(topics []*model.Topic) (growing []*model.Topic, replicas int) {
	for _, t := range topics {
		if added := t.PartitionCount() - len(t.LivePartitions()); added > 0 && added <= maxNewPartitions && len(t.Errors) == 0 {
			growing = append(growing, t)
			replicas += added * max(t.NewFactor(), 1)
		}
	}
	return growing, replicas
}

// checkTeamSizes rejects the growing topics of each team that needs more than its share.
func checkTeamSizes(c *model.Cluster, topics []*model.Topic) {
	all, _ := newReplicas(topics)
	byTeam := map[string][]*model.Topic{}
	for _, t := range all {
		team := c.Config.TeamOf(t.Name)
		byTeam[team] = append(byTeam[team], t)
	}
	for team, growing := range byTeam {
		_, replicas := newReplicas(growing)
		if team == "" || replicas <= maxNewReplicasOfTeam {
			continue
		}
		for _, t := range growing {
			t.Reject("plan_too_large", t.Source("partitions"), fmt.Sprintf("Team %q would create %s", team, phrase.Count(replicas, "replica")),
				fmt.Sprintf("The limit is %s per team. %s", phrase.Count(maxNewReplicasOfTeam, "replica"), createFewer))
		}
	}
}

const createFewer = "Declare fewer partitions, or create the topics in several runs with -target."

// checkPlanSize refuses a plan with too many new replicas, and leaves their topics out.
func checkPlanSize(topics []*model.Topic, r *report.Report) {
	growing, replicas := newReplicas(topics)
	if replicas <= maxNewReplicas {
		return
	}
	r.Fail("plan_too_large", "", growing[0].Source("partitions"),
		fmt.Sprintf("The plan would create %s in %s", phrase.Count(replicas, "replica"), phrase.Count(len(growing), "topic")),
		fmt.Sprintf("The limit is %s. %s", phrase.Count(maxNewReplicas, "replica"), createFewer))
	for _, t := range growing {
		t.Role = model.RoleBroken
	}
}

// checkPartitions checks that Kafka can give the topic its declared number of partitions.
func checkPartitions(t *model.Topic) {
	existing := len(t.LivePartitions())
	switch {
	case t.Live == nil && t.Want.Partitions <= 0:
		t.Reject("partitions_missing", t.Want.Source,
			fmt.Sprintf("New topic %q has no number of partitions", t.Name),
			"Add partitions = N.")
	case t.Live == nil && t.Want.ReplicationFactor <= 0:
		t.Reject("replication_factor_missing", t.Want.Source, fmt.Sprintf("New topic %q has no replication factor", t.Name),
			"Add replication_factor = N to the topic or to defaults.")
	case t.Want.Partitions-existing > maxNewPartitions:
		t.Reject("partitions_too_many", t.Source("partitions"),
			fmt.Sprintf("Topic %q needs %d new partitions at once", t.Name, t.Want.Partitions-existing),
			fmt.Sprintf("Kafka creates at most %d per request. Declare fewer, apply, and then raise the number again.",
				maxNewPartitions))
	case t.Want.Partitions > 0 && t.Want.Partitions < existing:
		t.Reject("partitions_lowered", t.Source("partitions"),
			fmt.Sprintf("Topic %q has %d partitions, but %d are declared", t.Name, existing, t.Want.Partitions),
			fmt.Sprintf("Kafka cannot remove partitions. Declare partitions = %d or more. "+
				"For fewer, create a new topic and copy the data.", existing))
	}
}

// checkConfigsReadable reports configs that cannot be compared.
func checkConfigsReadable(c *model.Cluster, t *model.Topic, r *report.Report) {
	if t.Role == model.RoleFollowsDefaults && len(t.Want.Config) == 0 {
		return
	}
	keys := slices.Sorted(maps.Keys(t.Want.Config))
	if t.Live != nil && t.Live.Config == nil {
		summary := fmt.Sprintf("The configs of topic %q could not be read", t.Name)
		if why := whyUnread(c.Snapshot, "topic_config", t.Name); why != "" {
			summary += ": " + why
		}
		if len(keys) == 0 {
			r.Warn("config_unreadable", t.Name, t.Want.Source, summary, "It can have undeclared configs, which the plan does not change.")
		} else {
			t.Reject("config_unreadable", t.Source("config."+keys[0]),
				summary,
				"ballast cannot compare them with the declared configs, so the plan does not change this topic. "+
					"Grant ballast's principal DescribeConfigs on the topic.")
		}
	}
}

// checkMinISR refuses fewer replicas than min.insync.replicas, with which producers
// with acks=all fail. Kafka itself accepts that.
func checkMinISR(c *model.Cluster, t *model.Topic) {
	rf := t.Factor()
	if !t.Planned() || !t.HasSettings() || rf == 0 {
		return
	}
	minimum := c.Configs.DeclaredMinISR(t)
	attribute := "replication_factor"
	_, declares := t.Want.Config[state.MinISRConfig]
	inheritsMore := !declares && t.Live != nil && minimum > c.Configs.MinISR(t.Live.Config) // its override goes
	switch {
	case c.Snapshot.NotOffered.Replicas && t.Want.ReplicationFactor == 0:
		if inheritsMore && c.DeclaredFactor(t) < minimum {
			t.Reject("rf_below_min_isr", t.Source(attribute),
				fmt.Sprintf("Topic %q would inherit min.insync.replicas = %d, and may have fewer replicas", t.Name, minimum),
				"The cluster does not list them. Declare the topic's replication_factor, or keep its min_insync_replicas.")
		}
		return
	case declares:
		attribute = "config." + state.MinISRConfig
	case !inheritsMore && (t.Want.ReplicationFactor == 0 || rf >= model.OrEmpty(t.Live).ReplicationFactor()):
		return // nothing in the declaration makes it worse
	}
	if minimum > rf {
		t.Reject("rf_below_min_isr", t.Source(attribute),
			fmt.Sprintf("Topic %q would have %s, but min.insync.replicas is %d", t.Name, phrase.Count(rf, "replica"), minimum),
			fmt.Sprintf("Producers with acks=all would fail. Declare min_insync_replicas = %d or less, or more replicas.", rf))
	}
}

// checkPins checks the brokers and partitions that a topic pins replicas to.
func checkPins(c *model.Cluster, t *model.Topic) {
	if !t.Planned() || t.Role != model.RoleDeclared {
		return
	}
	at := t.Source("replicas.pin")
	n := t.PartitionCount()
	unusable := map[state.BrokerID][]string{} // partitions whose pins use the broker
	for _, p := range slices.Sorted(maps.Keys(t.Want.Replicas.Pin)) {
		if int(p) >= n {
			t.Reject("pin_no_partition", at,
				fmt.Sprintf("Topic %q pins partition %d, which does not exist", t.Name, p),
				fmt.Sprintf("It has partitions 0 to %d.", n-1))
		}
		if model.PinWaits(c.Topology, t, p) {
			continue
		}
		for _, b := range t.Want.Replicas.Pin[p] {
			if c.Obstacle(t.Want, c.Broker(b)) != model.Usable {
				unusable[b] = append(unusable[b], model.PartitionName(t.Name, p))
			}
		}
	}
	for _, b := range slices.Sorted(maps.Keys(unusable)) {
		advice := "Pins can only use brokers that are alive, not draining, and allowed by the topic's racks, brokers and class."
		if c.Broker(b).IsRestarting() {
			advice = report.WaitAdvice([]state.BrokerID{b})
		}
		t.Reject("pin_not_eligible", at,
			fmt.Sprintf("Cannot pin %s to broker %d, which is %s", phrase.List("%s", unusable[b]), b, c.Obstacle(t.Want, c.Broker(b))),
			advice)
	}
}

// checkPinnedMinISR is checkMinISR for pins that remove replicas. Without a declared replication
// factor, a pin can have any length.
func checkPinnedMinISR(c *model.Cluster, t *model.Topic) {
	if !t.Planned() || len(t.Want.Replicas.Pin) == 0 {
		return
	}
	minISR := c.Configs.DeclaredMinISR(t)
	for _, p := range t.LivePartitions() {
		pin, isPinned := t.Want.Replicas.Pin[p.ID]
		if isPinned && len(pin) < len(p.Target()) && len(pin) < minISR {
			t.Reject("rf_below_min_isr", t.Source("replicas.pin"),
				fmt.Sprintf("Partition %s would have %s, but min.insync.replicas is %d",
					model.PartitionName(t.Name, p.ID), phrase.Count(len(pin), "replica"), minISR),
				"Pin it to more brokers, or lower min_insync_replicas.")
			return
		}
	}
}

// checkDeletion checks the limits for deleting a topic that is declared absent. Apply checks them
// again right before the deletion, and also refuses if the configs are unreadable then.
func checkDeletion(c *model.Cluster, t *model.Topic) {
	if t.Live == nil {
		return
	}
	held := t.Live.Size()
	a := t.Absent
	offersNoSizes := c.Snapshot.Lacks(state.DescribeLogDirsAPI)
	switch {
	case offersNoSizes && !a.AllowUnknownSize && !t.Live.HasNoRecords():
		t.Reject("absent_topic_size_unknown", a.Source,
			fmt.Sprintf("Topic %q will not be deleted because its size is unknown", t.Name),
			"The cluster offers no sizes, and the topic's offsets do not show that it is empty. "+
				"To delete it with all its records, set allow_unknown_size = true.")
	case !held.Known && !offersNoSizes:
		t.Reject("absent_topic_size_unknown", a.Source,
			fmt.Sprintf("Topic %q will not be deleted because its size is unknown", t.Name),
			fmt.Sprintf("Not all of its partitions have a size that could be read, so max_bytes = %d cannot be checked. "+
				"ballast needs Describe on the cluster (DescribeLogDirs).", a.MaxBytes))
	case held.Bytes > a.MaxBytes:
		t.Reject("absent_topic_too_large", a.Source,
			fmt.Sprintf("Topic %q is not empty (%s), so it will not be deleted", t.Name, phrase.Bytes(held.Bytes)),
			fmt.Sprintf("To delete it anyway, raise max_bytes from %d to %d or more.", a.MaxBytes, held.Bytes))
	case t.Live.HasRemoteData() && !a.AllowRemote:
		t.Reject("absent_topic_remote", a.Source, fmt.Sprintf("Topic %q has data in tiered storage, so it will not be deleted", t.Name),
			"max_bytes does not cover that data. To delete it, too, set allow_remote = true.")
	}
}

// WaitingPartitions refuses a min.insync.replicas above the replicas of a partition that
// cannot get more, because it waits for a broker. apply could never set that value.
func WaitingPartitions(c *model.Cluster, t *model.Topic) {
	if !t.Planned() || !t.HasSettings() || t.Live == nil {
		return
	}
	for partition, replicas := range t.After {
		down := state.Without(replicas, c.Alive(replicas))
		if len(down) == 0 {
			continue
		}
		minISR := c.Configs.DeclaredMinISR(t)
		if minISR > c.Configs.MinISR(t.Live.Config) && minISR > len(replicas) {
			t.Reject("rf_below_min_isr", t.Source("config."+state.MinISRConfig),
				fmt.Sprintf("Partition %s keeps %s, but min.insync.replicas would be %d",
					model.PartitionName(t.Name, int32(partition)), phrase.Count(len(replicas), "replica"), minISR),
				fmt.Sprintf("Broker %d is down, so producers with acks=all would fail. Start or drain that broker first.", down[0]))
			return
		}
	}
}
