package schedule

import "math"

// Unthrottled is how many bytes per second a broker is assumed to copy if nothing
// throttles it: about what producers leave of 10 Gbit/s and common disks.
const Unthrottled = 200_000_000

// throttleEfficiency is the part of a throttle's rate that Kafka lets through.
const throttleEfficiency = 0.8

// idleAllowance raises a broker's share above what it needs on average, since it cannot be
// busy all the time.
const idleAllowance = 1.25

// minRate is the lowest throttle for a broker that copies, in bytes per
// second: a replica fetches 1 MB at a time, and below that it copies in bursts.
const minRate = 1_000_000

// Shares returns by broker the fraction of the throttle that it needs for receiving, so that all
// brokers finish together. A broker that receives half as many bytes as the busiest one needs
// about half the rate. Shares have a floor of about 1/perBroker, so that perBroker receivers together can
// use the whole rate of their sender.
func Shares(moves []*Move, brokers, perBroker int) []float64 {
	received, busiest := traffic(moves, brokers)
	shares := make([]float64, brokers)
	for b := range shares {
		share := idleAllowance / float64(max(perBroker, 1))
		if busiest > 0 {
			share = max(share, idleAllowance*received[b]/busiest)
		}
		shares[b] = min(1, share)
	}
	return shares
}

// traffic returns the bytes that each broker receives, and the most that any broker receives or
// sends. A partition of unknown size counts as the mean of the known ones.
func traffic(moves []*Move, brokers int) (received []float64, busiest float64) {
	received = make([]float64, brokers)
	sent := make([]float64, brokers)
	mean := meanCopySize(moves)
	for _, m := range moves {
		size := float64(m.Bytes)
		if m.Bytes < 0 {
			size = mean
		}
		for _, b := range m.To {
			received[b] += size
			if m.Source != None {
				sent[m.Source] += size
			}
		}
	}
	for b := range brokers {
		busiest = max(busiest, received[b], sent[b])
	}
	return received, busiest
}

// meanCopySize returns the mean bytes of the partitions that are copied, or 0 if no size is known.
func meanCopySize(moves []*Move) float64 {
	var sum, known float64
	for _, m := range moves {
		if m.Bytes >= 0 && len(m.To) > 0 {
			sum += float64(m.Bytes)
			known++
		}
	}
	return sum / max(known, 1)
}

// RateOf returns a broker's follower.replication.throttled.rate (KIP-73) for its share of a
// limit. Both rates are bytes per second.
func RateOf(share float64, limit int64) int64 {
	rate := int64(math.Ceil(share * float64(limit)))
	return min(max(rate, minRate), limit)
}

// lowerThrottle returns the stricter of two throttles. 0 means no throttle.
func lowerThrottle(a, b int64) int64 {
	if a > 0 && b > 0 {
		return min(a, b)
	}
	return max(a, b)
}

// deliveredRate returns the bytes per second that Kafka copies under a throttle. 0 means no throttle.
func deliveredRate(throttle int64) float64 {
	if throttle <= 0 {
		return Unthrottled
	}
	return float64(throttle) * throttleEfficiency
}

// catchUpRate returns how fast a copy catches up at a rate while producers write to its partition, in
// bytes per second. Apply adds their rate to a throttle, but Kafka delivers only a part of that,
// too. A copy that would never end counts as ten times as slow.
func catchUpRate(rate float64, writeRate int64, throttled bool) float64 {
	lost := float64(writeRate)
	if throttled {
		lost *= 1 - throttleEfficiency
	}
	return max(rate-lost, rate/10)
}

// CopySeconds returns how long one copy takes alone. Rates are bytes per second, and a throttle
// of 0 means unthrottled.
func CopySeconds(bytes, throttle, writeRate int64) float64 {
	return float64(bytes) / catchUpRate(deliveredRate(throttle), writeRate, throttle > 0)
}

// minSeconds returns how long the busiest broker needs under a throttle. No order is faster.
func minSeconds(moves []*Move, brokers int, throttle int64) float64 {
	_, busiest := traffic(moves, brokers)
	return busiest / deliveredRate(throttle)
}
