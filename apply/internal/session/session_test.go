package session

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

func TestAWriteMayHaveHappenedAfterATimeoutOrADisconnect(t *testing.T) {
	for _, e := range []*kerr.Error{kerr.RequestTimedOut, kerr.NetworkException} {
		answer := answerTo(1, []error{&state.Error{Code: e.Code, Name: e.Message}})
		assert.Len(t, answer.Unanswered, 1, "%s: want it to be unanswered", e.Message)
	}
}
