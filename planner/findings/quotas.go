package findings

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file compares the effective quotas of clients before and after a plan, and checks them against the traffic.
// It also finds quotas whose principal is misspelt.
// c.live is the cluster before the plan, and c.snapshot is the cluster after it.

// binding is the quota in effect for some clients and one key, such as producer_byte_rate.
type binding struct {
	// clients selects the clients, such as those of one user.
	clients state.Entity
	// quota is the entity whose value applies to these clients. It can be a default.
	quota state.Entity
	key   string
	// value is nil if the clients have no limit.
	value *string
}

func bindingOf(s *state.Snapshot, clients state.Entity, key string) binding {
	quota, value := s.BindingQuota(clients, key)
	return binding{clients: clients, quota: quota, key: key, value: value}
}

// limit returns the value as a number, or +Inf.
func (b binding) limit() float64 {
	if b.value == nil {
		return math.Inf(1)
	}
	n, _ := strconv.ParseFloat(*b.value, 64)
	return n
}

// isInherited reports whether the limit comes from a quota other than the clients' own, such as a default.
func (b binding) isInherited() bool { return b.value != nil && b.quota != b.clients }

func (b binding) String() string {
	words := plans.ValueWords(b.clients, b.key, b.value)
	switch {
	case b.value == nil:
		return "no limit"
	case b.isInherited():
		return words + " (from " + b.quota.Words() + ")"
	default:
		return words
	}
}

// clientTraffic is what a principal seems to write, or to read.
type clientTraffic struct {
	// byBroker is in bytes per second.
	byBroker map[state.BrokerID]int64
	topics   []string
}

// peak returns the bytes per second on the busiest broker, since a quota holds per broker.
func (t clientTraffic) peak() (most int64) {
	for _, rate := range t.byBroker {
		most = max(most, rate)
	}
	return most
}

// quotaUse is a principal and the key of a quota.
type quotaUse struct{ principal, key string }

// allClients is the principal of a quotaUse that stands for all clients together.
const allClients = ""

// trafficByPrincipal divides the traffic of each topic evenly among the principals whose ACLs name it. Kafka does not
// report traffic by principal.
func trafficByPrincipal(c *cluster) map[quotaUse]clientTraffic {
	all := map[quotaUse]clientTraffic{}
	add := func(t *state.Topic, key string, topicRate state.Rate, principals []string) {
		if topicRate.BytesPerSecond == 0 {
			return
		}
		for _, principal := range principals {
			addTrafficShare(all, quotaUse{principal, key}, t, len(principals))
		}
		addTrafficShare(all, quotaUse{allClients, key}, t, 1)
	}
	for i := range c.live.Topics {
		if t := &c.live.Topics[i]; t.HasRates() && !t.Internal {
			u := c.usage().Of(t)
			add(t, state.ProducerRate, u.Writes, u.Writers)
			add(t, state.ConsumerRate, u.Reads, u.Readers)
		}
	}
	return all
}

// addTrafficShare adds one share of a topic's traffic to all[use]: a third of the traffic if shares is 3. It adds the
// reads if use.key is consumer_byte_rate, and the writes otherwise.
func addTrafficShare(all map[quotaUse]clientTraffic, use quotaUse, topic *state.Topic, shares int) {
	traffic := all[use]
	if traffic.byBroker == nil {
		traffic.byBroker = map[state.BrokerID]int64{}
	}
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		rate := p.WriteRate
		if use.key == state.ConsumerRate {
			rate = p.ReadRate
		}
		traffic.byBroker[p.Leader] += rate.BytesPerSecond / int64(shares)
	}
	traffic.topics = append(traffic.topics, topic.Name)
	all[use] = traffic
}

// quotaInEffect describes the limit before and after the edit of a quota, and the traffic if that is known.
// It returns "" if that would only repeat the edit.
func quotaInEffect(c *cluster, e state.Entity, v *plans.ValueEdit) string {
	before, after := bindingOf(c.live, e, v.Name), bindingOf(c.snapshot, e, v.Name)
	words := before.String() + " -> " + after.String()
	if peak := c.clientTraffic()[quotaUse{e.Principal(), v.Name}].peak(); peak > 0 && e.Principal() != "" {
		return fmt.Sprintf("%s; by its ACLs, the principal uses up to %s/s per broker", words, phrase.Bytes(peak))
	}
	if peak := c.clientTraffic()[quotaUse{allClients, v.Name}].peak(); peak > 0 {
		return fmt.Sprintf("%s; all clients together use up to %s/s per broker", words, phrase.Bytes(peak))
	}
	removesValue := v.After == nil // The edit alone does not show which limit applies afterwards.
	if before.isInherited() || after.isInherited() || removesValue {
		return words
	}
	return ""
}

// quotaChanges returns the changes of quotas whose effect can be judged. It skips a change if the live quotas are
// unknown. It also skips the quotas of an absent_principal block, since that principal has no clients to limit.
func quotaChanges(c *cluster, p *plans.Plan) []plans.ValueChange {
	return lists.Filter(p.Values, func(change plans.ValueChange) bool {
		isOfAbsentPrincipal := change.Cause != "" // Only an absent_principal block sets Cause.
		return change.Kind() == state.Quotas && !isOfAbsentPrincipal && c.live.Values[change.Block].IsKnown()
	})
}

