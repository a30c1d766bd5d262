package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestWhichPlansAddARisk(t *testing.T) {
	newTopic := func(lines string) string {
		return declaring("new", "partitions = 2\nreplication_factor = 3\nmin_insync_replicas = 2\n"+lines)
	}
	for name, test := range map[string]struct {
		racks int
		hcl   string
		want  bool
	}{
		"fewer replicas":         {3, declaring("a", "replication_factor = 2\nmin_insync_replicas = 2"), true},
		"a lower min ISR":        {3, declaring("a", "min_insync_replicas = 1"), true},
		"two racks of three":     {3, newTopic(`replicas { racks = ["a", "b"] }`), true},
		"one rack of two":        {2, newTopic(`replicas { racks = ["a"] }`), true},
		"a new topic":            {3, newTopic(""), false},
		"a new topic, two racks": {2, newTopic(""), false},
		"more partitions":        {2, declaring("a", "partitions = 2\nmin_insync_replicas = 2"), false},
		"a demotion":             {3, `broker "1" { leaders = false }`, false},
		"unclean elections": {
			3, declaring("a", "min_insync_replicas = 2\nconfig = { \"unclean.leader.election.enable\" = true }"), true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			live := given.WithOverrides(topic("a", given.On(1, 2, 3)), state.MinISRConfig, "2")
			p := planOf(loadHCL(t, test.hcl), given.Cluster(6, test.racks, live))
			noErrors(t, p)
			assert.Equal(t, test.want, p.AddsRisk(), "%s", codes(p))
		})
	}
}

func granting(resource, operation, more string) string {
	return fmt.Sprintf("allow {\nresources = [%q]\noperations = [%q]\n%s\n}\n", resource, operation, more)
}

func TestAGrantThatNoNameLimitsIsWide(t *testing.T) {
	for grant, isWide := range map[[2]string]bool{
		{"cluster", "Alter"}: true, {"cluster", "Create"}: true, {"group:*", "Read"}: true,
		{"transactional_id:*", "Write"}: true, {"cluster", "IdempotentWrite"}: false, {"cluster", "Describe"}: false,
		{"group:*", "Describe"}: false, {"group:new-*", "Read"}: false,
	} {
		p := planOf(loadHCL(t, "principal \"User:new\" {\n"+granting(grant[0], grant[1], "")+"}"), clusterInUse())
		assert.Equal(t, isWide, reports(p, "wide_access"), grant)
	}
}

func TestANarrowerGrantAffectsClients(t *testing.T) {
	const oneHost = `hosts = ["192.0.2.7"]`
	write, transact := granting("topic:fed", "Write", ""), granting("transactional_id:feed", "Write", "")
	denying := func(resource, op string) string { return "deny" + granting(resource, op, "")[len("allow"):] }
	for name, test := range map[string]struct{ rules, want string }{
		"one host":            {granting("topic:fed", "Write", oneHost) + transact, `"fed" from some hosts, which is in use`},
		"no Describe":         {write + transact + denying("topic:fed", "Describe"), `"fed", which is in use`},
		"one host for the id": {write + granting("transactional_id:feed", "Write", oneHost), `"fed" in transactions`},
		"no Delete":           {write + transact + denying("topic:fed", "Delete"), ""},
		"more operations":     {granting("topic:fed", "All", "") + transact, ""},
		"a wider id":          {write + granting("transactional_id:fe*", "Write", ""), ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := clusterInUse()
			s.Access.ACLs = state.SortedACLs(s.Access.ACLs,
				[]state.ACL{allowance("User:feed", state.OpWrite, state.OnTransactionalID, "feed")})
			p := planOf(loadHCL(t, "principal \"User:feed\" {\n"+test.rules+"}"), s)
			if test.want == "" {
				assert.False(t, reports(p, "revoked_access_in_use"), "%s", codes(p))
			} else {
				assert.Contains(t, diagnostic(t, p, "revoked_access_in_use").Summary, test.want)
			}
		})
	}
}

