package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/wait"
)

const keepsJournal = `
principal "User:ANONYMOUS" {
  reads  = ["ballast-journal"]
  writes = ["ballast-journal"]
  groups = ["ballast-journal"]
}
`

var monitorsTopics = ruleOf("monitor", "allow", "Describe", "topic:*") + keepsJournal

// printedBlocks returns the principal blocks that release a first ACL, with a principal for each placeholder.
var printedBlocks = e2etest.PrintedBlocks

// withIdleTopics is like withOpenClients, and adds topics without any traffic.
func withIdleTopics(names ...string) func(*sandbox.Options) {
	return func(o *sandbox.Options) {
		for _, name := range names {
			withTopic(name, given.On(1, 2, 3))(o)
		}
		withOpenClients(o)
	}
}

func TestAStreamsApplicationGetsItsInternalTopics(t *testing.T) {
	t.Parallel()
	const changelog, repartition = "ship-counts-changelog", "ship-counts-repartition"
	for owns, topics := range map[string][]string{
		`["ship-*"]`: {changelog, repartition},
		`["ship-counts-changelog", "ship-counts-repartition"]`: {changelog, repartition, "ship-secrets"},
	} {
		onRemote(t, scene{before: withIdleTopics(topics...), hcl: monitorsTopics}, func(r *remote) {
			o := r.expect(exitPartWay, "apply -auto-approve -target principal.*",
				"owns = "+owns, `transactional_ids = ["ship-*"]`)
			r.declareIn("", printedBlocks(t, o.out+o.errOut))
			r.expect(exitDone, "apply -auto-approve -target principal.*", `All on topic "ship-`)
		})
	}
}

func TestAnAdministratorsGrantDoesNotReleaseAStreamsApplication(t *testing.T) {
	t.Parallel()
	hcl := ruleOf("admin", "allow", "All", "topic:*") + keepsJournal + shopWritesA + shippingReadsA
	onRemote(t, scene{before: withIdleTopics("ship-counts-changelog"), hcl: hcl}, func(r *remote) {
		r.expect(exitPartWay, "apply -auto-approve -target principal.*", `Kafka Streams application "ship"`)
	})
}

func TestAFirstACLWaitsForTheGrantsOfTheBrokers(t *testing.T) {
	t.Parallel()
	cluster := func(o *sandbox.Options) {
		withIdleTopics("__remote_log_metadata", "dlq.jobs")(o)
		given.WithOverrides(*o.Snapshot.Topic("dlq.jobs"), state.TakesDeadLettersConfig, "true")
		o.Snapshot.Access.ACLs = []state.ACL{onCluster("User:kafka", state.OpClusterAction)}
	}
	const keeps = "principal \"User:kafka\" {\nallow {\nresources = [\"cluster\"]\noperations = [\"ClusterAction\"]\n}\n}\n"
	onRemote(t, scene{before: cluster, hcl: monitorsTopics + keeps + shopWritesA + shippingReadsA}, func(r *remote) {
		o := r.expect(exitPartWay, "apply -auto-approve -target principal.*",
			`the brokers on topics "__remote_log_metadata", "dlq.jobs"`, `reads = ["__remote_log_metadata"]`)
		r.declareIn("", printedBlocks(t, o.out+o.errOut))
		r.expect(exitDone, "apply -auto-approve -target principal.*")
	})
}

