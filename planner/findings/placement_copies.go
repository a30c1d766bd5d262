package findings

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file names what can slow down or stop the copies of a plan: throttles, producers and disk space.

// unknownSizes counts the partitions of unknown size that the plan copies.
func unknownSizes(p *placedPlan) []Finding {
	n := 0
	for _, change := range p.plan.Changes {
		for i := range change.Assignments {
			if a := &change.Assignments[i]; a.Bytes == nil && a.Copies() > 0 {
				n++
			}
		}
	}
	if n == 0 {
		return nil
	}
	summary := fmt.Sprintf("The size of %s to copy is unknown", phrase.Count(n, "partition"))
	return []Finding{aboutPlan("sizes_unknown", summary, "Estimates and disk space checks do not include unknown sizes.")}
}

func stuckForeignMoves(p *placedPlan) []Finding {
	var foreign []state.TopicPartition
	for _, m := range p.plan.InFlight {
		if !m.Ours && len(m.Adding) > 0 && !p.live.IsUnread(state.PartJournal) {
			foreign = append(foreign, state.TopicPartition{Topic: m.Topic, Partition: m.Partition})
		}
	}
	return StuckMoves(p.config, p.live, foreign)
}

// slowCopies names the copies that may never catch up with their producers, and the throttle that is enough for all.
func slowCopies(p *placedPlan) []Finding {
	if len(p.SlowCopies) == 0 {
		return nil
	}
	writeRate := func(tp state.TopicPartition) int64 { return p.live.Partition(tp).WriteRate.BytesPerSecond }
	byWriteRate := func(a, b state.TopicPartition) int { return cmp.Compare(writeRate(a), writeRate(b)) }
	busiest := slices.MaxFunc(p.SlowCopies, byWriteRate)
	writes := writeRate(busiest)
	needed := max(schedule.NeededThrottle(writes), p.config.Apply.BytesPerSecond)
	summary := fmt.Sprintf("The copy of %s may never catch up with its producers", phrase.List("%s", p.SlowCopies))
	f := aboutPlan("copy_too_slow", summary,
		fmt.Sprintf("They write up to %s/s to one partition, so its copy needs %s/s. "+
			"Set throttle to at least %s/s, which comes on top of the writes, and check that the brokers can carry both.",
			phrase.Bytes(writes), phrase.Bytes(writes+needed), phrase.Bytes(needed)))
	f.Address = plans.TopicAddress(busiest.Topic)
	return []Finding{f}
}

// existingThrottles names the replication throttles that are already set on the brokers that send or receive copies.
// Another tool may have left them. It skips the brokers of ballast's running moves.
func existingThrottles(p *placedPlan) []Finding {
	var rates []string
	var copying []state.BrokerID
	for _, m := range p.plan.InFlight {
		if m.Ours {
			copying = state.Union(copying, slices.Concat(m.Target, m.Removing)...)
		}
	}
	for _, row := range p.plan.Brokers {
		b := p.live.Broker(row.ID)
		addIf := func(copies bool, key string) {
			if copies && b != nil && b.Config[key].Value != "" && !slices.Contains(copying, b.ID) {
				rate := int64(topicconfig.IntValue(b.Config[key].Value))
				rates = append(rates, fmt.Sprintf("%s/s on broker %d (%s)", phrase.Bytes(rate), b.ID, key))
			}
		}
		addIf(row.BytesIn > 0, state.FollowerRate)
		addIf(row.BytesOut > 0, state.LeaderRate)
	}
	if len(rates) == 0 {
		return nil
	}
	return []Finding{aboutPlan("throttles_present", "Replication throttles are already set",
		phrase.List("%s", rates)+". Apply replaces them while it copies. "+
			"Afterwards it removes those that an earlier apply has left, and restores the others. "+
			`With throttle = "none" they stay, and the time estimate takes them into account.`).
		with(diag.Remedy{Purpose: "To remove what is left over", Command: phrase.ClearThrottlesCommand})}
}

