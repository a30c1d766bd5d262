broker "4" {
  drain = false
}
