package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/wait"
)

// clientAssignors maps the name of an assignor to its implementation in franz-go.
var clientAssignors = map[string]kgo.GroupBalancer{
	"range": kgo.RangeBalancer(), "roundrobin": kgo.RoundRobinBalancer(),
	"sticky": kgo.StickyBalancer(), "cooperative-sticky": kgo.CooperativeStickyBalancer(),
	serverSideAssignor: kgo.StickyBalancer(),
}

// serverSideAssignor is the assignor of groups that the coordinator assigns (KIP-848).
const serverSideAssignor = "uniform"

// joinGroup implements the script command `join GROUP ASSIGNOR TOPIC,… N` with joinMembers.
func joinGroup(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: join GROUP ASSIGNOR TOPIC,… N")
	}
	n, err := strconv.Atoi(args[3])
	ts.Check(err)
	joinMembers(ts.Value("test").(testing.TB), strings.Split(ts.Getenv("BALLAST_BOOTSTRAP"), ","), args[0],
		args[1], args[2], n)
}

// joinMembers starts n consumers with the instance ids i1, i2, … and waits until their group is stable.
// topics is a comma-separated list.
func joinMembers(t testing.TB, bootstrap []string, group, assignor, topics string, n int) {
	t.Helper()
	for i := range n {
		opts := []kgo.Opt{
			kgo.SeedBrokers(bootstrap...), kgo.ConsumerGroup(group), kgo.InstanceID(fmt.Sprintf("i%d", i+1)),
			kgo.ConsumeTopics(strings.Split(topics, ",")...), kgo.Balancers(clientAssignors[assignor]),
			kgo.HeartbeatInterval(100 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond),
			kgo.MetadataMaxAge(300 * time.Millisecond),
		}
		if assignor == serverSideAssignor {
			opts = append(opts, kgo.ServerSideBalancer())
		}
		m, err := kgo.NewClient(opts...)
		require.NoError(t, err)
		t.Cleanup(m.Close)
	}
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: bootstrap})
	require.NoError(t, err)
	defer client.Close()
	wait.Until(t, "group "+group+" is stable", func() bool {
		got, errs, err := client.DescribeGroups(t.Context(), []state.GroupListing{{Name: group}})
		return err == nil && errs[0] == nil && got[0].State == state.GroupStable && len(got[0].Members) == n
	})
}