// lowDiskSpace returns a finding for each topic that copies to a broker with little space left at its peak. It
// has the figures of the worst such broker.
func lowDiskSpace(p *placedPlan) (found []Finding) {
	summaries, left := map[state.BrokerID]string{}, map[state.BrokerID]int64{}
	for i, row := range p.plan.Brokers {
		written := p.Disks.Broker(row.ID).WrittenIn(p.plan.Estimate.Duration())
		b, growth := &p.Brokers[i], row.Peak.Bytes-row.Before.Bytes+written
		if row.BytesIn > 0 && b.Free >= 0 && (b.WaitsForSpace || b.Free-growth < state.DiskReserve(b.Capacity)) {
			left[row.ID] = b.Free - growth
			summaries[row.ID] = fmt.Sprintf("Low disk space: broker %d has %s free and gets up to %s more", row.ID, phrase.Bytes(b.Free), phrase.Bytes(growth)) +
				sentenceIf(written > 0, ", of which producers write %s during the run", phrase.Bytes(written))
		}
	}
	if len(summaries) == 0 {
		return nil
	}
	for _, change := range p.plan.Changes {
		low := lists.Filter(receivers(change.Assignments), func(id state.BrokerID) bool { return summaries[id] != "" })
		if len(low) == 0 {
			continue
		}
		worst := slices.MinFunc(low, func(a, b state.BrokerID) int { return cmp.Compare(left[a], left[b]) })
		others := state.Without(low, []state.BrokerID{worst})
		found = append(found, aboutChange(&change, "disk_headroom", summaries[worst],
			sentenceIf(len(others) > 0, "Space is also low on %s.", phrase.Brokers(others))))
	}
	return found
}

// receivers returns the brokers that get copies of known size, sorted.
func receivers(assignments []plans.Assignment) (ids []state.BrokerID) {
	for _, a := range assignments {
		if a.Bytes != nil {
			ids = append(ids, state.Without(a.After, a.Before)...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// unknownDiskSpace names the brokers that get copies although their free space is unknown.
func unknownDiskSpace(p *placedPlan) []Finding {
	unknown := p.brokersWhere(func(b *PlacedBroker, row *plans.Broker) bool { return row.BytesIn > 0 && b.Free < 0 })
	if len(unknown) == 0 {
		return nil
	}
	return []Finding{aboutPlan("disk_unchecked", "Unknown free disk space on "+phrase.Brokers(unknown),
		"ballast has no data about the log dirs, so it cannot check whether the copies fit.")}
}

// fixedLogDirs warns if a plan would choose log dirs, but the cluster does not allow that. The message
// describes how Kafka chooses instead, as seen on Kafka 4.3.
func fixedLogDirs(p *placedPlan) []Finding {
	balancesDisks := p.plan.Scope.Has(plans.BalanceAddress) && p.config.Balance.Uses(config.ByDisk)
	if !p.live.FixedLogDirs || (p.plan.Summary.ReplicasAdded == 0 && !balancesDisks) {
		return nil
	}
	return []Finding{aboutPlan("log_dirs_fixed", "This cluster does not let ballast choose log dirs",
		"It does not support AlterReplicaLogDirs. Kafka puts each copy into the log dir with the fewest replicas. "+
			"Apply cancels a copy that does not fit there.")}
}

// sharedFileSystems names the brokers whose copies fit only if log dirs with identical figures are separate disks.
// Two log dirs on one file system each report all of its space, as seen on Kafka 4.3.
func sharedFileSystems(p *placedPlan) (found []Finding) {
	for i, row := range p.plan.Brokers {
		growth := p.Brokers[i].LogDirs.PeakGrowth
		for first := range growth {
			dirs := p.live.Broker(row.ID).LogDirs
			var paths []string
			var arriving int64
			for j := first; j < len(dirs); j++ {
				if d := dirs[j]; d.Usable.Known && d.Usable == dirs[first].Usable && d.Total == dirs[first].Total {
					paths = append(paths, d.Path)
					arriving += growth[j]
				}
			}
			if free := dirs[first].Usable.Bytes; len(paths) > 1 && arriving > free {
				summary := fmt.Sprintf("Log dirs of broker %d may share a file system", row.ID)
				detail := fmt.Sprintf("%s each report %s free, and together they get %s. "+
					"That fits only if they are separate disks. Check this before you apply.",
					phrase.List("%q", paths), phrase.Bytes(free), phrase.Bytes(arriving))
				found = append(found, aboutPlan("log_dirs_may_share", summary, detail))
				break
			}
		}
	}
	return found
}

// filledLogDirs names the log dirs that are nearly full after the plan's copies.
func filledLogDirs(p *placedPlan) (found []Finding) {
	for _, row := range p.plan.Brokers {
		for _, d := range row.LogDirs {
			written := p.Disks.LogDir(row.ID, d.Path).WrittenIn(p.plan.Estimate.Duration())
			free := d.TotalBytes - d.UsedAfter - written
			after := state.LogDir{Total: state.KnownSize(d.TotalBytes), Usable: state.KnownSize(free)}
			if d.UsedAfter > d.UsedBefore && after.NearlyFull() {
				summary := fmt.Sprintf("Log dir %q of broker %d will be nearly full", d.Path, row.ID)
				detail := fmt.Sprintf("It will have %s of %s free. Free some space, or allow other brokers.",
					phrase.Bytes(after.Usable.Bytes), phrase.Bytes(d.TotalBytes))
				found = append(found, aboutPlan("log_dir_nearly_full", summary, detail))
			}
		}
	}
	return found
}
