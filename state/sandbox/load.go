package sandbox

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/internal/lists"
	"ballast/state"
)

// load creates a cluster from a snapshot. Unknown sizes become 0, and a topic with unknown configs
// gets no overrides.
func load(o Options) (*cluster, error) {
	s := o.Snapshot
	c := &cluster{
		Options:        o,
		id:             cmp.Or(s.ClusterID, defaultClusterID),
		byID:           map[int32]*broker{},
		topics:         map[string]*topic{},
		topicIDs:       map[[16]byte]*topic{},
		defaults:       map[string]string{},
		static:         staticAccessConfigs(o.Snapshot.Access),
		now:            o.Clock.Now(),
		nextAutomation: o.Clock.Now(),
		ratesStale:     true,
		controller:     -1,
		metadataOffset: firstMetadataOffset,
	}
	c.metadataVersion = s.MetadataVersion
	for i := range s.Brokers {
		if err := c.loadBroker(&s.Brokers[i]); err != nil {
			return nil, err
		}
	}
	// Replica lists can still name brokers that are no longer registered.
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			if c.byID[int32(id)] != nil {
				continue
			}
			if err := c.loadBroker(&state.Broker{ID: id, Unregistered: true}); err != nil {
				return nil, err
			}
		}
	}
	slices.SortFunc(c.brokers, func(a, b *broker) int { return cmp.Compare(a.id, b.id) })
	c.pickController()
	if c.controller < 0 {
		return nil, fmt.Errorf("sandbox: no broker of the snapshot is alive")
	}
	c.acls = state.SortedACLs(s.ACLs())
	// loadBroker and loadInherited derive cluster-wide defaults. loadValues must run after them, because it replaces
	// derived defaults with those that the snapshot lists itself.
	c.loadInherited(s)
	c.loadValues(s)
	c.loadOtherKeys(s)
	for i := range s.Topics {
		if err := c.loadTopic(&s.Topics[i]); err != nil {
			return nil, err
		}
	}
	for _, tp := range o.Stalled {
		p := c.partition(tp.Topic, tp.Partition)
		if p == nil {
			return nil, fmt.Errorf("sandbox: no partition %s to stall", tp)
		}
		p.stalled = true
	}
	for _, b := range c.brokers {
		for _, d := range b.dirs {
			d.initialUsed = d.used
		}
	}
	return c, nil
}

func (c *cluster) loadBroker(from *state.Broker) error {
	b := &broker{
		id:      int32(from.ID),
		rack:    from.Rack,
		link:    float64(cmp.Or(c.Link, tenGigabits)),
		running: from.Alive,
		fenced:  !from.Alive,
		dynamic: map[string]string{},
		static:  map[string]string{},
	}
	b.wasUnregistered = from.Unregistered
	if b.id < 0 || c.byID[b.id] != nil {
		return fmt.Errorf("sandbox: broker id %d is negative or listed twice", b.id)
	}
	b.loadDirs(from)
	b.static["node.id"] = itoa(b.id)
	b.static["log.dirs"] = b.dirs[0].path
	if b.rack != "" {
		b.static["broker.rack"] = b.rack
	}
	if v := from.TopicDefault(state.RetentionMs); v.Source == state.SourceStatic {
		// The snapshot may have the retention in minutes or hours. TopicDefault gives it in milliseconds.
		b.static["log.retention.ms"] = v.Value
	}
	if v, ok := from.Config[state.TieredStorageConfig]; ok {
		b.static[state.TieredStorageConfig] = v.Value
	}
	if from.StaticMinISR > 0 {
		b.static[state.MinISRConfig] = fmt.Sprint(from.StaticMinISR)
	}
	for key, threads := range from.ThreadPools {
		b.static[key] = fmt.Sprint(threads.Static)
	}
	for _, configs := range []map[string]state.ConfigValue{from.Fallbacks, from.Config} {
		for key, v := range configs {
			switch v.Source {
			case state.SourceBroker:
				b.dynamic[key] = v.Value
			case state.SourceCluster:
				c.defaults[key] = v.Value
			case state.SourceStatic:
				b.static[key] = v.Value
			case state.SourceTopic, state.SourceDefault: // These are not set on the broker.
			}
		}
	}
	c.brokers = append(c.brokers, b)
	c.byID[b.id] = b
	return nil
}

