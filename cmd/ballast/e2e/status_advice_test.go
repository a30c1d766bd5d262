package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/sandbox"
	"ballast/test/given"
)

func (r *remote) expectNot(o outcome, words string) {
	r.Helper()
	assert.NotContains(r, o.String(), words)
}

func TestAHealthyStatusFitsFifteenLines(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: inRacks("", "", "", "", "", "")}, func(r *remote) {
		o := r.expect(exitDone, "status", "Cluster lab: all partitions are healthy.")
		lines := strings.Split(strings.TrimSpace(o.out), "\n")
		assert.LessOrEqual(t, len(lines), 15, "%s", o)
		for _, line := range lines {
			assert.LessOrEqual(t, len(line), 80, line)
		}
	})
}

func TestAFailedRackOrSiteIsOneCauseWithOneRemedy(t *testing.T) {
	t.Parallel()
	const sites = `
		site "x" { racks = ["a"] }
		site "y" { racks = ["b", "c"] }`
	for want, s := range map[string]scene{
		`Rack "b" is down (brokers 3, 4)`: {before: inRacks("a", "a", "b", "b")},
		`Site "y" is down (brokers 3, 4)`: {before: inRacks("a", "a", "b", "c"), hcl: sites},
		"Broker 3 is down":                {before: inRacks("a", "b", "b", "b")},
	} {
		t.Run(want, func(t *testing.T) {
			onRemote(t, s, func(r *remote) {
				r.perform(steps(stopping(3, 4)))
				o := r.succeed("status")
				assert.Regexp(t, "^Cluster lab: "+regexp.QuoteMeta(want), o.out)
				assert.Equal(t, 1, strings.Count(o.out, "ballast apply"), "want one remedy:\n%s", o)
			})
		})
	}
}

func TestAPauseWaitsForTheFailoverOfAnyBroker(t *testing.T) {
	t.Parallel()
	for _, id := range given.On(1, 2, 3, 4) {
		onRemote(t, scene{before: withJournal}, func(r *remote) {
			r.succeed("pause")
			r.network.Forward(forwardedPort, r.address(id%4+1))
			require.NoError(r, r.KillBroker(id))
			r.succeed("pause")
		})
	}
}

func TestAQuotaThatBlocksTheJournalIsNamed(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withJournal}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Throttle: time.Second, Rewrite: func(resp kmsg.Response) {
			resp.(*kmsg.FetchResponse).Topics = nil
		}})
		o := r.exitsWith(exitError, "pause")
		assert.Contains(t, o.errOut, "request_percentage", "want the quota named")
	})
}

func TestADeadBrokerThatComesBackIsACause(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: `broker "4" { dead = true }`}, func(r *remote) {
		r.perform(steps(stopping(4), starting(4)))
		r.expectNot(r.expect(exitDone, "status", "Cluster lab: Broker 4 is alive, but declared dead"), "ballast elect")
	})
}

func TestAnotherToolsMoveToADeadBrokerIsCancelledAlone(t *testing.T) {
	t.Parallel()
	const command = `echo '{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,4,3]}]}' | ` +
		"kafka-reassign-partitions --bootstrap-server " + forwardedPort + " --cancel --preserve-throttles"
	onRemote(t, scene{hcl: `
		broker "4" { dead = true }
		apply { gate_timeout = "20s" }`}, func(r *remote) {
		r.perform(steps(foreignMove, stopping(4)))
		for _, line := range []string{"status", "plan", applyAll} {
			o := r.run(line)
			assert.Contains(t, o.out, command, line)
			r.expectNot(o, "cancel -all")
		}
	})
}

func TestTheAdviceForALostPartitionNamesItAndNoWiderTarget(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{
		before: withTopic("logs", given.On(4, 2)),
		hcl: `
			topic "logs" {}
			broker "4" { dead = true }`,
	}, func(r *remote) {
		r.perform(steps(stopping(2, 4), starting(2)))
		r.expectNot(r.succeed("plan -target broker.4"), "topic.logs")
		r.expect(exitDone, "status",
			"To run the election: kafka-leader-election --bootstrap-server "+forwardedPort+
				" --election-type unclean --topic logs --partition 0")
	})
}

func TestStatusNamesTheBestSurvivor(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withTopic("logs", given.On(1, 4, 2)), hcl: `broker "4" { dead = true }`}, func(r *remote) {
		r.perform(steps(stopping(1)))
		require.NoError(r, r.Fill("logs", 0, 1_000_000))
		r.perform(steps(stopping(2, 4), starting(1), starting(2)))
		r.expect(exitDone, "status", "For logs-0, that is probably broker 2", `{"topic":"logs","partition":0,"replicas":[2,1]}`)
	})
}

func TestElectReportsAPartitionWithoutALeader(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withTopic("logs", given.On(4))}, func(r *remote) {
		r.perform(steps(stopping(4)))
		r.expect(exitError, "elect -auto-approve", "logs-0: has no leader", "ballast status")
		r.perform(steps(stopping(1), starting(1), passing(time.Minute)))
		r.expect(exitPartWay, "elect -auto-approve", "Elected", "logs-0: it has no leader")
	})
}

func TestNoAdviceContinuesAWithdrawnDrain(t *testing.T) {
	t.Parallel()
	for _, left := range []string{"", `broker "3" { drain = false }`, `broker "3" { leaders = false }`} {
		onRemote(t, scene{hcl: `broker "3" { drain = true }`}, func(r *remote) {
			r.perform(steps(running(exitDone, "pause"), running(exitPartWay, applyAll), writing("main.hcl", remoteConfig+left)))
			for _, line := range []string{"unpause", "status"} {
				r.expectNot(r.expect(exitDone, line, "The files no longer ask for that plan"), "ballast apply")
			}
		})
	}
}

func TestDriftAdvisesABalanceOnlyAfterTheOtherChanges(t *testing.T) {
	t.Parallel()
	uneven := func(o *sandbox.Options) {
		withTopic("other", given.On(1), given.On(1), given.On(1), given.On(1))(o)
		withSizes("other", 1e11, 1e11, 1e11, 1e11)(o)
	}
	onRemote(t, scene{before: uneven, hcl: balancesDisks + `topic "other" { partitions = 5 }`}, func(r *remote) {
		r.expectNot(r.expect(exitChanges, "drift", "the load is uneven"), "-target balance")
	})
}

func TestDriftAdvisesToFinishADrainThatLeftPartitionsOut(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: `broker "3" { drain = true }`}, func(r *remote) {
		r.perform(steps(running(exitDone, "pause"), stopping(4), running(exitPartWay, applyAll), starting(4),
			running(exitDone, "unpause")))
		r.expect(exitChanges, "drift", "To finish: ballast apply -target broker.3")
	})
}
