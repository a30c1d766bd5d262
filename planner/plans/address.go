package plans

import (
	"strconv"
	"strings"
	"unique"

	"ballast/state"
)

// Address names something that a plan can change. Steps, targets, keys and the journal all use addresses.
// These are the main forms, with the functions that make them:
//
//	topic.orders                   TopicAddress
//	broker.4                       BrokerAddress
//	principal.User:app             AccessAddress, for the ACLs of a principal
//	team.shop.principal.User:app   AccessAddress, for the ACLs of a principal that belong to a team
//	quota.User:app                 EntityAddress, for a block of plain values
//	broker_defaults                EntityAddress, for such a block without a name
type Address string

// BalanceAddress is the address of the balance block, which evens out the load of the brokers.
const BalanceAddress Address = "balance"

// TopicAddress returns the address of a topic.
func TopicAddress(name string) Address { return Address("topic." + name) }

// BrokerAddress returns the address of a broker.
func BrokerAddress(id state.BrokerID) Address {
	// Each move of a drain has this address, so the string is interned to save memory.
	return unique.Make(Address("broker." + strconv.Itoa(int(id)))).Value()
}

// Block returns the first word of the address, which is the type of a block, such as "topic" or "balance".
func (a Address) Block() string {
	block, _, _ := strings.Cut(string(a), ".")
	return block
}

// Topic returns the name in a topic's address. It returns false for other addresses.
func (a Address) Topic() (string, bool) { return strings.CutPrefix(string(a), "topic.") }

// Broker returns the id in a broker's address. It returns false for other addresses.
func (a Address) Broker() (state.BrokerID, bool) {
	text, isBroker := strings.CutPrefix(string(a), "broker.")
	id, err := strconv.ParseInt(text, 10, 32)
	return state.BrokerID(id), isBroker && err == nil
}

// IsBroker reports whether the address is that of a broker.
func (a Address) IsBroker() bool { return strings.HasPrefix(string(a), "broker.") }

// Describe returns the address as part of a sentence, such as `topic "orders"` or "broker 4".
func (a Address) Describe() string {
	if name, ok := a.Topic(); ok {
		return "topic " + strconv.Quote(name)
	}
	if g, ok := a.Grantee(); ok {
		words := "principal " + strconv.Quote(g.Principal)
		if g.Team != "" {
			words += " (team " + g.Team + ")"
		}
		return words
	}
	if e, ok := a.Entity(); ok {
		return e.Describe()
	}
	if a.IsBroker() {
		return strings.Replace(string(a), ".", " ", 1)
	}
	if a == ThrottleKey.Address {
		return "the apply block"
	}
	return string(a)
}
