package benchmarks

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"ballast/state"
)

// Scenario describes a cluster, its configuration, and the limits on time and memory for planning it.
type Scenario struct {
	Name    string
	Cluster Cluster
	// Balance is "topic" to balance each topic, "counts" to balance the numbers of replicas and leaders,
	// "load" for the default balance block, or "" for no balancing.
	Balance string
	// Drain is the number of drained brokers in each rack.
	Drain int
	// Ratio is the limit on the CPU time of the whole process, as a multiple of that of its reference.
	Ratio float64
	// MiB is the limit on its peak memory.
	MiB int
}

// Promised returns the scenarios that docs/explanations/performance.md promises a time for.
func Promised() (all []Scenario) {
	large := Cluster{Racks: []int{100, 100, 100}, New: 10, Topics: 2000, Partitions: 100, RF: 3}
	add := func(name, balance string, ratio float64, mib int, change func(*Cluster)) {
		for _, striped := range []bool{false, true} {
			c := large
			c.Striped = striped
			layout := "ZooKeeper"
			if striped {
				layout = "KRaft"
			}
			if change != nil {
				change(&c)
			}
			title := fmt.Sprintf("%s, %s, %s", name, balance, layout)
			all = append(all, Scenario{Name: title, Cluster: c, Balance: balance, Ratio: ratio, MiB: mib})
		}
	}
	for _, balance := range []string{"topic", "counts"} {
		add("30 of 300 brokers new", balance, 7, 640, nil)
		add("a million replicas", balance, 8, 1024, func(c *Cluster) { c.Topics = 3334 })
		add("two replicas in three racks", balance, 6, 512, func(c *Cluster) { c.RF = 2 })
		add("racks of 120, 90, 60 and 30", balance, 12, 640, func(c *Cluster) { c.Racks = []int{120, 90, 60, 30} })
	}
	add("30 of 300 brokers new", "load", 9, 1024, func(c *Cluster) { c.Traffic = true })
	add("tight disks", "topic", 3, 1024, func(c *Cluster) { c.Tight = true })
	drained := large
	drained.New = 0
	drained.Striped = true
	tight := drained
	tight.Tight = true
	return append(all,
		Scenario{Name: "30 of 300 brokers drained", Cluster: drained, Drain: 10, Ratio: 4, MiB: 512},
		Scenario{Name: "a drain onto tight disks", Cluster: tight, Drain: 10, Ratio: 3, MiB: 640})
}

// reference returns the scenario whose CPU time is the unit of Ratio. For tight disks, that is the same change
// with plenty of space. Otherwise it is a plan without changes for the same cluster.
func (s Scenario) reference() Scenario {
	if s.Cluster.Tight {
		s.Cluster.Tight = false
		return s
	}
	return Scenario{Name: s.Name, Cluster: s.Cluster}
}

// HCL returns the configuration.
func (s Scenario) HCL() string {
	var b strings.Builder
	fmt.Fprintf(&b, `defaults {
  replication_factor  = %d
  min_insync_replicas = %d
`, s.Cluster.RF, max(s.Cluster.RF-1, 1))
	if s.Balance == "topic" {
		fmt.Fprintf(&b, `  replicas {
    balance = %q
  }
  leaders {
    balance = %q
  }
`, s.Balance, s.Balance)
	}
	b.WriteString("}\n")
	switch s.Balance {
	case "counts":
		b.WriteString("balance { by = [\"replicas\", \"leaders\"] }\n")
	case "load":
		b.WriteString("balance {}\n")
	}
	for rack := range s.Cluster.Racks {
		for i := range s.Drain {
			fmt.Fprintf(&b, `
broker "%d" {
  drain = true
}
`, BrokerID(rack, i))
		}
	}
	for i := range s.Cluster.Topics {
		fmt.Fprintf(&b, `
topic %q {
  partitions = %d
}
`, TopicName(i), s.Cluster.Partitions)
	}
	return b.String()
}

// These are the names of the files that Write creates.
const (
	SnapshotFile = "snapshot.json"
	ConfigFile   = "cluster.hcl"
)

// Write puts a snapshot and the configuration into a directory.
func (s Scenario) Write(dir string, snapshot *state.Snapshot) error {
	encode := func(w io.Writer) error { return state.Encode(w, snapshot) }
	if err := state.ReplaceFile(filepath.Join(dir, SnapshotFile), 0o644, encode); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, ConfigFile), []byte(s.HCL()), 0o644)
}
