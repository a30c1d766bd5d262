package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// These tests change a freshly imported cluster by hand, in ways that no block manages.

const (
	brokerRetention = "log.retention.ms"
	shopAndPay      = "team \"shop\" { topics = [\"shop.*\"] }\nteam \"pay\" { topics = [\"pay.*\"] }\n"
)

// importTeams imports three brokers with the teams shop and pay. Each has one topic, which its user reads. The edit
// makes the cluster differ from the imported one.
func importTeams(t *testing.T, edit func(*state.Snapshot)) *branch {
	t.Parallel()
	cluster := func() *state.Snapshot {
		s := given.WithACLs(sandbox.Empty(3, 3), readACL("User:pay", "pay.events"), readACL("User:shop", "shop.events"))
		s.Topics = []state.Topic{given.Topic("pay.events", given.On(1, 2, 3)), given.Topic("shop.events", given.On(2, 3, 1))}
		return s
	}
	imported := startBranch(t, cluster())
	imported.write("teams.hcl", shopAndPay)
	imported.ballast(exitDone, "Imported", "import")
	imported.ballast(exitDone, "No drift.", "drift", "-include", "undeclared")
	changed, before := cluster(), imported.box.Bootstrap()[0]
	edit(changed)
	imported.box = startChecked(t, sandbox.Options{Snapshot: changed, Speed: 1000})
	imported.write("cluster.hcl", strings.Replace(imported.read("cluster.hcl"), before, imported.box.Bootstrap()[0], 1))
	return imported
}

// onBrokers returns the edit that gives some brokers a config.
func onBrokers(source state.ConfigSource, key, value string, ids ...state.BrokerID) func(*state.Snapshot) {
	return func(s *state.Snapshot) {
		for _, id := range ids {
			if s.Broker(id).Config == nil {
				s.Broker(id).Config = map[string]state.ConfigValue{}
			}
			s.Broker(id).Config[key] = state.ConfigValue{Value: value, Source: source}
		}
	}
}

func override(key, value string, ids ...state.BrokerID) func(*state.Snapshot) {
	return onBrokers(state.SourceBroker, key, value, ids...)
}

func addingACLs(acls ...state.ACL) func(*state.Snapshot) {
	return func(s *state.Snapshot) { s.Access.ACLs = append(s.Access.ACLs, acls...) }
}

func together(all ...func(*state.Snapshot)) func(*state.Snapshot) {
	return func(s *state.Snapshot) {
		for _, edit := range all {
			edit(s)
		}
	}
}

// adviceIn returns the first remedy with a purpose. It must declare whole blocks, if anything.
var adviceIn = e2etest.AdviceIn

// followDeclaring follows a remedy of drift that needs none of Kafka's tools.
func (b *branch) followDeclaring(purpose string) {
	b.Helper()
	a := adviceIn(b.T, b.ballast(exitChanges, purpose, "drift", "-include", "undeclared"), purpose)
	b.write(a.File, a.HCL)
	if len(a.Command) > 0 {
		require.Equal(b, "ballast", a.Command[0])
		args := a.Command[1 : len(a.Command)-1]
		if args[0] == "apply" {
			args = append(args, "-auto-approve")
		}
		b.ballast(exitDone, "", args...)
	}
}

