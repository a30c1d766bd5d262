topic "orders" {
  replicas {
    pin = { "0" = [2, 1] }
  }
}
