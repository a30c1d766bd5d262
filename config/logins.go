package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/zclconf/go-cty/cty"

	"ballast/internal/phrase"
	"ballast/state"
)

// DefaultMechanism is the mechanism of a scram_credential block that names none.
const DefaultMechanism = state.ScramSHA512

// readLogin reads a scram_credential block. Each of its mechanisms gets the version of the password as its value.
func readLogin(b *block, v *ValueBlock) {
	version, mechanisms := 0, []string{DefaultMechanism}
	read(b, "password_version", &version, asInteger(0, state.MaxPasswordVersion))
	read(b, "mechanisms", &mechanisms, asMechanisms)
	read(b, "allow_cluster_lockout", &v.AllowClusterLockout, asBool)
	switch {
	case *b.failed:
	case !canDeclareEntity(v.Entity):
		b.fail("invalid_name", "Invalid name for scram_credential "+phrase.Quote(v.Name),
			`Name one user, such as "User:app".`, b.at)
	case !b.isSet("password_version"):
		b.fail("missing_attribute", "The password_version of "+v.Describe()+" is null",
			fmt.Sprintf("Use a number from 1 to %d, or 0 if another tool sets the password.", state.MaxPasswordVersion), b.at)
	}
	for _, mechanism := range mechanisms {
		v.Values[mechanism] = strconv.Itoa(version)
	}
}

func asMechanisms(v cty.Value) ([]string, error) {
	const expected = `["SCRAM-SHA-512"], ["SCRAM-SHA-256"], or a list of both`
	names, err := convertValue[[]string](v, cty.List(cty.String), expected)
	isUnknown := func(name string) bool { return state.ScramCredentials.Key(name) == nil }
	if err != nil || len(names) == 0 || slices.ContainsFunc(names, isUnknown) {
		return nil, errors.New("use " + expected)
	}
	return names, nil
}

// HasLogins reports whether the configuration has a scram_credential block or a delete_password. Without them, a
// cluster that does not show its SCRAM credentials is no problem.
func (d *Desired) HasLogins() bool {
	return slices.ContainsFunc(d.Values, ValueBlock.IsLogin) ||
		slices.ContainsFunc(d.AbsentPrincipals, func(a AbsentPrincipal) bool { return a.DeletePassword })
}

// PasswordVersion returns the version that a scram_credential block declares, or "" for a block without values.
func (b *ValueBlock) PasswordVersion() string {
	return max(b.Values[state.ScramSHA256], b.Values[state.ScramSHA512]) // They are equal, or one is missing.
}