func TestWhichChangesByHandAreDifferences(t *testing.T) {
	quota := func(names ...string) func(*state.Snapshot) {
		return func(s *state.Snapshot) { limitProducers(s, names...) }
	}
	for name, c := range map[string]struct {
		edit func(*state.Snapshot)
		code int
		says string
	}{
		"a retention on one broker": {
			override(brokerRetention, anHour, 2), exitChanges,
			`inherited there by topics "pay.events", "shop.events". It is 1 hour on broker 2; 7 days on brokers 1, 3`,
		},
		"a retention on all brokers": {override(brokerRetention, anHour, 1, 2, 3), exitDone, "brokers 1, 2, 3 have their own"},
		"a retention that another broker has in its file": {
			together(override(brokerRetention, anHour, 1, 2), onBrokers(state.SourceStatic, "log.retention.hours", "1", 3)),
			exitDone, "1 value is not declared",
		},
		"a key that no topic inherits": {override("num.io.threads", "9", 2), exitDone, "its own num.io.threads (9)"},
		"a default that the block omits": {
			onBrokers(state.SourceCluster, "max.connections", "500", 1), exitDone, "max.connections is 500",
		},
		"a quota of a declared user": {quota("User:pay"), exitChanges, `limits principal "User:pay"`},
		"a quota of its client id":   {quota("User:pay/client_id:a"), exitChanges, `limits principal "User:pay"`},
		"a default quota":            {quota("client_id:*"), exitChanges, "affects every user"},
		"a quota to lift": {
			quota("User:pay/client_id:*"), exitChanges, "--alter --user pay --client-defaults --delete-config producer_byte_rate",
		},
		"a quota of an unknown user":   {quota("User:eve"), exitDone, `quota "User:eve"`},
		"a quota of somebody's client": {quota("User:*/client_id:a"), exitDone, "1 value is not declared"},
		"a DENY of a declared grant":   {addingACLs(denied(readACL("User:pay", "*"))), exitChanges, "blocks a grant"},
		"a DENY of something else":     {addingACLs(denied(readACL("User:pay", "shop.events"))), exitDone, "DENY Read"},
		"an unknown administrator": {
			addingACLs(onCluster("User:eve", state.OpAll)), exitDone, "It can grant itself any permission",
		},
		"a team's user as an administrator": {
			addingACLs(onCluster("User:ANONYMOUS", state.OpAll), onCluster("User:pay", state.OpAll)), exitChanges,
			"--remove --cluster --allow-principal User:pay",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := importTeams(t, c.edit)
			assert.NotContains(t, b.ballast(c.code, c.says, "drift"), "allow_cluster_lockout")
			b.ballast(exitChanges, "Drift", "drift", "-include", "undeclared")
			b.ballast(exitDone, "No changes", "plan")
			b.ballast(exitDone, "", "check")
			said := b.ballast(exitDone, "", "import", "-update", "-topic", "pay.events")
			assert.Equal(t, c.code == exitChanges, strings.Contains(said, "The import leaves 1 difference"), said)
		})
	}
}

func TestTheAdviceEndsWhatIsUndeclared(t *testing.T) {
	for name, edit := range map[string]func(*state.Snapshot){
		"a default quota":         func(s *state.Snapshot) { limitProducers(s, "User:*") },
		"grants across teams":     addingACLs(readACL("User:shop", "pay.events"), readACL("User:shop", "pay.other")),
		"a grant on all topics":   addingACLs(readACL("User:shop", "*")),
		"an undeclared principal": addingACLs(readACL("User:eve", "pay.events")),
		"everybody":               addingACLs(readACL(state.AnyUser, "*")),
		"a DENY":                  addingACLs(denied(readACL(state.AnyUser, "pay.events"))),
	} {
		for _, purpose := range []string{"To keep it", "To undo it"} {
			t.Run(name+"/"+purpose, func(t *testing.T) {
				b := importTeams(t, edit)
				b.followDeclaring(purpose)
				b.ballast(exitDone, "No drift.", "drift", "-include", "undeclared")
				live := b.box.Snapshot()
				isUndone := len(live.ACLs()) == 2 && len(live.Entities(state.Quotas)) == 0
				assert.Equal(t, purpose == "To undo it", isUndone)
			})
		}
	}
}

func TestNoAdviceRevokesAnACLThatItDoesNotName(t *testing.T) {
	b := importTeams(t, addingACLs(readACL("User:shop", "*"), readACL("User:shop", "of-no-team")))
	undo := adviceIn(t, b.ballast(exitChanges, "1 difference", "drift"), "To undo it")
	assert.Empty(t, undo.HCL)
	assert.Contains(t, strings.Join(undo.Command, " "), "--remove --topic * --resource-pattern-type literal")
}

func TestABrokersOverrideIsRemovedOnlyWithoutALoss(t *testing.T) {
	const aDay = "86400000"
	for name, c := range map[string]struct {
		edit func(*state.Snapshot)
		loss string
	}{
		"a shorter retention": {edit: override(brokerRetention, aDay, 2)},
		"a longer retention":  {override(brokerRetention, "-1", 2), "older than 7 days"},
		"a shorter one in its file": {
			together(override(brokerRetention, aDay, 2), onBrokers(state.SourceStatic, "log.retention.hours", "2", 2)),
			"older than 2 hours",
		},
		"a shorter default of the cluster": {
			together(override(brokerRetention, aDay, 2), onBrokers(state.SourceCluster, brokerRetention, anHour, 1)),
			"older than 1 hour",
		},
		"two values that protect each other": {
			together(override(brokerRetention, "-1", 2), override("log.cleanup.policy", "compact", 2)), "older than 7 days",
		},
	} {
		t.Run(name, func(t *testing.T) {
			out := importTeams(t, c.edit).ballast(exitChanges, c.loss, "drift")
			assert.Equal(t, c.loss == "", strings.Contains(out, "--delete-config"), out)
		})
	}
}

