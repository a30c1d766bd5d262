principal "User:new" {
  reads = ["orders"]
}
