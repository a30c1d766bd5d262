package session

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

func TestAWriteMayHaveHappenedAfterATimeoutOrADisconnect(t *testing.T) {
	for _, e := range []*kerr.Error{kerr.RequestTimedOut, kerr.NetworkException} {
		response := answerTo(1, []error{&state.Error{Code: e.Code, Name: e.Message}})
		assert.Len(t, response.Unanswered, 1, "%s: want it to have no response", e.Message)
	}
}
