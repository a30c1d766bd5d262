absent_topic "orders" {
  max_bytes = "10MB"
}
