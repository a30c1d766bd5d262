package state

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEachQuotaGivesWayToTheNextInKafkasOrder(t *testing.T) {
	for _, order := range [][]string{
		{
			"User:a/client_id:c", "User:a/client_id:*", "User:a", "User:*/client_id:c", "User:*/client_id:*", "User:*",
			"client_id:c", "client_id:*",
		},
		{"ip:10.0.0.1", "ip:*"},
	} {
		quotas := map[string]map[string]string{"User:b": {"key": "1"}}
		for _, name := range order {
			quotas[name] = map[string]string{"key": "1", "other": "2"}
		}
		s := &Snapshot{Values: map[string]*ValueSet{Quotas.Block: {Entities: quotas}}}
		for _, want := range append(order, "") {
			got, _ := s.BindingQuota(Entity{Block: Quotas.Block, Name: order[0]}, "key")
			assert.Equal(t, want, got.Name, order[0])
			delete(quotas[want], "key")
		}
	}
}
