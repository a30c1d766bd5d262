team "orders" {
  topics = ["orders.*"]
}

team "payments" {
  topics = ["payments.*"]
}

team "search" {
  topics = ["search.*"]
}

defaults {
  partitions          = 3
  replication_factor  = 3
  min_insync_replicas = 2

  on "staging" { partitions = 1 }
}

defaults "dlq" {
  topics     = ["*.dlq"]
  partitions = 1
  config     = { "retention.ms" = "14d" }
}

policy "partitions" {
  condition     = topic.partitions <= 120
  error_message = "Ask the platform team for more than 120 partitions."
}

policy "anonymous" {
  condition = length([
    for e in plan.edits : e
    if e.after == "present" && !startswith(e.item, "DENY") &&
    contains(["principal.User:ANONYMOUS", "principal.User:*"], e.address)
  ]) == 0
  error_message = "Clients must log in. Grant the access to the application's own principal."
}