func TestTheConfigOnItsTopicsMakesABrokersValueRemovable(t *testing.T) {
	b := importTeams(t, override(brokerRetention, "-1", 2))
	b.ballast(exitChanges, `"retention.ms" = "-1"`, "drift")
	b.write("keep.hcl", "defaults \"all\" {\ntopics = [\"*\"]\nconfig = { \"retention.ms\" = \"-1\" }\n}\n")
	b.ballast(exitDone, "2 configs changed", "apply", "-auto-approve")
	b.ballast(exitDone, "--delete-config "+brokerRetention, "drift", "-full")
}

func TestTheAdvisedRetentionIsTheLongestOfAnyBroker(t *testing.T) {
	inFile := onBrokers(state.SourceStatic, "log.retention.hours", "2", 2)
	b := importTeams(t, together(override(brokerRetention, "86400000", 2), inFile))
	b.ballast(exitChanges, `"retention.ms" = "604800000"`, "drift")
}

func TestTheLongestRetentionOfAnyBrokerNeedsNoConsent(t *testing.T) {
	for where, hcl := range map[string]string{
		"on the topics":      "defaults \"all\" {\ntopics = [\"*\"]\nconfig = { \"retention.ms\" = %q }\n}\n",
		"in broker_defaults": "broker_defaults {\nconfig = { \"min.insync.replicas\" = 1, \"log.retention.ms\" = %q }\n}\n",
	} {
		t.Run(where, func(t *testing.T) {
			b := importTeams(t, override(brokerRetention, thirtyDays, 2))
			declare := func(value string) { b.write("broker-defaults.hcl", fmt.Sprintf(hcl, value)) }
			declare("29d")
			b.ballast(exitError, "allow_data_loss", "apply", "-auto-approve")
			declare("30d")
			require.NoError(t, b.box.StopBroker(3))
			b.ballast(exitError, "allow_data_loss", "apply", "-auto-approve") // That broker may keep more.
			require.NoError(t, b.box.RestartBroker(3))
			b.ballast(exitDone, "Done", "apply", "-auto-approve")
			b.ballast(exitDone, "No drift", "drift")
		})
	}
}

func TestAValueOfMostBrokersIsGivenToTheRest(t *testing.T) {
	const size = "message.max.bytes"
	for name, c := range map[string]struct {
		edit func(*state.Snapshot)
		// removals counts the printed commands that remove the value.
		removals int
		says     string
	}{
		"a higher size":       {edit: override(size, "9000000", 1, 2), says: `"message.max.bytes" = "9000000"`},
		"a longer retention":  {edit: override(brokerRetention, thirtyDays, 1, 2), says: "To give it to all brokers"},
		"another policy":      {edit: override("log.cleanup.policy", "compact", 1, 2), says: "That can delete records"},
		"a lower size":        {override(size, "1000", 1, 2), 2, "brokers 1, 2 have their own"},
		"a shorter retention": {override(brokerRetention, anHour, 1, 2), 2, "1 difference"},
		"a size in the middle": {
			edit: together(override(size, "9000000", 1, 2), override(size, "20000000", 3)), removals: 1, says: "To give it",
		},
		"a shorter local retention": {override("log.local.retention.ms", "1000", 1, 2), 2, ""},
		"a minority":                {override(size, "9000000", 1), 1, "broker 1 has its own"},
		"a contradiction":           {override(state.MinISRConfig, "2", 1, 2), 2, "but your files say 1"},
	} {
		t.Run(name, func(t *testing.T) {
			b := importTeams(t, c.edit)
			b.write("broker-defaults.hcl", `broker_defaults { config = { "min.insync.replicas" = 1 } }`)
			out := b.ballast(exitChanges, c.says, "drift", "-full")
			assert.Equal(t, c.removals, strings.Count(out, "--delete-config"), out)
			assert.NotEqual(t, strings.Contains(out, "--broker 1"), strings.Contains(out, "To give it to all brokers"), out)
		})
	}
}

