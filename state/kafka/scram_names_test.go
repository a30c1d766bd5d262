package kafka

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// knownUsers responds to a request for logins as a broker with these users does.
type knownUsers []string

func (known knownUsers) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := &kmsg.DescribeUserSCRAMCredentialsResponse{}
	for _, user := range req.(*kmsg.DescribeUserSCRAMCredentialsRequest).Users {
		result := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user.Name}
		if !slices.Contains(known, user.Name) {
			result.ErrorCode = kerr.ResourceNotFound.Code
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}

func TestALoginsNameIsDecodedOnlyIfTheBrokerDoesNotKnowIt(t *testing.T) {
	for name, test := range map[string]struct {
		known  knownUsers
		listed []string
	}{
		"a fixed broker":         {knownUsers{"a%40b", "c"}, []string{"a%40b", "c"}},
		"an old broker":          {knownUsers{"a@b", "c"}, []string{"a%40b", "c"}},
		"an old one, with a pun": {knownUsers{"a%40b", "a@b"}, []string{"a%2540b", "a%40b"}},
	} {
		t.Run(name, func(t *testing.T) {
			listed, want := entityValues{}, []string{}
			for i := range test.listed {
				listed["User:"+test.listed[i]], want = nil, append(want, "User:"+test.known[i])
			}
			got, err := withRealNames(t.Context(), test.known.Request, listed)
			require.NoError(t, err)
			assert.Equal(t, want, slices.Sorted(maps.Keys(got)))
		})
	}
}