// unknownDiskSize is the total or free size of a log directory for which the snapshot has no number.
const unknownDiskSize = -1

// loadDirs gives a broker its log directories from the snapshot. If there are none, it adds one of unknown size.
// It also lists the cordoned directories in the broker's config, unless the snapshot has that config.
func (b *broker) loadDirs(from *state.Broker) {
	b.chosenDirs = map[state.TopicPartition]*logDir{}
	var cordoned []string
	for _, d := range from.LogDirs {
		b.dirs = append(b.dirs, &logDir{
			broker:      b,
			path:        d.Path,
			total:       sizeOr(d.Total, unknownDiskSize),
			initialFree: sizeOr(d.Usable, unknownDiskSize),
			offline:     d.Offline,
		})
		if d.Cordoned {
			cordoned = append(cordoned, d.Path)
		}
	}
	if len(b.dirs) == 0 {
		path := fmt.Sprintf("/var/lib/kafka/broker-%d", b.id)
		b.dirs = []*logDir{{broker: b, path: path, total: unknownDiskSize, initialFree: unknownDiskSize}}
	}
	if len(cordoned) > 0 && from.Config[state.CordonConfig].Value == "" {
		b.dynamic[state.CordonConfig] = strings.Join(cordoned, ",")
	}
}

func sizeOr(s state.Size, unknown int64) int64 {
	if s.Known {
		return s.Bytes
	}
	return unknown
}

// loadInherited sets the brokers' defaults to the values that the snapshot's topics inherit. If the
// snapshot shows no min.insync.replicas, it sets a cluster-wide default of 1, as a new cluster of
// Kafka 4.3 has.
func (c *cluster) loadInherited(s *state.Snapshot) {
	// Inherited also looks at the brokers. So it can find a static min ISR even if every topic overrides that config.
	minISR, isInheritedMinISRKnown := state.NewInheritance(s).Inherited(state.MinISRConfig)
	if minISR.Source == state.SourceStatic {
		c.static[state.MinISRConfig] = minISR.Value
	}
	for _, k := range state.TopicConfigs {
		// A topic can show a value that only some brokers have. Those brokers have loaded it.
		isOfSomeBrokers := func(v state.ConfigValue) bool {
			return slices.ContainsFunc(s.Brokers, func(b state.Broker) bool { return b.TopicDefault(k.Name) == v })
		}
		isDisputed := s.Disagreement(k.Name) != nil
		for i := range s.Topics {
			v, isShown := s.Topics[i].Config[k.Name]
			if mayBeOfSome := isDisputed || v.Source == state.SourceBroker; isShown && !(mayBeOfSome && isOfSomeBrokers(v)) {
				c.loadBrokerDefault(k.Name, v)
			}
		}
	}
	_, hasClusterDefault := c.defaults[state.MinISRConfig]
	snapshotShowsMinISR := hasClusterDefault || isInheritedMinISRKnown || anyTopicShows(s, state.MinISRConfig)
	if !snapshotShowsMinISR {
		c.defaults[state.MinISRConfig] = "1"
	}
}

// loadBrokerDefault takes one config of a topic. If the topic inherits the value, it sets the matching broker config
// for all brokers. For example, an inherited retention.ms becomes log.retention.ms. If topics inherit different values
// for the same broker config, the last call wins.
func (c *cluster) loadBrokerDefault(key string, v state.ConfigValue) {
	k := topicConfigs[key]
	if k == nil || k.Broker == "" {
		return
	}
	// Another release of Kafka can have another default, which the sandbox shows as a static config.
	hasOtherDefault := v.Source == state.SourceDefault && v.Value != k.Default
	switch {
	case v.Source == state.SourceCluster || v.Source == state.SourceBroker:
		c.defaults[k.Broker] = v.Value
	case v.Source == state.SourceStatic || hasOtherDefault:
		c.static[k.Broker] = v.Value
	}
}

