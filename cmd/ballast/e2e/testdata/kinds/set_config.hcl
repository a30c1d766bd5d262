topic "orders" {
  config          = { "retention.ms" = "1d" }
  allow_data_loss = true
}
