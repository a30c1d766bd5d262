package benchmarks

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ballast/planner/plans"
	"ballast/state"
)

// Measured has the resources that one run of `ballast plan` used, and the quality of its plan.
type Measured struct {
	Scenario Scenario
	Used
	// Reference is what the reference of the scenario used.
	Reference Used
	// Copies is the number of replicas that the plan copies, and Bound is the proven minimum.
	Copies, Bound int
	// ShortReplicas and ShortLeaders say how far the worst new broker ends below its
	// share, in percent.
	ShortReplicas, ShortLeaders float64
	// Busiest is the ratio between the most bytes that one broker receives and the mean.
	Busiest float64
	// Failover is the most partitions that one broker leads after a failure.
	Failover int
	// Uneven is the largest distance of a broker from its share, in percent. It is 0 without a balance block.
	Uneven float64
	// SecondPlanChanges is the number of topics that a second plan would still change.
	SecondPlanChanges int
}

// Measure writes a scenario into dir and measures `ballast plan` on it, right after its reference. Then it applies
// the plan to the snapshot, and plans a second time.
func Measure(binary, dir string, s Scenario) (Measured, error) {
	m := Measured{Scenario: s}
	snapshot, err := s.reference().Cluster.Snapshot()
	if err != nil {
		return m, err
	}
	if m.Reference, _, err = s.reference().plan(binary, dir, snapshot); err != nil {
		return m, err
	}
	if snapshot, err = s.Cluster.Snapshot(); err != nil {
		return m, err
	}
	var plan *plans.Plan
	if m.Used, plan, err = s.plan(binary, dir, snapshot); err != nil {
		return m, err
	}
	m.read(plan)
	if s.Cluster.Tight {
		return m, nil // The function applyTo does not update the free space.
	}
	applyTo(snapshot, plan)
	_, plan, err = s.plan(binary, dir, snapshot)
	if err == nil {
		m.SecondPlanChanges = len(plan.Changes)
	}
	return m, err
}

// plan writes the files into dir, and runs the binary on them.
func (s Scenario) plan(binary, dir string, snapshot *state.Snapshot) (Used, *plans.Plan, error) {
	if err := s.Write(dir, snapshot); err != nil {
		return Used{}, nil, err
	}
	path := filepath.Join(dir, "plan.json")
	used, err := run(10*time.Minute, dir, binary, "plan", "-snapshot", SnapshotFile, "-out", path, ".")
	if err != nil {
		return used, nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	file, err := os.Open(path)
	if err != nil {
		return used, nil, err
	}
	defer file.Close()
	plan, err := plans.Decode(file, path)
	return used, plan, err
}

// read takes the figures from the plan document.
func (m *Measured) read(p *plans.Plan) {
	m.Copies = p.Optimality.ReplicaCopies.Planned
	m.Bound = p.Optimality.ReplicaCopies.LowerBound
	if p.Balance != nil {
		for _, measure := range p.Balance.Measures {
			m.Uneven = max(m.Uneven, measure.AfterPercent)
		}
	}
	if p.Failover != nil {
		m.Failover = p.Failover.MostLeadersAfter
	}
	var received, most, receivers int64
	for _, b := range p.Brokers {
		rack := int(b.ID)/1000 - 1
		position := int(b.ID) % 1000
		isNew := m.Scenario.Cluster.isNew(rack, position)
		if isNew {
			replicas, leaders := m.Scenario.Cluster.share(rack)
			m.ShortReplicas = max(m.ShortReplicas, 100-100*float64(b.After.Replicas)/replicas)
			m.ShortLeaders = max(m.ShortLeaders, 100-100*float64(b.After.Leaders)/leaders)
		}
		staysInDrain := m.Scenario.Cluster.New == 0 && position >= m.Scenario.Drain
		if isNew || staysInDrain {
			received += b.BytesIn
			most = max(most, b.BytesIn)
			receivers++
		}
	}
	if received > 0 {
		m.Busiest = float64(most) * float64(receivers) / float64(received)
	}
}

// applyTo applies the replica assignments of a plan to a snapshot.
func applyTo(s *state.Snapshot, p *plans.Plan) {
	for _, change := range p.Changes {
		topic := s.Topic(change.Topic)
		for _, a := range change.Assignments {
			part := &topic.Partitions[a.Partition]
			part.Replicas = a.After
			part.ISR = slices.Clone(a.After)
			part.Leader = a.LeaderAfter
		}
	}
}

// BrokenPromises describes the results that are worse than promised. It returns "" if there are none.
func (m Measured) BrokenPromises() string {
	var over []string
	if m.Ratio() > m.Scenario.Ratio {
		over = append(over, fmt.Sprintf("%.1f times the CPU time of its reference, promised are %g",
			m.Ratio(), m.Scenario.Ratio))
	}
	if most := m.Scenario.MiB; most > 0 && m.MiB > most {
		over = append(over, fmt.Sprintf("%d MiB, promised are %d", m.MiB, most))
	}
	// Balancing each topic by itself promises nothing about the balance of the whole cluster.
	hasBlock := m.Scenario.Balance != "topic"
	if hasBlock && max(m.ShortReplicas, m.ShortLeaders) > 10 {
		over = append(over,
			fmt.Sprintf("a new broker lacks %.1f %% of its replicas or %.1f %% of its leaders, promised are 10",
				m.ShortReplicas, m.ShortLeaders))
	}
	if m.Scenario.Balance == "load" && m.Uneven > 10 {
		over = append(over, fmt.Sprintf("a broker ends %.1f %% from its share, promised are 10", m.Uneven))
	}
	if most := 1.15; m.Scenario.Drain > 0 && !m.Scenario.Cluster.Tight && m.Busiest > most {
		over = append(over, fmt.Sprintf("a broker receives %.2f times the mean, promised are %g", m.Busiest, most))
	}
	if m.SecondPlanChanges > 0 {
		over = append(over, fmt.Sprintf("a second plan changes %d topics", m.SecondPlanChanges))
	}
	return strings.Join(over, "; ")
}

// Ratio returns the CPU time as a multiple of that of the reference.
func (m Measured) Ratio() float64 { return m.CPU.Seconds() / m.Reference.CPU.Seconds() }

// Seconds returns the smaller of wall time and CPU time, so that waiting for a busy processor does not count.
func (u Used) Seconds() float64 { return min(u.Wall, u.CPU).Seconds() }

// Table returns the runs as a Markdown table.
func Table(runs []Measured) string {
	var b strings.Builder
	b.WriteString("| cluster, balance, laid out by | ratio (at most) | MiB (at most) | copies (needed) | " +
		"new brokers lack replicas, leaders | busiest receiver | after a failure |\n")
	b.WriteString("|---|---|---|---|---|---|---|\n")
	for _, m := range runs {
		fmt.Fprintf(&b, "| %s | %.1f (%g) | %d (%d) | %d (%d) | %.1f %%, %.1f %% | %.2f | %d |\n",
			m.Scenario.Name, m.Ratio(), m.Scenario.Ratio, m.MiB, m.Scenario.MiB,
			m.Copies, m.Bound, m.ShortReplicas, m.ShortLeaders, m.Busiest, m.Failover)
	}
	return b.String()
}
