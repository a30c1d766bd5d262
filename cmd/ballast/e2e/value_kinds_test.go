package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// valueSample is an entity with one key. Its three values must be spelt in a block as in Kafka.
type valueSample struct {
	name, key string
	values    [3]string
	// write is the request that changes the values.
	write kmsg.Key
}

var valueSamples = map[*state.ValueKind]valueSample{
	state.BrokerDefaults:   {"", "max.connections", [3]string{"701", "702", "703"}, kmsg.IncrementalAlterConfigs},
	state.Quotas:           {"User:app", "request_percentage", [3]string{"71", "72", "73"}, kmsg.AlterClientQuotas},
	state.ScramCredentials: {"User:app", state.ScramSHA512, [3]string{"7", "8", "9"}, kmsg.AlterUserSCRAMCredentials},
	state.GroupConfigs: {
		"pay.app", "share.partition.max.record.locks", [3]string{"701", "702", "703"}, kmsg.IncrementalAlterConfigs,
	},
}

func TestEveryKindOfValueIsImportedAppliedMergedAndWatched(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for _, kind := range state.ValueKinds {
		t.Run(kind.Block, func(t *testing.T) {
			t.Parallel()
			require.Contains(t, valueSamples, kind)
			sample := valueSamples[kind]
			e := state.Entity{Block: kind.Block, Name: sample.name}
			b, edit := importValue(t, e, sample)
			key, counted := plans.ValueKey(e, sample.key), "1 "+kind.Item+" changed"

			edit(sample.values[0], sample.values[1])
			b.ballast(exitChanges, e.Describe(), "drift")
			b.ballast(exitDone, counted, "apply", "-auto-approve")
			b.checkValue(key, sample.values[1])
			b.commit("")
			b.job(exitDone, "", "-since", "HEAD")

			edit(sample.values[1], sample.values[2])
			remove := b.box.InjectFault(sandbox.Fault{Key: int16(sample.write), Code: kerr.PolicyViolation.Code})
			b.merge(exitPartWay, "", "")
			b.job(exitPartWay, "")
			remove()
			b.job(exitDone, counted)
			b.checkValue(key, sample.values[2])
			b.ballast(exitDone, "No drift", "drift")
		})
	}
}

// importValue imports a cluster with the first value of a sample. It returns a function that edits the block.
func importValue(t *testing.T, e state.Entity, sample valueSample) (b *branch, edit func(from, to string)) {
	snap := sandbox.Empty(3, 3)
	entities := map[string]map[string]string{e.Name: {sample.key: sample.values[0]}}
	snap.Values = map[string]*state.ValueSet{e.Block: {Entities: entities}}
	b = startBranch(t, snap)
	passwords := filepath.Join(t.TempDir(), "passwords.json")
	require.NoError(t, os.WriteFile(passwords, []byte(passwordsFor("app.8", "app.9")), 0o600))
	b.applyFlags = []string{"-scram-passwords", passwords}
	b.write("teams.hcl", shopAndPay)
	if e.Kind().OnDemand {
		b.write("other.hcl", e.Block+` "other" {}`)
	}
	b.ballast(exitChanges, e.Describe(), "drift", "-include", "undeclared")
	assert.NotContains(t, b.ballast(exitDone, "Imported", "import"), "Not imported")
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")

	file := strings.ToLower(strings.ReplaceAll(e.Kind().Noun, " ", "-")) + ".hcl"
	if e.Kind().OfTeams {
		file = "teams/pay/" + file
	}
	return b, func(from, to string) {
		require.Contains(t, b.read(file), from)
		b.write(file, strings.Replace(b.read(file), from, to, 1))
	}
}
