topic "payments.events" {
  config = { "retention.ms" = "7d" }
}
