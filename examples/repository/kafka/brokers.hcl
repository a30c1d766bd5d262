# The nightly job copies at most this much.
balance {
  max_copy = cluster.name == "prod" ? "500GB" : "50GB"
}

# Applications create these topics.
unmanaged {
  expected = ["*-changelog", "*-repartition"]
}

# The nightly job fills a new broker, with or without a block. To empty a broker, add drain = true.
broker "1" { clusters = ["prod"] }
broker "2" { clusters = ["prod"] }
broker "3" { clusters = ["prod"] }
broker "4" { clusters = ["prod"] }
broker "5" { clusters = ["prod"] }
broker "6" { clusters = ["prod"] }

broker "1" { clusters = ["staging"] }
broker "2" { clusters = ["staging"] }
broker "3" { clusters = ["staging"] }
