topic "orders" {
  partitions          = 6
  replication_factor  = 3
  min_insync_replicas = 2
}
