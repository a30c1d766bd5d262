package state

import "time"

// LagTimeout is how long ballast waits for brokers to show a write that the controller has accepted. Brokers usually
// take well under a second. Busy ones have taken 45 seconds (Kafka 4.3, after 6,000 partitions were created).
const LagTimeout = 2 * time.Minute
