package findings

import (
	"fmt"
	"math"
	"slices"
	"sort"

	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file names the disks that are nearly full, or that will fill up. growth.go forecasts the partitions on
// them.

// disk stands for all working log dirs of a broker together. Sizes are in bytes.
type disk struct {
	broker         state.BrokerID
	capacity, free float64
	replicas       []growth
	// growth is how much all replicas together grow within forecastSeconds.
	growth float64
}

// missingBytes returns how much more space the forecast needs than is free. It is negative if there is space to
// spare.
func (d *disk) missingBytes() float64 { return d.growth - max(0, d.free) }

// secondsLeft returns the time until the disk is full, to the minute. Call it only if missingBytes is
// positive.
func (d *disk) secondsLeft() int {
	const step = 60
	return step * sort.Search(forecastSeconds/step, func(i int) bool {
		grown := 0.0
		for _, g := range d.replicas {
			grown += g.after(float64(i * step))
		}
		return grown >= d.free
	})
}

// disks returns the disks of known size, with the space that is free in the diagnosed state.
func (c *cluster) disks() map[state.BrokerID]*disk {
	all := map[state.BrokerID]*disk{}
	measured := c.live.Loads()
	now := c.snapshot.Loads()
	for i := range c.live.Brokers {
		b := &c.live.Brokers[i]
		used, capacity := b.DiskUse(measured[b.ID], c.config.DeclaredBroker(b.ID).Disk)
		if b.Alive && capacity > 0 {
			used += now[b.ID].Bytes - measured[b.ID].Bytes
			all[b.ID] = &disk{broker: b.ID, capacity: float64(capacity), free: float64(capacity - used)}
		}
	}
	return all
}

// fillingDisks names the brokers whose disks fill up before their topics reach their limits.
func fillingDisks(c *cluster) []Finding {
	topics := forecast(c)
	if len(topics) == 0 {
		return nil
	}
	disks := c.disks()
	for _, t := range topics {
		for i, g := range t.partitions {
			for _, id := range t.topic.Partitions[i].Target() {
				if d := disks[id]; d != nil && g.bytes != 0 {
					d.replicas = append(d.replicas, g)
					d.growth += g.bytes
				}
			}
		}
	}
	var filling []*disk
	for _, b := range c.snapshot.Brokers {
		if d := disks[b.ID]; d != nil && d.missingBytes() > 0 {
			filling = append(filling, d)
		}
	}
	if len(filling) == 0 {
		return nil
	}
	return []Finding{describeFilling(c, filling, topics)}
}

// describeFilling returns one finding for all disks that fill up. Its detail is about the disk that is full first.
func describeFilling(c *cluster, filling []*disk, topics []topicGrowth) Finding {
	var first *disk
	var lacking float64
	soonest := math.MaxInt
	for _, d := range filling {
		lacking += d.missingBytes()
		if seconds := d.secondsLeft(); seconds < soonest {
			first, soonest = d, seconds
		}
	}
	when := " in " + timeWords(soonest)
	if slices.ContainsFunc(first.replicas, func(g growth) bool { return g.bytes > 0 && g.rate == 0 }) {
		when = ""
	}
	who := fmt.Sprintf("broker %d", first.broker)
	if len(filling) > 1 {
		who = phrase.Count(len(filling), "broker")
	}
	basis := "This assumes the measured rates."
	if period := c.live.TrafficPeriod; period >= state.Day {
		basis = "This assumes the mean rates of the last day, as far as the logs show it."
	} else if period > 0 {
		basis = fmt.Sprintf("This assumes the rates of only %s.", period)
	}
	if slices.ContainsFunc(first.replicas, func(g growth) bool { return g.isGuess }) {
		basis = "This is a guess from sizes and their limits, without rates."
	}
	if slices.ContainsFunc(first.replicas, func(g growth) bool { return g.isUncertain }) {
		basis = "This is uncertain: the measured rate can be a burst, or an application can purge the log."
	}
	cause, bytes := mainCause(topics, first.broker)
	f := Finding{
		Code:    "disk_will_fill",
		Summary: fmt.Sprintf("The disks of %s fill up%s, and lack %s", who, when, sizeWords(lacking)),
		Detail: fmt.Sprintf("Broker %d has %s, and needs %s within a year. Topic %q adds %s of that. %s "+
			"Lower the retention, or add disk space.",
			first.broker, sizeWords(first.capacity), sizeWords(first.capacity+first.missingBytes()), cause.topic.Name, sizeWords(bytes), basis),
		figure: figure{value: wholeBytes(lacking), words: sizeWords(lacking), none: "nothing"},
	}
	if cause.isChanged {
		f.Address = plans.TopicAddress(cause.topic.Name)
		f.Source = c.source(cause.topic.Name, "config."+state.RetentionMs)
		if c.live.Topic(cause.topic.Name) == nil {
			f.Source = c.source(cause.topic.Name, "config."+state.RetentionBytes)
			f.Detail += " retention.bytes limits each partition, not the topic."
		}
	}
	return f
}

// mainCause returns the topic that grows most on a broker, and by how many bytes. If some growing topics are
// changed by the plan, it chooses among those.
func mainCause(topics []topicGrowth, broker state.BrokerID) (cause topicGrowth, most float64) {
	cause.topic = topics[0].topic
	for _, t := range topics {
		bytes := 0.0
		for i, g := range t.partitions {
			if slices.Contains(t.topic.Partitions[i].Target(), broker) {
				bytes += g.bytes
			}
		}
		outranks := t.isChanged && !cause.isChanged
		if bytes > 0 && (outranks || (t.isChanged == cause.isChanged && bytes > most)) {
			cause, most = t, bytes
		}
	}
	return cause, most
}

// wholeBytes converts a forecast to an integer. It caps the value, since a forecast can be too large for an int64.
func wholeBytes(bytes float64) int64 { return int64(min(bytes, 1<<62)) }

func sizeWords(bytes float64) string { return phrase.Bytes(wholeBytes(bytes)) }

// timeWords rounds a duration to its largest unit.
func timeWords(seconds int) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch {
	case seconds >= 2*day:
		return phrase.Count((seconds+day/2)/day, "day")
	case seconds >= 2*hour:
		return phrase.Count((seconds+hour/2)/hour, "hour")
	}
	return phrase.Count(seconds/minute, "minute")
}

// nearlyFullLogDirs names the log dirs that were nearly full when they were measured.
func nearlyFullLogDirs(c *cluster) []Finding {
	var full []string
	for _, b := range c.live.Brokers {
		for _, d := range b.LogDirs {
			if !d.Offline && d.NearlyFull() {
				full = append(full, fmt.Sprintf("%q of broker %d (%s free)", d.Path, b.ID, phrase.Bytes(d.Usable.Bytes)))
			}
		}
	}
	if len(full) == 0 {
		return nil
	}
	return []Finding{{
		Code:    "log_dir_nearly_full",
		Summary: phrase.Count(len(full), "nearly full log dir"),
		Detail: phrase.List("%s", full) + ". A full log dir goes offline. " +
			"Free some space, or even out the disks with a balance block.",
	}}
}
