package schedule

import "slices"

// Unthrottled is how many bytes per second a broker is assumed to copy without a throttle. That is
// about what common disks and a link of 10 Gbit/s can spare while producers write.
const Unthrottled = 200_000_000

// throttleEfficiency is the part of a throttle's rate that a run achieves on real Kafka.
const throttleEfficiency = 0.9

// traffic is the bytes that each broker receives and sends for some moves. Partitions of unknown
// size do not count.
type traffic struct{ received, sent []int64 }

func trafficOf(moves []*Move, brokers int) traffic {
	t := traffic{received: make([]int64, brokers), sent: make([]int64, brokers)}
	for _, m := range moves {
		for _, b := range m.To {
			t.received[b] += m.size()
			if m.Source != None {
				t.sent[m.Source] += m.size()
			}
		}
	}
	return t
}

// minSeconds returns how long the busiest broker needs under a throttle. No order is faster.
func (t traffic) minSeconds(throttle int64) float64 {
	busiest := slices.Max(slices.Concat(t.received, t.sent, []int64{0}))
	return float64(busiest) / deliveredRate(throttle)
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

// catchUpRate returns the bytes per second by which a copy catches up while producers write to its
// partition. Apply adds their rate to its throttle, so they slow only copies without a throttle.
// A copy that may never catch up counts as ten times as slow.
func catchUpRate(rate float64, writeRate int64, throttled bool) float64 {
	if throttled {
		return rate
	}
	return max(rate-float64(writeRate), rate/10)
}

// CopySeconds returns how long one copy takes alone. Rates are bytes per second, and a throttle
// of 0 means unthrottled.
func CopySeconds(bytes, throttle, writeRate int64) float64 {
	return float64(bytes) / catchUpRate(deliveredRate(throttle), writeRate, throttle > 0)
}

// NeededThrottle returns the lowest throttle under which a copy surely catches up with producers.
// Both are in bytes per second. Apply adds the producers' rate to the throttle, but Kafka can deliver
// less than that sum. The throttle itself has to make up for the difference.
func NeededThrottle(writeRate int64) int64 {
	const margin = 2
	return int64(margin * float64(writeRate) * (1 - throttleEfficiency) / throttleEfficiency)
}