// throttlingQuotas warns if removing a quota lets a lower quota apply, or if a limit falls below the traffic.
func throttlingQuotas(c *cluster, p *plans.Plan) (found []Finding) {
	for _, change := range quotaChanges(c, p) {
		for _, v := range change.Values {
			before, after := bindingOf(c.live, change.Entity, v.Name), bindingOf(c.snapshot, change.Entity, v.Name)
			throttled := throttledBy(c, change.Entity, v.Name)
			traffic := sentenceIf(len(throttled) > 0, "Per broker, guessed from ACLs: %s.", phrase.List("%s", throttled))
			switch {
			case v.After == nil && after.limit() < before.limit():
				const advice = "Kafka takes the next quota that matches. To lift the limit, declare a high value instead."
				found = append(found, c.aboutValue("quota_throttles", change.Entity, v.Name,
					fmt.Sprintf("Without %s, the limit of %s falls from %s to %s", v.Name, change.Entity.Words(), before, after),
					joinSentences(traffic, advice)))
			case v.After != nil && len(throttled) > 0:
				found = append(found, c.aboutValue("quota_throttles", change.Entity, v.Name,
					fmt.Sprintf("%s of %s is %s, which is below the traffic", v.Name, change.Entity.Words(), after),
					joinSentences(traffic, "Kafka will delay these clients. Raise the limit, or lower their traffic first.")))
			}
		}
	}
	return found
}

// throttledBy describes the principals that a changed quota throttles: their limit falls, and ends below their traffic.
func throttledBy(c *cluster, changed state.Entity, key string) (principals []string) {
	for use, traffic := range c.clientTraffic() {
		name, isUser := strings.CutPrefix(use.principal, "User:")
		if use.key != key || !isUser || use.principal == state.AnyUser {
			continue
		}
		clients := state.Entity{Block: changed.Block, Name: state.QuotaEntity{state.QuotaPrincipal: &name}.String()}
		before, after := bindingOf(c.live, clients, key), bindingOf(c.snapshot, clients, key)
		isCausedByEdit := after.quota == changed || before.quota == changed
		lowersLimit := isCausedByEdit && after.limit() < before.limit()
		if lowersLimit && after.limit() < float64(traffic.peak()) {
			principals = append(principals, fmt.Sprintf("%q uses up to %s/s (%s)", use.principal, phrase.Bytes(traffic.peak()),
				phrase.Fold(traffic.topics, 3, strconv.Quote)))
		}
	}
	slices.Sort(principals)
	return principals
}

// commonName reduces the principal of a certificate to its CN, in lower case: "User:CN=till,O=shop" gives "user:till".
func commonName(principal string) string {
	kind, name, _ := strings.Cut(strings.ToLower(principal), ":")
	for part := range strings.SplitSeq(name, ",") {
		if common, found := strings.CutPrefix(part, "cn="); found {
			return kind + ":" + common
		}
	}
	return kind + ":" + name
}

// correctlySpeltPrincipals returns the principals that are taken to be spelt correctly: those with ACLs, and those
// whose principal block has the usual spelling.
func correctlySpeltPrincipals(c *cluster) map[string]bool {
	principals := map[string]bool{}
	for _, acl := range c.snapshot.ACLs() {
		principals[acl.Principal] = true
	}
	for i := range c.config.Principals {
		if name := c.config.Principals[i].Name; usualSpelling(name, nil) == name {
			principals[name] = true
		}
	}
	return principals
}

// misspeltQuotas names the declared quotas whose principal is not spelt the way Kafka names its clients.
func misspeltQuotas(c *cluster) (found []Finding) {
	limitsPrincipal := func(b config.ValueBlock) bool { return b.Principal() != "" && len(b.Values) > 0 }
	quotas := lists.Filter(c.config.Values, limitsPrincipal)
	if len(quotas) == 0 {
		return nil
	}
	isCorrect := correctlySpeltPrincipals(c)
	// spellings finds a correct principal by a loose form of its name. For example, both "user:till" and
	// "user:cn=till,o=shop" lead to "User:CN=till,O=shop".
	spellings := map[string]string{}
	for _, principal := range slices.Sorted(maps.Keys(isCorrect)) {
		spellings[commonName(principal)] = principal
		spellings[strings.ToLower(principal)] = principal
	}
	for _, b := range quotas {
		if isCorrect[b.Principal()] {
			continue
		}
		// First correct the case and the spaces. If that gives no correct principal, look for one with the same CN.
		meant := usualSpelling(b.Principal(), spellings)
		if !isCorrect[meant] {
			meant = cmp.Or(spellings[commonName(meant)], meant)
		}
		if meant != b.Principal() {
			summary := fmt.Sprintf("The %s probably limits no client", b.Words())
			found = append(found, c.aboutValue("principal_misspelt", b.Entity, "", summary,
				fmt.Sprintf("Kafka compares principals exactly. Did you mean %q?", meant)))
		}
	}
	return found
}
