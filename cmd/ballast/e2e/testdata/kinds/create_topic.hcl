topic "audit" {
  partitions         = 1
  replication_factor = 3
}
