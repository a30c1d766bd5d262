package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/config/schema"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// attributeCase is a pull request that sets one attribute of the language.
type attributeCase struct {
	// field is the row of plans.Fields that the review must list, as fieldOf formats it.
	field string
	// before and after are main.hcl. The cluster of attributeCluster matches before.
	before, after string
	// writesNothing is true if the cluster matches after as well.
	writesNothing bool
	// irreversible is the error with which the review refuses the revert, or "".
	irreversible string
	// fault prepares the cluster, if it is not nil.
	fault func(*sandbox.Sandbox) error
}

func fieldOf(block string, field plans.Field) string { return block + " " + string(field) }

// declaredFields returns the rows of plans.Fields that a diff can have, sorted.
func declaredFields() (fields []string) {
	for field, info := range plans.Fields {
		if field == plans.FieldCordon || field == plans.FieldLogDir {
			continue // The planner derives these, and nobody can declare them.
		}
		for _, block := range info.Blocks {
			fields = append(fields, fieldOf(block, field))
		}
	}
	return lists.SortedUnique(fields)
}

// unmerged says why attributes need no case. Its keys are globs of their paths.
var unmerged = map[string]string{
	"variable.*":         "a merge compares the values that use a variable",
	"*.name":             "it only names a block, and a merge compares evaluated blocks",
	"*.for_each":         "it only repeats a block, and a merge compares evaluated blocks",
	"*.clusters":         "it only adds or removes a block, and a merge compares evaluated blocks",
	"cluster.*":          "it says how to reach and treat the cluster; a review shows the block",
	"journal.*":          "it says where runs are recorded; a review shows the block",
	"apply.*":            "each run reads it from its own commit; a review shows the block",
	"policy.*":           "it only evaluates plans; a review shows the block, and the topics that fail it",
	"ignore_warning.*":   "it only hides warnings; a review shows the block",
	"team.topics":        "it only says who can declare a name; a review shows the block",
	"unmanaged.expected": "only drift and import read it",
	"*.keyed":            "only warnings and policies read it",
	"broker.rack":        "it states a fact about a broker that is down, which each run reads from its own commit",
}

var blockWith = hcltext.Block

const twoSites = `
	site "east" { racks = ["r1"] }
	site "west" { racks = ["r2", "r3"] }
`

// settingCases has the attributes that topic, defaults and on blocks share. Here, before and after are the body of
// such a block.
var settingCases = map[string]attributeCase{
	"partitions": {
		field: "topic partitions", before: "partitions = 2", after: "partitions = 3", irreversible: "partitions",
	},
	"replication_factor": {
		field: "topic replication_factor", before: "replication_factor = 2", after: "replication_factor = 3",
	},
	"min_insync_replicas":  {field: "topic config", after: "min_insync_replicas = 2"},
	"config":               {field: "topic config", after: segmentOf("1h")},
	"ignore_config":        {field: "topic config", before: `ignore_config = ["segment.ms"]`, after: segmentOf("1h")},
	"allow_data_loss":      {field: "topic consent", after: consentTo("1h"), writesNothing: true},
	"replicas.racks":       {field: "topic replicas", after: `replicas { racks = ["r1", "r3"] }`},
	"replicas.brokers":     {field: "topic replicas", after: `replicas { brokers = [1, 4] }`},
	"replicas.class":       {field: "topic replicas", after: `replicas { class = "fast" }`},
	"replicas.rack_spread": {field: "topic replicas", after: `replicas { rack_spread = "distinct" }`, writesNothing: true},
	"replicas.per_rack":    {field: "topic replicas", after: `replicas { per_rack = { r1 = 2 } }`},
	"replicas.pin":         {field: "topic replicas", after: `replicas { pin = { "0" = [1, 5] } }`},
	"replicas.balance":     {field: "topic replicas", after: `replicas { balance = "topic" }`},
	"leaders.racks":        {field: "topic leaders", after: `leaders { racks = ["r2"] }`},
	"leaders.brokers":      {field: "topic leaders", after: `leaders { brokers = [3] }`},
	"leaders.sites":        {field: "topic leaders", after: `leaders { sites = ["west"] }`},
	"leaders.required": {
		field:  "topic leaders",
		before: `leaders { brokers = [2] }`,
		after:  blockWith("leaders", "brokers = [2]", "required = true"),
	},
	"leaders.balance": {field: "topic leaders", after: `leaders { balance = "topic" }`},
}

