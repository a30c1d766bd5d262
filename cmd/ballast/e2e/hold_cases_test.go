package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

const (
	uncleanDefault = `broker_defaults "unclean.leader.election.enable"`
	ordersReplicas = `topic "orders" replicas`
)

// holdCases has a case for each function of the planner that makes a plans.Hold. holds_test.go plays them.
var holdCases = []holdCase{
	{
		guard: "holdForConsent", until: plans.UntilEdit, cluster: edits(uncleanInFiles),
		change: inOrders("replication_factor = 4"), purpose: "To end the risk",
		changes: []string{ordersReplicas, uncleanDefault}, ends: "unclean_leader_election",
	},
	{
		guard: "holdForConsent", until: plans.UntilOperator,
		cluster: edits(withConfig("legacy", state.UncleanElection, "true")),
		change:  `broker "1" { drain = true }`, purpose: "To end the risk of a topic's own value",
		afterwards: steps(replacing("enable\" = true", "enable\" = false")),
		changes:    []string{`topic "legacy" "unclean.leader.election.enable"`, `topic "legacy" replicas`, ordersReplicas},
		ends:       "unclean_leader_election",
	},
	{
		guard: "holdForConsent", until: plans.UntilEdit, isUrgent: true,
		cluster: edits(withTopic("pinned", given.On(4, 2, 3)), withSizes("pinned", 1e6),
			withConfig("pinned", state.MinISRConfig, "2"), uncleanInFiles),
		base:   drains4 + topicWith("pinned", "partitions = 1"),
		change: topicWith("pinned", "replicas { pin = { 0 = [1, 2, 3] } }"), targets: "-target topic.pinned",
		purpose: "To end the risk", changes: []string{`topic "pinned" replicas`, uncleanDefault}, ends: "*",
	},
	{
		guard: "uncleanDefault", until: plans.UntilLater,
		setup: steps(func(r *remote) {
			r.StallMove("legacy", 0)
			require.NoError(r, r.ForeignReassignment("legacy", 0, 1, 2, 3))
		}),
		change:     `broker_defaults { config = { "unclean.leader.election.enable" = true } }`,
		afterwards: steps(func(r *remote) { r.ResumeMove("legacy", 0) }, passing(time.Minute)),
		changes:    []string{uncleanDefault},
	},
	{
		guard: "reportWaitingMinISRs", until: plans.UntilLater, setup: steps(stopping(4)),
		change:     inOrders("replication_factor = 4\nmin_insync_replicas = 3"),
		afterwards: steps(starting(4), passing(time.Minute)),
		changes:    []string{ordersReplicas, `topic "orders" "min.insync.replicas"`}, ends: "*",
	},
	{
		guard: "holdPartitions", until: plans.UntilLater, setup: steps(stopping(4)),
		change:     inOrders("replication_factor = 4\npartitions = 8\nreplicas { pin = { 7 = [4, 3, 2, 1] } }"),
		afterwards: steps(starting(4), passing(time.Minute)),
		changes:    []string{ordersReplicas, `topic "orders" partitions`}, ends: "*",
	},
	{
		guard: "holdForConsent", until: plans.UntilEdit, cluster: edits(uncleanInFiles), dependents: 1,
		change: inOrders("replication_factor = 4\npartitions = 8"), purpose: "To end the risk",
		changes: []string{ordersReplicas, `topic "orders" partitions`, uncleanDefault}, ends: "*",
	},
	{
		guard: "reportAndRestoreScope", until: plans.UntilOperator,
		cluster: edits(withTopic("lost", given.On(1, 5)), withSizes("lost", 1e6), withSizes("orders", 1e9),
			withDisks(1e10, 1e10, 1e10, 1e9)),
		base: `broker "5" { dead = null }`, change: `broker "5" { dead = true }` + "\n" + inOrders("replication_factor = 4"),
		afterwards: steps(func(r *remote) { require.NoError(r, r.SetDisk(4, 1e10)) }),
		changes:    []string{ordersReplicas, `topic "lost" replicas`}, ends: "*",
	},
	{
		guard: "recordIn", until: plans.UntilEdit, isUrgent: true, cluster: edits(withTopic("wide", given.On(1, 2, 3, 4))),
		base: topicWith("wide", "partitions = 1", "replication_factor = 4", `config = { "min.insync.replicas" = 1 }`), change: drains4,
		afterwards: steps(declaring(`topic "wide"`, "replication_factor = 3")),
		changes:    []string{ordersReplicas, `topic "wide" replicas`},
	},
	{
		guard: "lastACLs", until: plans.UntilEdit,
		cluster: edits(withACLs(readACL("User:app", "orders")), func(o *sandbox.Options) {
			o.Snapshot.Access.Openness = state.OpennessSet
		}),
		base: `principal "User:app" { reads = ["orders"] }`, change: `principal "User:app" { reads = null }`,
		purpose: "If it is false, or everybody may have access", changes: []string{"ACLs of User:app"},
	},
	{
		guard: "awaitBlocks", until: plans.UntilEdit, cluster: edits(withOpenClients), change: auditReadsA,
		purpose: withOwnLabels, labels: []string{"PRODUCER", "User:producer", "CONSUMER", "User:shipping"},
		changes: []string{"ACLs of User:audit", "ACLs of User:producer", "ACLs of User:shipping"},
	},
	{
		guard: "awaitBlocks", until: plans.UntilEdit, cluster: edits(withOpenClients), change: auditReadsA,
		purpose: "If the setting is false, or the clients may stop", changes: []string{"ACLs of User:audit"},
	},
	{
		guard: "awaitGrants", until: plans.UntilOperator, cluster: edits(withOpenClients),
		base: shopWritesA + shippingReadsA, change: auditReadsA, targets: "-target principal.User:audit",
		purpose: "To grant them together",
		changes: []string{"ACLs of User:audit", "ACLs of User:shop", "ACLs of User:shipping"},
	},
	{
		guard: "awaitFacts", until: plans.UntilLater, cluster: edits(withOpenClients),
		setup: steps(hidingGroups), change: shopWritesA + shippingReadsA, afterwards: steps(showingGroups),
		changes: []string{"ACLs of User:shop", "ACLs of User:shipping"},
	},
	{
		guard: "oldPasswords", until: plans.UntilEdit, cluster: edits(withLogin("app", "2")),
		base: loginOf("app", "2"), setup: steps(keepingPasswords("app.1", "app.3")), change: loginOf("app", "1"),
		purpose: "To set a new password", in: `scram_credential "User:app"`,
		changes: []string{`scram_credential User:app "SCRAM-SHA-512"`},
	},
	{
		guard: "addLoginChange", until: plans.UntilOperator, change: loginOf("app", "1"), onlyRunSeesIt: true,
		afterwards: steps(writing("passwords.json", passwordsFor("app.1"))), flags: "-scram-passwords passwords.json",
		changes: []string{`scram_credential User:app "SCRAM-SHA-512"`},
	},
	{
		guard: "excludeSettingsAwaitingBrokerDefaults", until: plans.UntilEdit,
		cluster: edits(withConfig("orders", state.RetentionMs, "2592000000")),
		base: inOrders(`config = { "retention.ms" = "30d" }`) +
			`broker_defaults { config = { "log.retention.ms" = "30d" } }`,
		change: inOrders("config = null"), targets: "-target topic.orders",
		purpose: "To apply it without the default", in: ordersBlock, wrap: "config = { %s }",
	},
	{
		guard: "prematureDefaults", until: plans.UntilOperator, base: inOrders(`config = { "retention.ms" = "30d" }`),
		change: `broker_defaults {
			config          = { "log.retention.ms" = "1d" }
			allow_data_loss = { "log.retention.ms" = "1d" }
		}`,
		targets: "-target broker_defaults:log.retention.ms", purpose: "To apply that first",
		changes: []string{`broker_defaults "log.retention.ms"`, `topic "orders" "retention.ms"`},
	},
	{
		guard: "prematureLowerMinISR", until: plans.UntilOperator, endsInOutage: true,
		cluster: edits(withTopic("t", given.On(1, 2, 3)), func(o *sandbox.Options) {
			delete(o.Snapshot.Topic("t").Config, state.MinISRConfig)
		}),
		base: topicWith("t", "partitions = 1") +
			`broker_defaults { config = { "min.insync.replicas" = 2 } }`,
		setup: steps(defaultMinISR), change: `broker_defaults { config = { "min.insync.replicas" = 1 } }`,
		targets: "-target broker_defaults", purpose: "To apply that first",
		changes: []string{`broker_defaults "min.insync.replicas"`, `topic "t" "min.insync.replicas"`}, ends: "*",
	},
	{
		guard: "unrequestedLosses", until: plans.UntilOperator, plainPlanShowsChange: true,
		base: inOrders(consentTo("1h")), change: inOrders(retentionOf("1h")),
		purpose: "To delete the records", changes: []string{`topic "orders" "retention.ms"`}, ends: plans.ConsentUsed,
	},
	{
		guard: "unrequestedLosses", until: plans.UntilOperator, plainPlanShowsChange: true,
		cluster: edits(withConfig("orders", state.RetentionMs, thirtyDays)),
		base:    inOrders(retentionOf("30d") + "\n" + consentTo("7d")), change: inOrders("config = null"),
		purpose: "To keep the records", in: ordersBlock, wrap: "config = { %s }",
	},
	{
		guard: "unreadyDeadLetterTopics", until: plans.UntilOperator, base: deadLetterTopic("dlq.jobs"),
		change: groupWith("workers", deadLettersTo("dlq.jobs")), targets: "-target group.workers",
		purpose: "To apply that first", changes: []string{`topic "dlq.jobs"`, "group workers"},
	},
	{
		guard: "holdForGroup", until: plans.UntilOperator, base: groupWith("workers", fromEarliest),
		change: `principal "User:pay" { groups = ["workers"] }`, targets: "-target principal.User:pay",
		purpose: "To apply that first", changes: []string{"ACLs of User:pay", "group workers"},
	},
}

// replacing edits the text of the configuration, if it has the old one.
func replacing(old, text string) remoteAction {
	return func(r *remote) {
		file := filepath.Join(r.dir, "main.hcl")
		require.NoError(r, os.WriteFile(file, []byte(strings.ReplaceAll(read(file), old, text)), 0o600))
	}
}
