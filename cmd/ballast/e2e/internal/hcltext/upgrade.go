package hcltext

// These declarations work differently before and after an upgrade to Kafka 4.
const (
	DrainOf3         = "broker \"3\" { drain = true }\n"
	DefaultMinISROf2 = `broker_defaults { config = { "min.insync.replicas" = 2 } }`
	RemovedDefault   = `broker_defaults { config = { "log.message.downconversion.enable" = false } }`
	ReaderInRange    = `principal "User:audit" {
  allow {
    resources  = ["topic:orders"]
    operations = ["Describe"]
    hosts      = ["192.0.2.0/24"]
  }
}
`
)

// BrokersHave2 is what ballast says if that upgrade has replaced the min ISR of the brokers' files.
const BrokersHave2 = "min.insync.replicas is 1, but the brokers are configured with 2"
