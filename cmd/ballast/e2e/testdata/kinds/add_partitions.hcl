topic "orders" {
  partitions = 2
}
