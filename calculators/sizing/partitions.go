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

// multiple returns the number of which the partition count must be a multiple, and says what that number is based on.
//
// The goal is that every broker leads exactly its share. With 6 equal brokers, the number is 6, so a need for 20
// partitions gives 24. With different weights, the number comes from weightUnits. A topic that needs fewer partitions
// than that number gets equal numbers of leaders only per rack, or is not rounded at all.
func multiple(in *Input, r *Report) (int, MultipleOf) {
	units := weightUnits(in.Brokers)
	brokerCount, rackCount := r.Brokers, r.Racks
	hasEqualWeights := units == brokerCount // Only equal weights give every broker exactly one unit.
	canGiveExactShares := r.Needed >= units
	switch {
	case in.Multiple > 0:
		return in.Multiple, OfGiven
	case canGiveExactShares && hasEqualWeights:
		return brokerCount, OfBrokers
	case canGiveExactShares:
		return units, OfWeights
	case rackCount > 1 && in.Spread:
		return rackCount, OfRacks
	}
	return 1, OfNothing
}

// weightUnits returns the fewest partitions that the brokers can lead in exact proportion to their weights. For the
// weights 2, 2 and 4, that is 1+1+2 = 4. If all brokers have the same weight, it is the number of brokers.
// The list must not be empty.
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
//
// For example, 12 partitions with a demand of 60 MB/s carry 5 MB/s each. A member that reads 22 MB/s can take 4 of
// them, so the group needs 3 members. If one partition is already too much for a member, the result is partitions.
func consumersNeeded(partitions int, demand, rate int64) int {
	partitionsPerMember := int64(float64(rate) * float64(partitions) / float64(demand))
	partitionsPerMember = max(partitionsPerMember, 1) // Members cannot share a partition.
	partitionsPerMember = min(partitionsPerMember, int64(partitions))
	return int(ceilDiv(int64(partitions), partitionsPerMember))
}