func TestALowLimitOfAllBrokersCanBeUndone(t *testing.T) {
	b := importTeams(t, override("message.max.bytes", "1000", 1, 2, 3))
	assert.Equal(t, 3, strings.Count(b.ballast(exitDone, "", "drift", "-full"), "--delete-config"))
}

func TestTheJSONNamesAllBrokersThatShareAValue(t *testing.T) {
	b := importTeams(t, override(brokerRetention, anHour, 1, 3))
	out := b.ballast(exitChanges, "", "drift", "-json")
	assert.Contains(t, strings.Join(strings.Fields(out), ""), `"brokers":[1,3]`)
}

func TestABrokersValueGetsNoAdviceThatCanDoHarm(t *testing.T) {
	down := func(ids ...state.BrokerID) func(*state.Snapshot) {
		return func(s *state.Snapshot) { given.Down(s, ids...) }
	}
	for says, edit := range map[string]func(*state.Snapshot){
		"Any common value":   override("log.cleanup.policy", "compact", 2),
		"may keep even more": together(override(brokerRetention, "2592000000", 2), down(3)),
		"Leave it until more": together(
			onBrokers(state.SourceCluster, state.MinISRConfig, "2", 2, 3), override(state.MinISRConfig, "1", 1), down(2, 3)),
	} {
		t.Run(says, func(t *testing.T) {
			_, out, _ := ballast("drift", "-full", importTeams(t, edit).dir)
			assert.Contains(t, unwrapped(out), says)
			assert.NotContains(t, out, "--delete-config")
			assert.NotContains(t, out, "To keep these records")
		})
	}
}

func TestAReportOnATeamHasWhatAffectsThatTeam(t *testing.T) {
	b := importTeams(t, together(override(brokerRetention, anHour, 2), func(s *state.Snapshot) {
		limitProducers(s, "User:pay")
		s.Access.ACLs = append(s.Access.ACLs, denied(readACL(state.AnyUser, "pay.events")))
	}))
	b.ballast(exitChanges, "3 differences", "drift", "-target", "team.pay")
	b.ballast(exitChanges, "1 difference", "drift", "-target", "team.shop")
}

func TestAcceptedValuesStayListed(t *testing.T) {
	b := importTeams(t, together(override(brokerRetention, anHour, 2), func(s *state.Snapshot) {
		limitProducers(s, "User:pay")
	}))
	b.write("main.hcl", "ignore_warning \"default_hidden\" {}\nignore_warning \"quota_undeclared\" {}\n")
	out := b.ballast(exitDone, "No drift", "drift", "-include", "undeclared")
	assert.Contains(t, out, brokerRetention)
	assert.Contains(t, out, state.ProducerRate)
}

func TestDefaultsWithoutABlockAreListedUntilTheyAreImported(t *testing.T) {
	b := importTeams(t, onBrokers(state.SourceCluster, brokerRetention, anHour, 1))
	b.write("broker-defaults.hcl", "")
	b.ballast(exitDone, "log.retention.ms is 1 hour", "drift")
	b.followDeclaring("To keep it")
	b.ballast(exitDone, "No drift.", "drift", "-include", "undeclared")
}

func TestDeniedQuotasAreNotReportedAsChecked(t *testing.T) {
	b := importTeams(t, func(s *state.Snapshot) {
		s.Values = map[string]*state.ValueSet{state.Quotas.Block: {Unreadable: "denied", Denied: true}}
	})
	metrics := filepath.Join(t.TempDir(), "drift.prom")
	b.ballast(exitError, "Not checked: quotas", "drift", "-include", "undeclared", "-metrics", metrics)
	assert.NotContains(t, read(metrics), "ballast_values_undeclared{")
}

func TestAFailedReadOfQuotasHidesNoDrift(t *testing.T) {
	b := importTeams(t, func(s *state.Snapshot) { limitProducers(s, "User:pay") })
	b.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeClientQuotas.Int16(), Code: kerr.UnknownServerError.Code})
	b.ballast(exitError, "Drift is unknown", "drift")
}

