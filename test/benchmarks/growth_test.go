package benchmarks

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// clientEdit is a pull request about many clients. Each has a topic, a grant on it and a quota. In a text, # stands for
// the client's number.
type clientEdit struct {
	// before and after are repeated for each client.
	before, after string
	// around holds the repeated text, at %s. It can be "".
	around string
	// user has the live grants and the quota.
	user string
}

const (
	grantOfEach = `principal "User:app#" { writes = ["topic-#"] }`
	quotaOfEach = `quota "User:app#" { producer_byte_rate = "9MB/s" }`
)

var clientEdits = map[string]clientEdit{
	"lower quotas": {user: "User:app#", before: quotaOfEach, after: strings.Replace(quotaOfEach, "9MB", "1kB", 1)},
	"grants on missing topics": {
		user: "User:app#", before: grantOfEach, after: `principal "User:app#" { writes = ["topic-#", "missing-#"] }`,
	},
	"one principal's grants move": {
		user: "User:app", around: `principal "User:app" { writes = [%s] }`, before: `"topic-#",`, after: `"missing-#",`,
	},
	"retired principals": {
		user: "User:app#", before: grantOfEach + "\n" + quotaOfEach, after: `absent_principal "User:app#" {}`,
	},
}

// BenchmarkManyClients fails if ten times the quotas, grants or principals take more than 15 times the CPU time.
func BenchmarkManyClients(b *testing.B) {
	const clients, mostGrowth = 500, 15
	binary := build(b)
	for name, edit := range clientEdits {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				few, many := edit.measure(b, binary, clients), edit.measure(b, binary, 10*clients)
				for command := range few {
					growth := many[command].Seconds() / few[command].Seconds()
					b.ReportMetric(growth, "x/"+command)
					assert.LessOrEqual(b, growth, float64(mostGrowth), command)
				}
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// measure returns the CPU time of each command.
func (e clientEdit) measure(b *testing.B, binary string, clients int) map[string]time.Duration {
	numbered := func(text string, i int) string { return strings.ReplaceAll(text, "#", fmt.Sprintf("%05d", i)) }
	snapshot := sandbox.Empty(3, 1)
	snapshot.Access = &state.Access{Authorizer: true}
	quotas := map[string]map[string]string{}
	for i := range clients {
		topic := state.Resource{Kind: state.OnTopic, Name: numbered("topic-#", i)}
		snapshot.Topics = append(snapshot.Topics, given.SizedTopic(topic.Name, 1e6, given.On(1, 2, 3)))
		grant := state.ACL{Principal: numbered(e.user, i), Resource: topic, Operation: state.OpWrite, Host: state.Wildcard}
		snapshot.Access.ACLs = append(snapshot.Access.ACLs, grant)
		quotas[grant.Principal] = map[string]string{state.ProducerRate: "9000000"}
	}
	snapshot.Values = map[string]*state.ValueSet{state.Quotas.Block: {Entities: quotas}}
	r := newTeamRepository(b, 0, 0, func(s *state.Snapshot) { *s = *snapshot })
	for _, text := range []string{e.before, e.after} {
		var repeated strings.Builder
		for i := range clients {
			repeated.WriteString(numbered(text, i) + "\n")
		}
		delete(r.files, "clients.hcl")
		r.declare("clients.hcl", cmp.Or(e.around, "%s"), repeated.String())
		r.commit()
	}
	used := map[string]time.Duration{}
	for _, command := range [][2]string{
		{"plan", "plan"}, {"review", "plan -base HEAD~1"}, {"drift", "drift || [ $? = 2 ]"},
		{"job", "apply -changed -since HEAD~1"},
	} {
		used[command[0]] = r.ballast("sh", "-c", `"$0" `+command[1], binary).CPU
	}
	return used
}
