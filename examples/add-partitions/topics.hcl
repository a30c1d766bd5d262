cluster "prod" {
  bootstrap = ["localhost:9092"]
}

# The existing partitions are mostly on brokers 1, 3 and 5. Kafka ignores this when it
# adds partitions. ballast places most new replicas on the other brokers.
topic "clicks" {
  partitions          = 12
  replication_factor  = 3
  min_insync_replicas = 2
}

# The plan warns that keys will map to different partitions, unless a topic has keyed = false.
topic "invoices" {
  partitions          = 6
  replication_factor  = 3
  min_insync_replicas = 2
  keyed               = true
}