func TestADeclaredAdministratorIsDriftAndNoError(t *testing.T) {
	b := newBranch(t, `principal "User:app" { reads = ["a"] }`, readACL("User:app", "a"), onCluster("User:app", state.OpAll))
	b.ballast(exitChanges, "allow_cluster_lockout", "drift")
}

func TestDriftAdvisesNoLockoutOfAPossibleBroker(t *testing.T) {
	b := newBranch(t, `principal "User:node" {}`, onCluster("User:node", state.OpAll))
	assert.NotContains(t, b.ballast(exitChanges, "All on the cluster", "drift", "-full"), "allow_cluster_lockout")
}

func TestRetentionOnAnInternalTopicGetsAWarning(t *testing.T) {
	b := importTeams(t, func(s *state.Snapshot) {
		offsets := given.Topic("__consumer_offsets", given.On(1, 2, 3))
		s.Topics = append([]state.Topic{given.WithOverrides(offsets, state.CleanupPolicy, "compact,delete")}, s.Topics...)
	})
	metrics := filepath.Join(t.TempDir(), "drift.prom")
	b.ballast(exitDone, "--add-config cleanup.policy=compact", "drift", "-metrics", metrics)
	assert.Contains(t, read(metrics), `ballast_internal_topic_expires{cluster="lab",topic="__consumer_offsets"} 1`)
	b.ballast(exitDone, "internal_topic_expires", "status")
	assert.NotContains(t, b.ballast(exitDone, "", "plan"), "internal_topic_expires")
}

func TestReportsDoNotDependOnTheBrokerThatResponds(t *testing.T) {
	b := importTeams(t, together(override(state.MinISRConfig, "3", 3), override(state.UncleanElection, "true", 2)))
	for range 6 {
		b.ballast(exitDone, "", "check", "-without-broker", "1")
		b.ballast(exitChanges, "", "check", "-without-broker", "2") // Broker 3 would lead.
		b.ballast(exitDone, "1 on brokers 1, 2; 3 on broker 3", "topics", "-traffic", "none", "-topic", "pay.events")
		assert.Contains(t, b.ballast(exitDone, "false on brokers 1, 3", "status", "-full"), "unclean_leader_election")
	}
}

// Broker 3 already refuses writes to the partition, but its leader does not.
func TestAHigherDefaultMinISRWaitsAlthoughOneBrokerHasIt(t *testing.T) {
	b := importTeams(t, together(override(state.MinISRConfig, "3", 3), func(s *state.Snapshot) { given.Down(s, 2) }))
	b.write("broker-defaults.hcl", `broker_defaults { config = { "min.insync.replicas" = 3 } }`)
	b.write("cluster.hcl", regexp.MustCompile(`(?s)apply \{.*`).ReplaceAllString(b.read("cluster.hcl"),
		`apply { gate_timeout = "1s" }`))
	_, out, errOut := ballast("apply", "-auto-approve", "-target", "broker_defaults", b.dir)
	assert.Contains(t, out+errOut, "fewer than the new min.insync.replicas = 3")
	live, _ := b.box.Snapshot().ValuesOf(state.Entity{Block: state.BrokerDefaults.Block})
	assert.Equal(t, "1", live[state.MinISRConfig])
}

func TestATopicsHigherMinISRWaitsAlthoughOneBrokerHasIt(t *testing.T) {
	b := importTeams(t, together(override(state.MinISRConfig, "3", 3), func(s *state.Snapshot) { given.Down(s, 2) }))
	b.write("higher.hcl", blockWith(`defaults "all"`, `topics = ["*"]`, "min_insync_replicas = 3"))
	b.write("cluster.hcl", regexp.MustCompile(`(?s)apply \{.*`).ReplaceAllString(b.read("cluster.hcl"),
		`apply { gate_timeout = "1s" }`))
	b.ballast(exitPartWay, "fewer than the new min.insync.replicas = 3", "apply", "-auto-approve")
	b.checkConfig("shop.events", state.MinISRConfig, "")
}

func TestTheJSONOfDriftAgreesWithItsExitCode(t *testing.T) {
	b := newBranch(t, "")
	assert.Regexp(t, `"drifted": ?false`, b.ballast(exitDone, "", "drift", "-json"))
	assert.Regexp(t, `"drifted": ?true`, b.ballast(exitChanges, "", "drift", "-json", "-include", "undeclared"))
}
