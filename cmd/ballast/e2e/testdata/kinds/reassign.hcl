topic "orders" {
  replication_factor = 3
}