func TestBrokersWithACLsNeedWriteOnADeadLetterTopic(t *testing.T) {
	t.Parallel()
	const lacksWrite = `Topic "dlq.jobs" does not allow Write to the brokers' principal "User:kafka"`
	cluster := func(o *sandbox.Options) { given.WithACLs(o.Snapshot, onCluster("User:kafka", state.OpClusterAction)) }
	queue := groupWith(queueName, fromEarliest, deadLettersTo("dlq.jobs")) + deadLetterTopic("dlq.jobs")
	onRemote(t, scene{before: cluster, hcl: queue}, func(r *remote) {
		r.expect(exitDone, "apply -auto-approve", lacksWrite)
		r.expect(exitDone, "status -full", lacksWrite)
		r.declareIn("", `principal "User:kafka" { writes = ["dlq.jobs"] }`+"\n"+
			ruleOf("kafka", "allow", "ClusterAction", "cluster"))
		assert.NotContains(t, unwrapped(r.expect(exitDone, "apply -auto-approve").out), lacksWrite)
		assert.NotContains(t, unwrapped(r.expect(exitDone, "status -full").out), lacksWrite)
	})
	onRemote(t, scene{hcl: queue}, func(r *remote) {
		assert.NotContains(t, r.expect(exitDone, "plan").out, "brokers_lack_access", "super users need no ACLs")
	})
}

func TestTopicsSaysThatEverybodyCanUseAnOpenTopic(t *testing.T) {
	t.Parallel()
	cluster := func(o *sandbox.Options) {
		withOpenClients(o)
		o.Snapshot.Access.ACLs = []state.ACL{readACL("User:etl", "orders")}
	}
	onRemote(t, scene{before: cluster}, func(r *remote) {
		r.expect(exitDone, "topics -topic a", "Readers: everybody, because no ACL protects it")
		r.expect(exitDone, "topics -topic orders", "Writers: none in the ACLs", "Readers: User:etl")
		r.expect(exitDone, "topics", "ship everybody everybody", "- etl", "Everybody can use a topic that no ACL protects")
		checkSchema(t, schemaOf(t, "topics"), "the list", r.expect(exitDone, "topics -json", `"open": true`).out)
	})
}

func TestAGrantForOtherHostsReleasesNoFirstACL(t *testing.T) {
	b := newBranchWithOpenClients(t)
	member, err := kgo.NewClient(kgo.SeedBrokers(b.box.Bootstrap()...), kgo.ConsumerGroup("ship"), kgo.ConsumeTopics("a"))
	require.NoError(t, err)
	defer member.Close()
	wait.Until(t, "the member has joined", func() bool {
		_, generation := member.GroupMetadata()
		return generation > 0
	})
	from := func(host string) string {
		return shopWritesA + blockWith(`principal "User:shipping"`, blockWith("allow",
			`resources = ["topic:a", "group:ship"]`, `operations = ["Read"]`, `hosts = ["`+host+`"]`))
	}
	b.commit(from("192.0.2.7"))
	assert.Contains(t, unwrapped(b.apply(exitPartWay, "")), "Members run on 127.0.0.1")
	b.commit(from("127.0.0.1"))
	b.apply(exitDone, "")
}

func TestALagThatTheBrokersMayNotReadIsNotBlamedOnBallast(t *testing.T) {
	t.Parallel()
	queue := func(o *sandbox.Options) {
		withOpenClients(o)
		o.Snapshot.Topic("a").ShareGroups = []string{"ship"}
	}
	onRemote(t, scene{before: queue}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: kmsg.DescribeShareGroupOffsets.Int16(), Rewrite: func(resp kmsg.Response) {
			topic := resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics[0]
			topic.Partitions[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
		}})
		o := r.expect(exitDone, "topics", `their own principal needs Describe on topic "a"`)
		assert.NotContains(t, o.String(), "kafka-acls")
	})
}

func TestTheUsersOfCIGetEachCauseOfALockoutOnce(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withOpenClients, hcl: e2etest.FileOfTheGuideToCI(t, "ballast-users.hcl")}, func(r *remote) {
		said := unwrapped(r.expect(exitError, "plan", "2 errors").String())
		assert.Equal(t, 1, strings.Count(said, "This plan can lock the brokers out"))
		assert.Equal(t, 2, strings.Count(said, "allow_cluster_lockout = true"), "each block needs its consent")
		assert.Equal(t, 1, strings.Count(said, "To keep its access to the journal"))
	})
}