// attributeCases returns all cases by the path of their attribute, such as "topic.replicas.racks".
func attributeCases() map[string]attributeCase {
	cases := clusterCases()
	maps.Copy(cases, clientCases())
	for path, format := range map[string]string{
		"topic":       topicWith("a", "%s"),
		"topic.on":    topicWith("a", blockWith(`on "lab"`, "%s")),
		"defaults":    topicA + blockWith("defaults", "%s"),
		"defaults.on": topicA + blockWith("defaults", blockWith(`on "lab"`, "%s")),
	} {
		for name, c := range settingCases {
			others := map[string]string{
				"replicas.class": `broker_class "fast" { brokers = [1, 4] }`, "leaders.sites": twoSites,
			}[name]
			c.before, c.after = fmt.Sprintf(format, c.before)+others, fmt.Sprintf(format, c.after)+others
			cases[path+"."+name] = c
		}
	}
	return cases
}

// clusterCases has the attributes about brokers and whole topics.
func clusterCases() map[string]attributeCase {
	added := func(field, before, blocks string) attributeCase {
		return attributeCase{field: field, before: before, after: before + blocks}
	}
	edited := func(field, format, before, after string) attributeCase {
		return attributeCase{field: field, before: fmt.Sprintf(format, before), after: fmt.Sprintf(format, after)}
	}
	quiet := func(c attributeCase) attributeCase { c.writesNothing = true; return c }
	inClass := topicWith("a", `replicas { class = "fast" }`) + `broker_class "fast" { %s }`
	const balanced = "balance { by = [\"replicas\"] }\n"
	return map[string]attributeCase{
		"broker.drain":   added("broker drain", topicA, drain1),
		"broker.leaders": added("broker leaders", topicA, `broker "1" { leaders = false }`),
		"broker.dead": {
			field: "broker dead",
			after: `broker "3" { dead = true }`,
			fault: func(box *sandbox.Sandbox) error { return box.StopBroker(3) },
		},
		"broker.weight":        quiet(edited("balance balance", balanced+`broker "2" { %s }`, "", "weight = 2")),
		"broker.disk":          quiet(edited("balance balance", balanced+`broker "2" { %s }`, "", `disk = "1TB"`)),
		"broker.log_dir.drain": added("broker drain", topicA, blockWith(`broker "3"`, `log_dir "/a" { drain = true }`)),
		"broker.log_dir.dead": {
			field: "broker dead", before: topicA, after: topicA + blockWith(`broker "3"`, `log_dir "/a" { dead = true }`),
			fault: func(box *sandbox.Sandbox) error { return box.FailLogDir(3, "/a") },
		},
		"broker_class.brokers": edited("topic replicas", inClass, "brokers = [1, 3]", "brokers = [1, 4]"),
		"broker_class.racks":   edited("topic replicas", inClass, `racks = ["r1", "r2"]`, `racks = ["r1", "r3"]`),
		"site.racks": added("topic replicas", topicA,
			strings.NewReplacer("r1", "r3", "r3", "r1").Replace(twoSites)),
		"defaults.topics": edited("topic config",
			topicA+blockWith(`defaults "some"`, "topics = [%q]", segmentOf("1h")), "b*", "a*"),
		"defaults.undeclared": edited("topic config",
			blockWith(`defaults "some"`, `topics = ["a*"]`, "undeclared = %s", "min_insync_replicas = 2"), "false", "true"),
		"absent_topic.max_bytes": added("topic exists", "", `absent_topic "a" { max_bytes = "1GB" }`),
		"absent_topic.allow_remote": quiet(edited("topic consent", `absent_topic "b" { %s }`,
			"", "allow_remote = true")),
		"absent_topic.allow_unknown_size": quiet(edited("topic consent", `absent_topic "b" { %s }`,
			"", "allow_unknown_size = true")),
		"unmanaged.replicas": edited("broker drain", drain1+`unmanaged { %s }`, `replicas = "keep"`, ""),
		"unmanaged.exclude": edited("broker drain", drain1+blockWith("unmanaged", `replicas = "drain"`, "%s"),
			`exclude = ["a"]`, ""),
		"balance.by":        added("balance balance", topicA, balanced),
		"balance.tolerance": quiet(edited("balance balance", `balance { %s }`, "", `tolerance = "20%"`)),
		"balance.max_copy": edited("balance balance",
			topicA+blockWith("balance", `by = ["replicas"]`, "max_copy = %q"), "1B", "1GB"),
		"apply.throttle": quiet(added("apply throttle", "", `apply { throttle = "1MB/s" }`)),
	}
}

