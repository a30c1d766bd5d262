package state

// The quotas that limit a client's traffic, in bytes per second per broker.
const (
	ProducerRate = "producer_byte_rate"
	ConsumerRate = "consumer_byte_rate"
)

// BindingQuota finds the quota that limits some clients for one key, such as ProducerRate. The argument clients names
// them as a quota block would, such as "User:app". The results are the entity whose quota applies, such as "User:*",
// and its value for the key. The value is nil if no quota applies, or if the quotas are unknown.
//
// Kafka picks the first matching quota separately for each key (KIP-55).
func (s *Snapshot) BindingQuota(clients Entity, key string) (quota Entity, value *string) {
	for _, q := range ParseQuotaEntity(clients.Name).matching() {
		quota = Entity{Block: Quotas.Block, Name: q.String()}
		if values, _ := s.ValuesOf(quota); values[key] != "" {
			return quota, new(values[key])
		}
	}
	return Entity{}, nil
}

// matching returns the entities whose quotas can apply to q, in the order in which Kafka tries them. A nil name stands
// for Kafka's <default>, which differs from a missing key:
//
//	{QuotaPrincipal: user, QuotaClientID: nil}  is /users/<user>/clients/<default>
//	{QuotaPrincipal: user}                      is /users/<user>
//
// If q has no client id, only the <default> client id can match it. The same holds for the user. So for "User:app", the
// first two entries are both /users/app/clients/<default>. Such duplicates are harmless, because the first match wins.
func (q QuotaEntity) matching() []QuotaEntity {
	if ip, hasIP := q[QuotaIP]; hasIP {
		return []QuotaEntity{{QuotaIP: ip}, {QuotaIP: nil}}
	}
	user, client := q[QuotaPrincipal], q[QuotaClientID] // A part that q lacks becomes nil, which is <default>.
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
