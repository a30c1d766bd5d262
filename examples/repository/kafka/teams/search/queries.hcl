topic "search.queries" {
  config = { "retention.ms" = "1d" }
}
