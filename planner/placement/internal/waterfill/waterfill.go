package waterfill

import "math"

// Vessel is a broker. Its level is its load divided by its share.
type Vessel struct{ Share, Load float64 }

// Basin is the load of partitions with the same rules, and the racks that can carry it.
type Basin struct {
	Total float64
	Racks []Rack
}

// Rack is the part of a basin in one rack.
type Rack struct {
	Least, Most float64 // of the load that the rack gets
	PerBroker   float64 // the most for one broker: a replica of each partition

	vessels []*Vessel
	poured  []float64 // by vessel: what the basin has added to its load
}

// Add adds a broker that can carry the load. Its share must be positive.
func (r *Rack) Add(v *Vessel) {
	r.vessels = append(r.vessels, v)
	r.poured = append(r.poured, 0)
}

// Empty reports whether the rack has no broker.
func (r Rack) Empty() bool { return len(r.vessels) == 0 }

// Fill adds the load of the basins to their vessels. It refills one basin after the other,
// until the loads settle (coordinate descent).
func Fill(basins []Basin) {
	const maxSweeps = 20
	const settled = 0.001 // of a share
	for range maxSweeps {
		change := 0.0
		for _, b := range basins {
			change += b.refill()
		}
		if change < settled {
			return
		}
	}
}

// refill distributes the basin's load again, to the brokers with the least load for their share.
// It returns the largest change, as a fraction of a share.
func (b *Basin) refill() (change float64) {
	level := findLevel(b.Total, func(level float64) (sum float64) {
		for i := range b.Racks {
			sum += b.Racks[i].boundedIntake(level)
		}
		return sum
	})
	for i := range b.Racks {
		rack := &b.Racks[i]
		rackLevel := findLevel(rack.boundedIntake(level), rack.intake)
		for j, v := range rack.vessels {
			added := rack.brokerIntake(j, rackLevel) - rack.poured[j]
			rack.poured[j] += added
			v.Load += added
			change = max(change, math.Abs(added)/v.Share)
		}
	}
	return change
}

// brokerIntake returns how much of the basin fills a broker up to level times its share.
func (r *Rack) brokerIntake(i int, level float64) float64 {
	others := r.vessels[i].Load - r.poured[i]
	return min(max(0, level*r.vessels[i].Share-others), r.PerBroker)
}

// intake is the sum of brokerIntake over the rack.
func (r *Rack) intake(level float64) (sum float64) {
	for i := range r.vessels {
		sum += r.brokerIntake(i, level)
	}
	return sum
}

// boundedIntake is intake within the rack's bounds.
func (r *Rack) boundedIntake(level float64) float64 {
	return min(max(r.intake(level), r.Least), r.Most)
}

// findLevel returns the level at which a rising function reaches amount, by bisection.
func findLevel(amount float64, intake func(level float64) float64) float64 {
	const steps = 40
	low, high := 0.0, float64(1<<16)
	for range steps {
		middle := (low + high) / 2
		if intake(middle) < amount {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}
