broker "1" {
  leaders = false
}
