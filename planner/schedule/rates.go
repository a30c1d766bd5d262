package schedule

// Unthrottled is how many bytes per second a broker is assumed to copy without a throttle. That is
// about what common disks and a link of 10 Gbit/s can spare while producers write.
const Unthrottled = 200_000_000

// throttleEfficiency is the fraction of a throttle's rate that copies achieve on real Kafka.
const throttleEfficiency = 0.9

// traffic has the bytes that each broker receives and sends for a set of moves. Partitions of
// unknown size do not count.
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

// minSeconds returns how long the busiest broker needs under a throttle. No order of the moves can
// finish sooner.
func (t traffic) minSeconds(throttle int64) float64 {
	var busiest int64
	for b := range t.received {
		busiest = max(busiest, t.received[b], t.sent[b])
	}
	return float64(busiest) / deliveredRate(throttle)
}

// lowerThrottle returns the stricter of two throttles. 0 means no throttle.
func lowerThrottle(a, b int64) int64 {
	if a > 0 && b > 0 {
		return min(a, b)
	}
	return max(a, b)
}

// deliveredRate returns the bytes per second that Kafka copies under a throttle. A throttle of 0 means none.
func deliveredRate(throttle int64) float64 {
	if throttle <= 0 {
		return Unthrottled
	}
	return float64(throttle) * throttleEfficiency
}

// catchUpRate returns the bytes per second by which a copy gains on its leader while producers
// write at writeRate.
//   - A throttled copy keeps the given rate, because `ballast apply` raises the throttle by writeRate. This is an
//     approximation: Kafka delivers only most of that raise. See NeededThrottle.
//   - An unthrottled copy loses writeRate. It keeps at least a tenth of the given rate, so that the estimate is finite.
func catchUpRate(rate float64, writeRate int64, throttled bool) float64 {
	if throttled {
		return rate
	}
	return max(rate-float64(writeRate), rate/10)
}

// CopySeconds returns how long one copy takes if nothing else is copied. The throttle and writeRate are in
// bytes per second, and a throttle of 0 means no throttle.
func CopySeconds(bytes, throttle, writeRate int64) float64 {
	return float64(bytes) / catchUpRate(deliveredRate(throttle), writeRate, throttle > 0)
}

// NeededThrottle returns a throttle under which a copy is sure to catch up with producers
// that write at writeRate. Both are in bytes per second. Apply raises the throttle by writeRate,
// but Kafka delivers only throttleEfficiency of that sum. So a copy just keeps up if
//
//	(throttle + writeRate) * throttleEfficiency = writeRate
//
// NeededThrottle solves this for the throttle, and doubles the result for safety.
func NeededThrottle(writeRate int64) int64 {
	const margin = 2
	return int64(margin * float64(writeRate) * (1 - throttleEfficiency) / throttleEfficiency)
}
