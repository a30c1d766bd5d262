# Each job gets these secrets from the environment that has its cluster's name.
cluster "staging" {
  cluster_id = "ID-OF-STAGING" # import writes it
  bootstrap  = ["kafka-staging-1:9093", "kafka-staging-2:9093"]
  tls {}
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = env("KAFKA_USER")
    password  = env("KAFKA_PASSWORD")
  }
}

cluster "prod" {
  cluster_id = "ID-OF-PROD" # import writes it
  bootstrap  = ["kafka-prod-1:9093", "kafka-prod-2:9093"]
  tls {}
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = env("KAFKA_USER")
    password  = env("KAFKA_PASSWORD")
  }
}

# Every runner sees the same lock and the same pending changes.
journal {
  backend = "kafka"
}

apply {
  throttle = "50MB/s"
}
