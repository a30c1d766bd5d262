package sandbox

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// This file responds to the requests for SCRAM credentials. The sandbox checks no login, so it keeps only the iteration
// count of a credential. In cluster.values, that count takes the place of the password's version.

// dropSaltedPasswords removes the secrets from a request, before the log of requests or an observer gets it.
func dropSaltedPasswords(request kmsg.Request) {
	if r, isScram := request.(*kmsg.AlterUserSCRAMCredentialsRequest); isScram {
		for i := range r.Upsertions {
			r.Upsertions[i].SaltedPassword = nil
		}
	}
}

// iterationsIn parses a stored iteration count.
func iterationsIn(stored string) int32 {
	n, _ := strconv.Atoi(stored)
	return int32(n)
}

// credentialWrites returns one write for each item of a request. valueOf converts the iteration count.
func credentialWrites(r *kmsg.AlterUserSCRAMCredentialsRequest, valueOf func(int32) string) (all []state.AlterValues) {
	add := func(user string, mechanism int8, value *string) {
		change := state.ConfigChange{Name: state.ScramMechanism(mechanism), Value: value}
		all = append(all, state.AlterValues{Entity: state.LoginOf("User:" + user), Changes: []state.ConfigChange{change}})
	}
	for _, d := range r.Deletions {
		add(d.Name, d.Mechanism, nil)
	}
	for _, u := range r.Upsertions {
		add(u.Name, u.Mechanism, new(valueOf(u.Iterations)))
	}
	return all
}

func describeLogins(
	c *call, req *kmsg.DescribeUserSCRAMCredentialsRequest, resp *kmsg.DescribeUserSCRAMCredentialsResponse,
) {
	resp.ErrorCode, resp.ErrorMessage = encodeError(c.valuesError(state.ScramCredentials))
	if resp.ErrorCode != 0 {
		return
	}
	c = c.asShown() // A lagging broker responds from an older state.
	logins := lists.Map(req.Users, func(u kmsg.DescribeUserSCRAMCredentialsRequestUser) state.Entity {
		return state.LoginOf("User:" + u.Name)
	})
	if len(logins) == 0 {
		all := slices.SortedFunc(maps.Keys(c.values), state.Entity.Compare)
		logins = lists.Filter(all, func(e state.Entity) bool { return e.IsLogin() && len(c.values[e]) > 0 })
	}
	for _, e := range logins {
		r := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: e.UserName()}
		for _, mechanism := range slices.Sorted(maps.Keys(c.values[e])) {
			r.CredentialInfos = append(r.CredentialInfos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
				Mechanism: state.ScramCodes[mechanism], Iterations: iterationsIn(c.values[e][mechanism]),
			})
		}
		if len(r.CredentialInfos) == 0 {
			r.ErrorCode, r.ErrorMessage = encodeError(refuse(kerr.ResourceNotFound,
				"Attempt to describe a user credential that does not exist: %s", r.User))
		}
		resp.Results = append(resp.Results, r)
	}
}

// fillLoginsResponse gives a response one result for each user of the request, with the given error code.
func fillLoginsResponse(
	req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse, code int16,
) {
	for _, user := range lists.SortedUnique(lists.Map(ValueWrites(req), state.AlterValues.UserName)) {
		resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: code})
	}
}

// alterLogins changes credentials. resp already has one result for each user.
func alterLogins(c *call, req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) {
	byUser := map[string][]state.AlterValues{}
	for _, w := range credentialWrites(req, func(iterations int32) string { return strconv.Itoa(int(iterations)) }) {
		byUser[w.UserName()] = append(byUser[w.UserName()], w)
	}
	for i := range resp.Results {
		r := &resp.Results[i]
		writes := byUser[r.User]
		err := cmp.Or(c.valuesError(state.ScramCredentials), c.checkCredential(writes))
		if r.ErrorCode, r.ErrorMessage = encodeError(err); err == nil {
			c.setValue(writes[0].Entity, writes[0].Changes[0].Name, writes[0].Changes[0].Value)
		}
	}
}

// checkCredential returns the error for the writes of one user, as Kafka's class ScramControlManager does.
func (c *cluster) checkCredential(writes []state.AlterValues) error {
	const minIterations, maxIterations = 4096, 16384
	login, change := writes[0].Entity, writes[0].Changes[0]
	switch {
	case len(writes) > 1:
		return refuse(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
	case login.UserName() == "":
		return refuse(kerr.UnacceptableCredential, "Username must not be empty")
	case change.Name == "":
		return refuse(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	case change.Value == nil && c.values[login][change.Name] == "":
		return refuse(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	case change.Value != nil && iterationsIn(*change.Value) < minIterations:
		return refuse(kerr.UnacceptableCredential, "Too few iterations")
	case change.Value != nil && iterationsIn(*change.Value) > maxIterations:
		return refuse(kerr.UnacceptableCredential, "Too many iterations")
	}
	return nil
}
