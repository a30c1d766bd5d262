package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// policyCases has files that a policy must refuse, and files that it must accept.
type policyCases struct{ refused, accepted []string }

func shippedPolicyCases() map[string]policyCases {
	topic := func(name string, factor int, lines ...string) string {
		return topicWith(name, append(lines, "partitions = 1", fmt.Sprint("replication_factor = ", factor))...)
	}
	grant := func(user, name string) string {
		return fmt.Sprintf("principal \"User:%s\" { reads = [%q] }", user, name)
	}
	absent := func(name string) string { return fmt.Sprintf("absent_topic %q { max_bytes = \"9TB\" }\n", name) }
	of := func(files ...string) []string { return files }
	anonymous := policyCases{of(grant("ANONYMOUS", "x"), grant("*", "x")), of(grant("app", "x"))}
	return map[string]policyCases{
		"three copies":           {of(topic("x", 2)), of(topic("x", 3), topic("tmp-x", 1))},
		"one broker can be down": {of(topic("x", 1), topic("x", 2, "min_insync_replicas = 2")), of(topic("x", 2))},
		"a copy in each rack":    {of(topicWith("orders-x", "partitions = 3", "replication_factor = 2")), of(topic("orders-x", 3))},
		"temporary topics are small": {
			of(topic("tmp-x", 1), topic("tmp-x", 1, retentionOf("-1")),
				topic("tmp-x", 1, `config = { "retention.ms" = "1h", "cleanup.policy" = "compact" }`)),
			of(topic("tmp-x", 1, retentionOf("1d"))),
		},
		"orders grow at night":      {of(topicWith("orders-eu", "partitions = 2")), of(topicWith("orders-eu"))},
		"small plans":               {of(topic("orders-eu", 3)), of(topic("orders-eu", 2))},
		"partitions":                {of(topicWith("pay.cards", "partitions = 121")), of(topicWith("pay.cards", "partitions = 120"))},
		"anonymous":                 anonymous,
		"nothing anonymous":         anonymous,
		"archives":                  {of(absent("orders-eu"), topic("orders-x", 3, compacted)), of(topic("orders-x", 3))},
		"delete only unused topics": {of(absent("pay.cards")), of(absent("pay.old"))},
		"few deletions":             {of(absent("pay.cards") + absent("pay.old")), of(absent("pay.old") + absent("orders-eu"))},
		"cards": {
			of(grant("app", "pay.cards"), grant("app", "pay.cards*"), grant("app", "pay.*"), grant("app", "*")),
			of(grant("billing", "pay.*"), grant("app", "pay"), grant("app", "pay.cards.v2"), grant("app", "shop.*")),
		},
	}
}

func TestShippedPoliciesDoWhatTheirNamesSay(t *testing.T) {
	t.Parallel()
	snap := given.WithACLs(sandbox.Empty(3, 3))
	snap.Topics = []state.Topic{
		given.SizedTopic("orders-eu", 300e9, given.On(1)),
		given.SizedTopic("pay.cards", 1, given.On(1)),
		given.SizedTopic("pay.old", 1, given.On(1)),
	}
	snap.Topics[1].Members = map[string]int{"billing": 1}
	b := startBranch(t, snap)
	b.takeSnapshot()
	shipped := strings.Join([]string{
		read("../../../examples/policies/policies.hcl"), read(exampleRepository + "kafka/rules.hcl"),
		read("../../../docs/reference/language.md"),
	}, "\n")
	policies := regexp.MustCompile(`(?ms)^policy "(.*?)" \{.*?^\}`).FindAllStringSubmatch(shipped, -1)
	require.NotEmpty(t, policies)
	for _, policy := range policies {
		block, name := policy[0], policy[1]
		plan := func(hcl string) (code int, printed string) {
			b.write("main.hcl", block+"\n"+hcl)
			code, out, errOut := ballast("plan", "-snapshot", b.snapshotFile(), b.dir)
			return code, out + errOut
		}
		cases, violation := shippedPolicyCases()[name], fmt.Sprintf(`(?m)Policy %q( fails| \(|$)`, name)
		require.NotEmpty(t, cases.refused, "policy %q needs a case", name)
		for _, hcl := range cases.refused {
			_, out := plan(hcl)
			assert.Regexp(t, violation, out, hcl)
		}
		for _, hcl := range cases.accepted {
			code, out := plan(hcl)
			assert.Equal(t, exitDone, code, out)
			assert.NotRegexp(t, violation, out, hcl)
		}
	}
}