func TestWhatAPlanSaysOfAnEdit(t *testing.T) {
	mirrored := func(s *state.Snapshot) {
		s.Topics = append(s.Topics, topic("mm2-offset-syncs.dr.internal", given.On(1, 2, 3)))
	}
	stampedByBrokers := func(retentionMs string) func(*state.Snapshot) {
		return func(s *state.Snapshot) {
			given.WithOverrides(*s.Topic("busy"), "message.timestamp.type", "LogAppendTime", "retention.ms", retentionMs)
		}
	}
	byProducers := declaring("busy", "ignore_config = [\"retention.ms\"]\n"+
		`config = { "message.timestamp.type" = "CreateTime" }`)
	history := func(partitions int, config string) string {
		return declaring("schemahistory.crm",
			fmt.Sprintf("partitions = %d\nreplication_factor = 3\nconfig = { %s }", partitions, config))
	}
	const forever = `"retention.ms" = -1`
	for name, test := range map[string]struct {
		hcl   string
		setup func(*state.Snapshot)
		// says is a part of the warning with the code, or "" if there must be none.
		code, says string
	}{
		"a codec for consumers": {configuring("read", "compression.type", "zstd"), nil, "codec_changed", `"app"`},
		"a codec for nobody":    {configuring("busy", "compression.type", "zstd"), nil, "codec_changed", ""},
		"a default codec":       {lowerDefault("compression.type", "zstd"), nil, "codec_changed", "inherits"},
		"larger mirrored records": {
			configuring("busy", "max.message.bytes", "9MB"), mirrored, "mirror_changed", "on the target",
		},
		"unclean elections on a mirror": {configuring("east.busy", state.UncleanElection, "true"), func(s *state.Snapshot) {
			s.Topics = append(s.Topics, topic("east.busy", given.On(1, 2, 3)), topic("east.checkpoints.internal", given.On(1, 2, 3)))
			slices.SortFunc(s.Topics, func(a, b state.Topic) int { return strings.Compare(a.Name, b.Name) })
		}, "mirror_changed", ""},
		"larger records":           {configuring("busy", "max.message.bytes", "9MB"), nil, "mirror_changed", ""},
		"smaller mirrored records": {configuring("busy", "max.message.bytes", "1kB"), mirrored, "mirror_changed", ""},
		"old timestamps expire":    {byProducers, stampedByBrokers("60000"), "old_timestamps_expire", "allow_data_loss"},
		"old timestamps stay":      {byProducers, stampedByBrokers("-1"), "old_timestamps_expire", ""},
		"old timestamps weaken a compaction lag": {byProducers, func(s *state.Snapshot) {
			stampedByBrokers("-1")(s)
			given.WithDefaults(*s.Topic("busy"), state.CleanupPolicy, "compact", state.MinCompactionLag, "60000")
		}, "old_timestamps_expire", "allow_data_loss"},
		"no room for a marker": {
			configuring("busy", "max.message.bytes", "77"), nil, "max_message_bytes_lowered", "revoke their Write",
		},
		"room for a marker": {
			configuring("busy", "max.message.bytes", "78"), nil, "max_message_bytes_lowered", "batch.size",
		},
		"an expiring history": {history(1, ""), nil, "special_topic", "Debezium"},
		"a compacted history": {history(1, forever+`, "cleanup.policy" = "compact"`), nil, "special_topic", "Debezium"},
		"a split history":     {history(6, forever), nil, "special_topic", "Debezium"},
		"a correct history":   {history(1, forever), nil, "special_topic", ""},
		"a deletion with its grants": {
			deleting("read") + `principal "User:app" {}`, nil, "deleted_topic_in_use", `by its name or a prefix: "User:app"`,
		},
		"an idle topic with its grants": {deleting("granted") + `principal "User:ops" {}`, nil, "deleted_topic_in_use", ""},
		"a grant without effect": {
			"principal \"User:new\" {\n" + granting("group:g", "Write", "") + "}", nil, "grant_without_effect", "no such",
		},
		"such a grant, if the ACLs were not read": {
			"principal \"User:new\" {\n" + granting("group:g", "Write", "") + "}",
			func(s *state.Snapshot) { s.Access = nil }, "grant_without_effect", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := clusterInUse()
			if test.setup != nil {
				test.setup(s)
			}
			require.NoError(t, s.Normalize())
			p := planOf(loadHCL(t, test.hcl), s)
			noErrors(t, p)
			found := lists.Filter(p.Diagnostics, func(d diag.Diagnostic) bool { return slices.Contains(d.Codes(), diag.Code(test.code)) })
			if test.says == "" {
				assert.Empty(t, found)
			} else {
				require.NotEmpty(t, found, "%s", codes(p))
				assert.Contains(t, found[0].Detail, test.says)
			}
		})
	}
}

func TestLeavingLogAppendTimeNeedsConsentIfRecordsExpire(t *testing.T) {
	const createTime = `"message.timestamp.type" = "CreateTime"`
	for name, c := range map[string]struct {
		before, configs, consent string
		isRefused                bool
	}{
		"a week":              {state.LogAppendTime, createTime + `, "retention.ms" = "7d"`, "", true},
		"an inherited week":   {state.LogAppendTime, createTime, "", true},
		"with consent":        {state.LogAppendTime, createTime, createTime, false},
		"with another":        {state.LogAppendTime, createTime, `"retention.ms" = "7d"`, true},
		"no limit on age":     {state.LogAppendTime, createTime + `, "retention.ms" = -1`, "", false},
		"only compaction":     {state.LogAppendTime, createTime + `, "cleanup.policy" = "compact"`, `"cleanup.policy" = "compact"`, false},
		"the other direction": {"CreateTime", `"message.timestamp.type" = "LogAppendTime"`, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			live := clusterInUse()
			given.WithOverrides(*live.Topic("idle"), state.TimestampType, c.before)
			given.WithDefaults(*live.Topic("idle"), state.MinCompactionLag, "0")
			lines := "config = { " + c.configs + " }"
			if c.consent != "" {
				lines += "\nallow_data_loss = { " + c.consent + " }"
			}
			p := planOf(loadHCL(t, declaring("idle", lines)), live)
			assert.Equal(t, c.isRefused, plans.ChangesWithoutConsent(p) != nil)
			assert.Equal(t, c.isRefused, plans.UnconsentedLosses(p.ChangeOf("idle"), live) != nil, "apply checks it again")
		})
	}
}

func TestADefaultThatLeavesLogAppendTimeNeedsConsent(t *testing.T) {
	live := clusterInUse()
	given.WithDefaults(*live.Topic("idle"), state.TimestampType, state.LogAppendTime)
	p := planOf(loadHCL(t, `broker_defaults { config = { "log.message.timestamp.type" = "CreateTime" } }`), live)
	require.Len(t, plans.ValueChangesWithoutConsent(p), 1)
	assert.Equal(t, `new records with timestamps older than 7 days in topic "idle"`, p.Values[0].Values[0].DescribeLoss())
}

func TestLogAppendTimeEndsTogetherWithTheLimitOnAge(t *testing.T) {
	live := clusterInUse()
	given.WithOverrides(*live.Topic("idle"), state.TimestampType, state.LogAppendTime)
	p := planOf(loadHCL(t, declaring("idle", `allow_data_loss = { "retention.bytes" = "1GB" }
		config = { "message.timestamp.type" = "CreateTime", "retention.ms" = -1, "retention.bytes" = "1GB" }`)), live)
	assert.Len(t, p.Steps, 1)
}