// anyTopicShows reports whether a topic of the snapshot has a value for a config, inherited or not.
func anyTopicShows(s *state.Snapshot, key string) bool {
	for i := range s.Topics {
		if _, isShown := s.Topics[i].Config[key]; isShown {
			return true
		}
	}
	return false
}

func (c *cluster) loadTopic(from *state.Topic) error {
	if c.topics[from.Name] != nil {
		return fmt.Errorf("sandbox: topic %q is listed twice", from.Name)
	}
	t := c.addTopic(from.Name)
	// A valid id from the snapshot replaces the generated one.
	if id, err := base64.RawURLEncoding.DecodeString(from.ID); err == nil && len(id) == len(t.id) {
		delete(c.topicIDs, t.id)
		t.id = [16]byte(id)
		c.topicIDs[t.id] = t
	}
	t.internal = t.internal || from.Internal
	for key, v := range from.Config {
		if v.Source == state.SourceTopic {
			t.overrides[key] = v.Value
		}
	}
	maps.DeleteFunc(t.overrides, func(key, _ string) bool { return c.drops(key) })
	c.addFixedOverride(t)
	t.readThrottles()
	t.partitions = make([]*partition, 0, len(from.Partitions))
	for i := range from.Partitions {
		if err := c.loadPartition(t, from, &from.Partitions[i]); err != nil {
			return err
		}
	}
	if len(t.partitions) == 0 {
		return fmt.Errorf("sandbox: topic %q has no partition", from.Name)
	}
	return nil
}

// loadPartition appends a partition to topic t, with its offsets, logs, traffic and followers.
func (c *cluster) loadPartition(t *topic, fromTopic *state.Topic, from *state.Partition) error {
	if int(from.ID) != len(t.partitions) {
		return fmt.Errorf("sandbox: partitions of topic %q are not 0, 1, 2, …: found %d in place of %d",
			t.name, from.ID, len(t.partitions))
	}
	p := &partition{
		topic:     t,
		id:        from.ID,
		replicas:  state.Int32s(from.Replicas),
		isr:       state.Int32s(from.ISR),
		elr:       state.Int32s(from.ELR),
		leader:    int32(from.Leader),
		adding:    state.Int32s(from.Adding),
		removing:  state.Int32s(from.Removing),
		size:      sizeOr(from.Size, 0),
		skippable: from.Skipped,
	}
	hasDuplicates := len(lists.Set(p.replicas)) < len(p.replicas)
	if len(p.replicas) == 0 || hasDuplicates {
		return fmt.Errorf("sandbox: %s-%d: its replicas %v are not distinct brokers", t.name, p.id, p.replicas)
	}
	p.isr = intersect(p.isr, p.replicas)
	t.partitions = append(t.partitions, p)
	p.loadLogStart(from, fromTopic)
	p.loadLogEnd(from)
	for _, id := range from.Replicas {
		c.loadLog(p, from, id)
	}
	for _, id := range intersect(state.Int32s(from.Short), p.replicas) {
		c.trimReplica(p, id)
	}
	if from.WriteRate.BytesPerSecond > 0 {
		// The partition keeps a steady size: retention deletes as much as producers write.
		p.startTurnover(from, c.now)
		c.steady = append(c.steady, p)
	}
	if p.inFlight() {
		c.moved = append(c.moved, p)
	}
	c.loadFollowers(p, from.Copied)
	// Now do what Kafka's controller would do next: replace a leader that cannot lead, and end a reassignment whose
	// replicas are already in sync.
	c.ensureLeader(p)
	c.completeMove(p)
	p.epoch = 0 // Every partition starts at leader epoch 0, even if loading has changed its leader or replicas.
	return nil
}

