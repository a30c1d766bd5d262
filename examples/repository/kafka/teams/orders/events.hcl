topic "orders.events" {
  partitions = 6
  keyed      = true
}
