package sizing

// countPartitions sets r.Partitions and the fields that explain it. The number is the highest of what
// producers need, what consumers need, the number of members and the existing partitions. It is then rounded
// up so that leaders can be spread evenly.
//
// The rule for producers and consumers is from Confluent's "How to choose the number of topics/partitions in a
// Kafka cluster".
func (r *Report) countPartitions(in *Input) {
	needAt := func(code string, rate int64) Need {
		return Need{Code: code, Rate: rate, Partitions: int(ceilDiv(r.Demand, rate))}
	}
	r.Needs = []Need{needAt("producers", in.ProducerRate)}
	if in.Groups > 0 {
		r.Needs = append(r.Needs, needAt("consumers", in.ConsumerRate))
	}
	if in.Consumers > 0 { // A member without a partition would be idle.
		r.Needs = append(r.Needs, Need{Code: "members", Partitions: in.Consumers})
	}
	if in.Existing > 0 { // Kafka cannot remove partitions.
		r.Needs = append(r.Needs, Need{Code: "existing", Partitions: in.Existing})
	}
	for _, n := range r.Needs {
		r.Needed = max(r.Needed, n.Partitions)
	}
	r.Multiple, r.MultipleOf = multiple(in, r)
	r.Partitions = int(ceilDiv(int64(r.Needed), int64(r.Multiple))) * r.Multiple
}

// multiple chooses the step for rounding up the number of partitions, and says what the step is based on.
//
// The goal is that every broker leads exactly its share. With 6 equal brokers, the step is 6, so a need for 20
// partitions gives 24. With different weights, the step comes from weightUnits. If the topic needs less than one
// step and in.Spread is set, the step is the number of racks instead, so that at least the racks have equal numbers
// of leaders. A step given in in.Multiple overrides all of these.
func multiple(in *Input, r *Report) (int, MultipleOf) {
	units := weightUnits(in.Brokers)
	hasEqualWeights := units == r.Brokers // Only equal weights give every broker exactly one unit.
	switch {
	case in.Multiple > 0:
		return in.Multiple, OfGiven
	case hasEqualWeights && r.Needed >= r.Brokers:
		return r.Brokers, OfBrokers
	case !hasEqualWeights && r.Needed >= units:
		return units, OfWeights
	case r.Racks > 1 && in.Spread:
		return r.Racks, OfRacks
	}
	return 1, OfNothing
}

// weightUnits returns the fewest partitions that the brokers can lead in exact proportion to their weights. For the
// weights 2, 2 and 4, that is 1+1+2 = 4. If all brokers have the same weight, it is the number of brokers.
func weightUnits(brokers []Broker) int {
	sum := int64(0)
	divisor := int64(0)
	for _, b := range brokers {
		sum += weight(b)
		divisor = gcd(weight(b), divisor)
	}
	return int(sum / divisor)
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// ceilDiv returns a/b rounded up, for a >= 0 and b > 0.
func ceilDiv(a, b int64) int64 {
	if a%b == 0 {
		return a / b
	}
	return a/b + 1
}

// consumersNeeded returns how many members a group needs so that no member gets more traffic than
// it can read. The argument demand is the topic's throughput, and the argument rate is what one
// member reads. Both are in bytes per second.
func consumersNeeded(partitions int, demand, rate int64) int {
	partitionsPerMember := int64(float64(rate) * float64(partitions) / float64(demand))
	partitionsPerMember = max(partitionsPerMember, 1) // Members cannot share a partition.
	partitionsPerMember = min(partitionsPerMember, int64(partitions))
	return int(ceilDiv(int64(partitions), partitionsPerMember))
}
