package e2etest

import (
	"encoding/json"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/state"
)

// RandomACLs returns ACLs of every kind, but none that makes a principal an admin.
func RandomACLs(r *rand.Rand, n int) []state.ACL {
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	var acls []state.ACL
	for len(acls) < n {
		acl := state.ACL{
			Principal: pick("User:one", "User:two", "Group:ops", "User:CN=*.example.com,O=a b", `User:"${x}"*`),
			Kind:      state.ResourceKinds[r.IntN(len(state.ResourceKinds))],
			Name:      pick("orders.", "orders.a", "other", "*", "orders.*", " a:é#%{ "),
			Prefixed:  r.IntN(3) == 0,
			Operation: state.Operations[r.IntN(len(state.Operations))],
			Host:      pick("*", "*", "*", "192.0.2.1", "0:0:0:0:0:0:0:1"),
			Deny:      r.IntN(4) == 0,
		}
		if acl.Kind == state.OnCluster {
			acl.Name = state.WholeCluster.Name
		}
		concernsBrokers := acl.Kind == state.OnCluster &&
			(acl.Operation == state.OpAll || acl.Operation == state.OpClusterAction)
		if !acl.Allows(state.OpAlter, state.WholeCluster) && !concernsBrokers {
			acls = append(acls, acl)
		}
	}
	return state.SortedACLs(acls)
}

var principalBlock = regexp.MustCompile(`(?ms)^(principal [^\n]*\{)$.*?^\}`)

// EmptyPrincipals removes the contents of all principal blocks below a directory.
func EmptyPrincipals(t testing.TB, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".hcl") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, principalBlock.ReplaceAll(text, []byte("$1}")), 0o644)
	})
	require.NoError(t, err)
}

// PasswordOf returns the password that the tests use for a key of the passwords file.
func PasswordOf(key string) string { return "never-say-it äß✓ #" + key }

// PasswordsFor returns the passwords of the given keys as a JSON object.
func PasswordsFor(keys ...string) string {
	passwords := map[string]string{}
	for _, key := range keys {
		passwords[key] = PasswordOf(key)
	}
	text, _ := json.Marshal(passwords)
	return string(text)
}