// loadLogStart sets a partition's first offset on disk, and the number of earlier records that are in tiered storage.
func (p *partition) loadLogStart(from *state.Partition, fromTopic *state.Topic) {
	switch {
	case from.Offsets != nil:
		firstOnDisk, firstReadable := from.Offsets.Earliest, fromTopic.StartOf(from)
		p.log.start = firstOnDisk
		p.log.remote = firstOnDisk - firstReadable
	case p.skippable > 0:
		// The snapshot has no offsets, but says that a new replica skips bytes that are in tiered storage.
		// Kafka skips them only if the log on the leader's disk starts after offset 0. Any later start will do.
		p.log.start = 1
	}
}

// loadLogEnd sets a partition's end offset, once its start is set. It generates an end offset if the snapshot has none,
// or too few records for the size. For example, 3 records cannot hold 1 GB, as Kafka usually limits each to 1 MiB.
func (p *partition) loadLogEnd(from *state.Partition) {
	const maxRecordSize = 1 << 20
	if from.Offsets != nil {
		records := from.Offsets.Latest - from.Offsets.Earliest
		minRecords := p.size/maxRecordSize + 1
		if records >= minRecords {
			p.log.end = from.Offsets.Latest
			p.log.recordSize = p.size / records
			return
		}
	}
	p.log.end = p.log.start
	if p.size > 0 {
		p.log.fill(p.size) // This advances the end offset.
	}
}

// loadFollowers creates the followers of a partition, and removes offline replicas from its ISR. In the sandbox, only
// a replica that is out of sync is a follower.
//
// Each follower starts with the bytes that the snapshot shows as copied. If the snapshot shows nothing, a replica that
// is being added starts empty, and any other has all bytes.
func (c *cluster) loadFollowers(p *partition, copied map[state.BrokerID]int64) {
	c.updateFollowers(p, float64(p.size)) // This creates each follower with all bytes.
	for _, f := range p.followers {
		// The follower existed before the snapshot, so it appears and copies without the usual delays.
		f.visibleAt = time.Time{}
		f.startAt = time.Time{}
		if bytes, shown := copied[state.BrokerID(f.broker)]; shown {
			f.bytes = float64(min(bytes, p.size))
		} else if slices.Contains(p.adding, f.broker) {
			f.bytes = 0
		}
	}
	p.skipTiered()
	for _, id := range p.isr { // leaveISR gives p a new list, so it does not disturb this loop.
		if !c.usable(p, id) {
			c.leaveISR(p, id)
		}
	}
}

// loadLog puts a replica into the log directory that the snapshot names. If the snapshot names
// none, an offline replica goes into a failed directory, and any other goes where Kafka would put
// it.
func (c *cluster) loadLog(p *partition, from *state.Partition, id state.BrokerID) {
	b := c.byID[int32(id)]
	d := b.dirAt(from.LogDirs.On(id))
	if d == nil {
		failed := slices.IndexFunc(b.dirs, func(d *logDir) bool { return d.offline })
		if failed >= 0 && slices.Contains(from.Offline, id) {
			d = b.dirs[failed]
		} else {
			d = b.nextDir()
		}
	}
	d.add(p)
	d.used += float64(p.size - from.LeftToCopy(id))
	// Resume a move between log dirs. Kafka calls the copy in the target dir a future replica.
	if to := b.dirAt(from.Future[id].Path); to != nil && to != d && !to.offline {
		f := &future{p: p, to: to, bytes: float64(min(from.Future[id].Bytes, p.size))}
		to.used += f.bytes
		b.futures = append(b.futures, f)
	}
}

// loadOtherKeys collects the topic configs that the snapshot has but state.TopicConfigs lacks. They
// come from another release of Kafka, or from a vendor's brokers.
func (c *cluster) loadOtherKeys(s *state.Snapshot) {
	c.otherKeys = map[string]string{}
	inheritance := state.NewInheritance(s)
	add := func(key string) {
		if topicConfigs[key] == nil {
			inherited, _ := inheritance.Inherited(key)
			c.otherKeys[key] = inherited.Value
		}
	}
	for _, key := range s.TopicConfigKeys {
		add(key)
	}
	for i := range s.Topics {
		for key := range s.Topics[i].Config {
			add(key)
		}
	}
}
