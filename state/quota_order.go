package state

// The quotas that limit a client's traffic, in bytes per second per broker.
const (
	ProducerRate = "producer_byte_rate"
	ConsumerRate = "consumer_byte_rate"
)

// BindingQuota returns the quota that limits the given clients for one key, and that quota's value. The value is nil if
// no quota applies, or if the quotas are unknown. Kafka picks the first matching quota separately for each key
// (KIP-55). If clients omits the user or the client id, BindingQuota assumes a name that no quota mentions.
func (s *Snapshot) BindingQuota(clients Entity, key string) (quota Entity, value *string) {
	for _, q := range ParseQuotaEntity(clients.Name).matching() {
		quota = Entity{Block: Quotas.Block, Name: q.String()}
		if values, _ := s.ValuesOf(quota); values[key] != "" {
			return quota, new(values[key])
		}
	}
	return Entity{}, nil
}

// matching returns the entities that match all clients of q, in the order in which Kafka tries them. A nil name stands
// for Kafka's default entity. A user or client id that q omits is also nil, so an entity can appear twice.
func (q QuotaEntity) matching() []QuotaEntity {
	if ip, hasIP := q[QuotaIP]; hasIP {
		return []QuotaEntity{{QuotaIP: ip}, {QuotaIP: nil}}
	}
	user, client := q[QuotaPrincipal], q[QuotaClientID]
	return []QuotaEntity{
		{QuotaPrincipal: user, QuotaClientID: client},
		{QuotaPrincipal: user, QuotaClientID: nil},
		{QuotaPrincipal: user},
		{QuotaPrincipal: nil, QuotaClientID: client},
		{QuotaPrincipal: nil, QuotaClientID: nil},
		{QuotaPrincipal: nil},
		{QuotaClientID: client},
		{QuotaClientID: nil},
	}
}
