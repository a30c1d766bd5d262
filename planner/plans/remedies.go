package plans

import (
	"fmt"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file has the remedies that both a plan and a run can advise.

// ReplaceBroker returns the remedy that rebuilds the replicas of a broker that is down, and changes nothing else.
func ReplaceBroker(id state.BrokerID) diag.Remedy {
	return diag.Remedy{
		Purpose: "If it never comes back",
		Declare: fmt.Sprintf(`broker "%d" { dead = true }`, id),
		Command: phrase.ApplyBrokersCommand(id),
	}
}

// HostedAdvice is appended to an error if the likely cause is that the cluster does not let ballast choose
// brokers.
var HostedAdvice = diag.Remedy{
	Purpose: "If the cluster places replicas itself",
	In:      "the cluster block",
	Declare: "place_replicas = false",
}.String()
