package state

import "time"

// LagTimeout is how long ballast waits for the brokers' metadata to show a change that the controller has accepted,
// such as a new topic. Brokers usually take well under a second. Busy ones have taken 45 seconds (Kafka 4.3, after
// 6,000 partitions were created).
const LagTimeout = 2 * time.Minute