// clientCases has the attributes of ACLs and plain values.
func clientCases() map[string]attributeCase {
	const app, rate = `principal "User:app"`, "producer_byte_rate = 5000"
	quota := func(lines ...string) attributeCase {
		return attributeCase{field: "quota value", after: blockWith(`quota "User:app"`, lines...)}
	}
	cases := map[string]attributeCase{
		"absent_principal.name": {
			field: "principal absent", after: `absent_principal "old" { name = "User:legacy" }`,
		},
		"broker_defaults.config": {
			field: "broker_defaults value", before: defaultsWith(""), after: defaultsWith(`"log.roll.ms" = "1h"`),
		},
		"broker_defaults.allow_data_loss": {
			field: "broker_defaults consent", after: defaultsWith("", withConsent), writesNothing: true,
		},
		"absent_principal.delete_password": {
			field: "principal absent", before: `absent_principal "User:old" {}`,
			after: `absent_principal "User:old" { delete_password = true }`, writesNothing: true,
		},
		"scram_credential.password_version": {field: "scram_credential value", after: loginOf("app", "1")},
		"scram_credential.mechanisms": {
			field: "scram_credential value", after: loginOf("app", "1", bothMechanisms),
		},
		"scram_credential.allow_cluster_lockout": {
			field: "scram_credential consent", after: loginOf("app", "1", "allow_cluster_lockout = true"),
		},
		"group.config":                   {field: "group value", after: groupWith(queueName, fromEarliest, limitOf(3))},
		"quota.principal":                quota(`principal = "*"`, rate),
		"quota.client_id":                quota(`client_id = "batch"`, rate),
		"quota.ip":                       quota(`ip = "*"`, "connection_creation_rate = 5000"),
		"quota.connection_creation_rate": quota(`ip = "10.0.0.1"`, "connection_creation_rate = 5000"),
	}
	for _, name := range []string{
		"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
	} {
		cases["quota."+name] = quota(name + " = 5000")
	}
	for _, name := range []string{"writes", "reads", "groups", "transactional_ids", "owns"} {
		cases["principal."+name] = attributeCase{
			field: "principal acl", before: blockWith(app), after: blockWith(app, name+` = ["b*"]`),
		}
	}
	for _, kind := range []string{"principal", "absent_principal"} {
		header := kind + ` "User:app"`
		cases[kind+".allow_cluster_lockout"] = attributeCase{
			field: "principal consent", before: blockWith(header), after: blockWith(header, "allow_cluster_lockout = true"),
			writesNothing: true,
		}
	}
	for _, kind := range []string{"allow", "deny"} {
		for name, line := range map[string]string{
			"resources": "", "operations": "", "hosts": `hosts = ["10.0.0.1"]`, "pattern_type": `pattern_type = "prefixed"`,
		} {
			rule := blockWith(kind, `resources = ["topic:b"]`, `operations = ["Read"]`, line)
			cases["principal."+kind+"."+name] = attributeCase{
				field: "principal acl", before: blockWith(app), after: blockWith(app, rule),
			}
		}
	}
	return cases
}

