quota "User:old" {
  producer_byte_rate = "5MB/s"
}
