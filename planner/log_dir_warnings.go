package planner

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// checkLogDirs reports blocks that do not match the cluster, and what the plan
// cannot do inside of brokers.
func checkLogDirs(c *clusterModel, layouts []*layout, p *plans.Plan, r *diagnostics) {
	for i := range c.brokers {
		if b := &c.brokers[i]; b.Alive {
			checkLogDirBlocks(b, r)
		}
	}
	var uneven []state.BrokerID
	for _, l := range layouts {
		l.failUnplaced(r)
		l.warnNotEmptied(c, r)
		l.warnSharedVolume(r)
		l.warnNearlyFull(r)
		if balancesLogDirs(c, l, p) && !l.IsEven(c.config.Balance.Tolerance) {
			uneven = append(uneven, l.owner.ID)
		}
	}
	if len(uneven) > 0 {
		r.warn("log_dirs_uneven", "", c.config.Balance.Source, "Log dirs stay uneven on broker "+phrase.List("%d", uneven),
			"No other move helps within max_copy. Large partitions, undeclared topics and data that is not Kafka's can also prevent it.")
	}
	wouldChoose := p.Summary.ReplicasAdded > 0 || c.config.Balance.Uses(config.ByDisk)
	if c.snapshot.FixedLogDirs && wouldChoose {
		r.warn("log_dirs_fixed", "", diag.Source{},
			"This cluster does not let ballast choose log dirs",
			"It does not support AlterReplicaLogDirs. Kafka puts each copy into the log dir with the fewest replicas. "+
				"Apply cancels a copy that does not fit there.")
	}
}

func checkLogDirBlocks(b *brokerModel, r *diagnostics) {
	var paths []string
	for _, d := range b.LogDirs {
		paths = append(paths, d.Path)
	}
	for _, block := range b.logDirBlocks {
		switch dir := b.LogDir(block.Path); {
		case !block.Empties():
		case b.LogDirs == nil:
			r.failAbout(plans.BrokerAddress(b.ID), "log_dirs_unknown", block.Source,
				fmt.Sprintf("The log dirs of broker %d are unknown", b.ID),
				"ballast cannot see which replicas must move. It needs an answer from the broker, and Describe on the cluster.")
		case dir == nil:
			r.warnAbout(plans.BrokerAddress(b.ID), "log_dir_not_found", block.Source,
				fmt.Sprintf("Broker %d has no log dir %q", b.ID, block.Path),
				fmt.Sprintf("It has %s. The path must match exactly. If the disk is gone for good, remove its block.",
					phrase.List("%q", paths)))
		case block.Dead && !dir.Offline:
			r.failAbout(plans.BrokerAddress(b.ID), "log_dir_alive", block.Source,
				fmt.Sprintf("Log dir %q of broker %d works, but is declared dead", block.Path, b.ID),
				"Remove dead = true. To move its replicas away, declare drain = true.")
		}
	}
}

// failUnplaced reports copies that fit into no log dir, unless the plan already lacks space.
func (l *layout) failUnplaced(r *diagnostics) {
	reported := slices.ContainsFunc(r.list, func(d diag.Diagnostic) bool { return d.Code == "disk_full" })
	if len(l.unplaced) == 0 || reported {
		return
	}
	smallest := l.unplaced[len(l.unplaced)-1].Size
	r.fail("disk_full", "", diag.Source{},
		fmt.Sprintf("Broker %d has too little disk space for this plan", l.owner.ID),
		fmt.Sprintf("A replica must fit into one log dir, and none has %s left (disk_headroom = %g). Blocked: %s. "+
			"Free some space, or allow other brokers.",
			phrase.Bytes(state.DiskNeeded(smallest, l.Headroom)), l.Headroom, phrase.List("%s", l.unplaced)))
}

func (l *layout) warnNotEmptied(c *clusterModel, r *diagnostics) {
	if !l.owner.drainsLogDir() {
		return
	}
	summary := fmt.Sprintf("A draining log dir of broker %d will not be empty", l.owner.ID)
	hasReplicas := slices.ContainsFunc(c.snapshot.Topics, func(t state.Topic) bool { return t.HasReplicasOn(l.owner.ID) })
	switch {
	case len(l.stays) > 0:
		r.warnAbout(plans.BrokerAddress(l.owner.ID), "drain_incomplete", l.owner.source,
			summary,
			fmt.Sprintf("These replicas stay: %s. Their topics are excluded, or no other log dir can take them. "+
				"To move them to other brokers, declare the topics, or set unmanaged { replicas = \"drain\" }.",
				phrase.List("%s", l.stays)))
	case len(l.stored) == 0 && hasReplicas:
		r.warnAbout(plans.BrokerAddress(l.owner.ID), "drain_incomplete", l.owner.source,
			summary,
			"The snapshot does not have the log dir of each replica. Take a new one: ballast snapshot -out FILE")
	}
}

// warnSharedVolume warns if copies fit only if log dirs with identical figures are separate
// disks. Two log dirs on one file system each report all of its space.
func (l *layout) warnSharedVolume(r *diagnostics) {
	for i, first := range l.owner.LogDirs {
		var paths []string
		var arriving int64
		for j := i; j < len(l.Dirs); j++ {
			if d := l.owner.LogDirs[j]; d.Usable.Known && d.Usable == first.Usable && d.Total == first.Total {
				paths = append(paths, d.Path)
				arriving += l.Dirs[j].Peak() - l.usedBefore(j)
			}
		}
		if len(paths) > 1 && arriving > first.Usable.Bytes {
			r.warn("log_dirs_may_share", "", diag.Source{},
				fmt.Sprintf("Log dirs of broker %d may share a file system", l.owner.ID),
				fmt.Sprintf("%s each report %s free, and together they get %s. That fits only if they are separate disks. "+
					"Check this before you apply.",
					phrase.List("%q", paths), phrase.Bytes(first.Usable.Bytes), phrase.Bytes(arriving)))
			return
		}
	}
}

// warnNearlyFull warns of log dirs that the plan's copies leave nearly full.
func (l *layout) warnNearlyFull(r *diagnostics) {
	for i, d := range l.Dirs {
		after := state.LogDir{Total: state.KnownSize(d.Total), Usable: state.KnownSize(d.Total - d.Used)}
		if d.Used > l.usedBefore(i) && after.NearlyFull() {
			r.warn("log_dir_nearly_full", "", diag.Source{},
				fmt.Sprintf("Log dir %q of broker %d will be nearly full", d.Path, l.owner.ID),
				fmt.Sprintf("It will have %s of %s free. Free some space, or allow other brokers.",
					phrase.Bytes(after.Usable.Bytes), phrase.Bytes(d.Total)))
		}
	}
}