// TestEveryAttributeIsMergedAndReverted walks the language's schema. In the quick set, it still demands a case or a
// reason for each attribute, but plays none.
func TestEveryAttributeIsMergedAndReverted(t *testing.T) {
	t.Parallel()
	cases, isPlayed := attributeCases(), map[string]bool{}
	for _, block := range slices.Sorted(maps.Keys(schema.ByPath)) {
		for _, attribute := range schema.ByPath[block].Attributes {
			path := block + "." + attribute.Name
			c, hasCase := cases[path]
			if !hasCase {
				assert.True(t, wildcard.MatchAny(slices.Collect(maps.Keys(unmerged)), path),
					"%s has neither a case in attributeCases, nor a reason in unmerged", path)
			}
			if hasCase {
				isPlayed[c.field] = true
				t.Run(path, func(t *testing.T) {
					slow.Test(t, "runs many jobs")
					c.play(t)
				})
			}
		}
	}
	assert.Equal(t, declaredFields(), slices.Sorted(maps.Keys(isPlayed)))
}

// attributeCluster has 6 brokers in 3 racks. Both partitions of topic "a" are on brokers 1 and 3. Broker 3 has two
// log dirs.
func attributeCluster() *state.Snapshot {
	s := given.WithACLs(sandbox.Empty(6, 3), legacyACL)
	dirs := slices.Repeat(s.Broker(3).LogDirs, 2)
	dirs[0].Path, dirs[1].Path = "/a", "/b"
	s.Broker(3).LogDirs = dirs
	a := given.SizedTopic("a", 1000, given.On(1, 3), given.On(1, 3))
	for i := range a.Partitions {
		a.Partitions[i].LogDirs = state.ReplicaDirs{{Broker: 3, Path: "/a"}}
	}
	s.Topics = []state.Topic{a}
	return s
}

func (c attributeCase) play(t *testing.T) {
	t.Parallel()
	b := startBranch(t, attributeCluster())
	withoutApplyBlock, _, _ := strings.Cut(b.read("cluster.hcl"), "apply {")
	b.write("cluster.hcl", withoutApplyBlock)
	b.keepPasswords("app.1")
	if c.fault != nil {
		require.NoError(b, c.fault(b.box))
	}
	b.commit(c.before)
	b.job(exitDone, "", "-since", "HEAD")
	b.commit(c.after)
	p := b.reviewAndApply(c.field)
	assert.Equal(t, c.writesNothing, p.Empty())
	b.commit(c.before)
	if c.irreversible != "" {
		b.ballast(exitError, c.irreversible, "plan", "-base", "HEAD~1")
		return
	}
	b.reviewAndApply(c.field)
}

// reviewAndApply checks that the review of the last commit lists a field, and that its job leaves nothing to do. It
// returns the review.
func (b *branch) reviewAndApply(field string) (p plans.Plan) {
	b.Helper()
	review := b.ballast(exitDone, "", "plan", "-json", "-base", "HEAD~1")
	require.NoError(b, json.NewDecoder(strings.NewReader(review)).Decode(&p))
	listed := lists.Map(p.ReviewedKeys(), func(k plans.KeyChange) string { return fieldOf(k.Address.Block(), k.Field) })
	require.Contains(b, listed, field)
	code, out := b.applyBesideOthers("-changed")
	require.Equal(b, exitDone, code, out)
	require.Empty(b, b.pendingInJournal())
	b.ballast(exitDone, "No changes", "plan", "-detailed-exitcode")
	return p
}
