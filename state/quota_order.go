package state

// The quotas that limit a client's traffic, in bytes per second and broker.
const (
	ProducerRate = "producer_byte_rate"
	ConsumerRate = "consumer_byte_rate"
)

// BindingQuota returns the quota whose value of a key limits the clients of an entity. The value is nil if none
// does, or if the quotas are unknown. Kafka takes the first quota that matches, for each key by itself (KIP-55). If
// the entity names no user or no client id, the answer is for one that no quota names.
func (s *Snapshot) BindingQuota(clients Entity, key string) (quota Entity, value *string) {
	for _, q := range ParseQuotaEntity(clients.Name).matching() {
		quota = Entity{Block: Quotas.Block, Name: q.String()}
		if values, _ := s.ValuesOf(quota); values[key] != "" {
			return quota, new(values[key])
		}
	}
	return Entity{}, nil
}

// matching returns the entities that match all clients of q, in the order in which Kafka tries them. An entity can
// appear twice.
func (q QuotaEntity) matching() []QuotaEntity {
	if ip, hasIP := q[QuotaIP]; hasIP {
		return []QuotaEntity{{QuotaIP: ip}, {QuotaIP: nil}}
	}
	user, client := q[QuotaPrincipal], q[QuotaClientID]
	return []QuotaEntity{
		{QuotaPrincipal: user, QuotaClientID: client}, {QuotaPrincipal: user, QuotaClientID: nil}, {QuotaPrincipal: user},
		{QuotaPrincipal: nil, QuotaClientID: client}, {QuotaPrincipal: nil, QuotaClientID: nil}, {QuotaPrincipal: nil},
		{QuotaClientID: client}, {QuotaClientID: nil},
	}
}
