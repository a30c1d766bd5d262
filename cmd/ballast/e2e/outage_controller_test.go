package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// forwarded are the requests that a KRaft broker passes on to the controller.
var forwarded = []kmsg.Key{
	kmsg.ListPartitionReassignments, kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.DescribeQuorum,
	kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.IncrementalAlterConfigs,
}

// failController gives all forwarded requests a fault, and returns a function that ends it.
func (r *remote) failController(fault sandbox.Fault) (restart func()) {
	var removals []func()
	for _, key := range forwarded {
		fault.Key = key.Int16()
		removals = append(removals, r.InjectFault(fault))
	}
	return func() {
		for _, remove := range removals {
			remove()
		}
	}
}

// deadKRaftController is how brokers respond without a KRaft controller.
var deadKRaftController = sandbox.Fault{Delay: time.Minute, Code: kerr.RequestTimedOut.Code}

// killZooKeeper makes the brokers look like those of a cluster with ZooKeeper, which no longer responds.
func (r *remote) killZooKeeper() {
	r.InjectFault(sandbox.Fault{Key: kmsg.ApiVersions.Int16(), Rewrite: func(resp kmsg.Response) {
		versions := resp.(*kmsg.ApiVersionsResponse)
		leaderAndISR := kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.LeaderAndISR.Int16()}
		versions.ApiKeys = append([]kmsg.ApiVersionsResponseApiKey{leaderAndISR}, versions.ApiKeys...)
	}})
	r.InjectFault(sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Delay: time.Hour, Only: func(req kmsg.Request) bool {
		return req.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeTopic
	}})
	r.InjectFault(sandbox.Fault{Key: kmsg.CreateTopics.Int16(), Delay: time.Hour})
}

func TestAMissingControllerIsNamedFirstAndSoon(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	outages := map[string]func(*remote){
		"KRaft":        func(r *remote) { r.failController(deadKRaftController) },
		"no successor": func(r *remote) { r.failController(sandbox.Fault{Code: kerr.NotController.Code}) },
		"ZooKeeper":    (*remote).killZooKeeper,
	}
	journal := scene{before: withJournal}
	for _, c := range []struct {
		command string
		scene   scene
		code    int
	}{
		{"status", journal, exitDone},
		{"topics", journal, exitDone},
		{"pause", journal, exitDone},
		{"pause", scene{after: stoppedApply}, exitPartWay},
		{"pause", scene{}, exitError},
		{"check", journal, exitChanges},
		{"check -without-broker 3", journal, exitChanges},
		{"plan", journal, exitError},
		{"drift", journal, exitError},
		{"snapshot", journal, exitError},
		{"import", journal, exitError},
		{"apply -auto-approve", scene{}, exitError},
		{"apply -auto-approve", scene{after: stoppedApply}, exitError},
		{"cancel -auto-approve", journal, exitError},
		{"elect -auto-approve", journal, exitError},
		{"throttle clear", journal, exitError},
	} {
		for name, fail := range outages {
			t.Run(name+", "+c.command, func(t *testing.T) {
				onRemote(t, c.scene, func(r *remote) {
					fail(r)
					o := r.run(c.command)
					first, _, _ := strings.Cut(strings.TrimSpace(o.errOut+o.out), "\n")
					code := c.code
					if name == "ZooKeeper" && c.command == "pause" {
						code = exitError // Taking the lock needs the configs of the journal's topic.
					}
					assert.Equal(t, code, o.code, "%s", o)
					assert.LessOrEqual(t, o.took, 30*time.Second)
					assert.Contains(t, first, "No controller responds")
				})
			})
		}
	}
}

func TestASlowOrRestartingControllerIsNoOutage(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*remote){
		"slow": func(r *remote) { r.failController(sandbox.Fault{Delay: 22 * time.Second}) },
		"restart": func(r *remote) {
			time.AfterFunc(20*time.Second, r.failController(sandbox.Fault{Code: kerr.NotController.Code}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, command := range []string{"check", "plan", "drift", "apply -auto-approve"} {
				onRemote(t, scene{before: withJournal}, func(r *remote) {
					disturb(r)
					o := r.run(command)
					assert.Equal(t, exitDone, o.code, "%s\n%s", command, o)
					assert.NotContains(t, o.String(), "controller responds", command)
				})
			}
		})
	}
}

func TestARunThatHasBegunWaitsForTheController(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withJournal, hcl: `broker "1" { leaders = false }`}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: state.AlterReassignmentsAPI.Key, Times: 1, Rewrite: func(kmsg.Response) {
			go func() { time.AfterFunc(5*time.Minute, r.failController(deadKRaftController)) }()
		}})
		o := r.run("apply -auto-approve")
		assert.Equal(t, exitDone, o.code, "%s", o)
		assert.GreaterOrEqual(t, o.took, 5*time.Minute)
		assert.Contains(t, o.errOut, "no response from a controller")
	})
}

func TestWaitingForZooKeeperBlocksOnlyOneThreadOfTheBrokers(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.killZooKeeper()
		o := r.run("check -wait 5m")
		blocked := 0
		for _, sent := range r.Requests(kmsg.DescribeConfigs.Int16()) {
			if sent.Message.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeTopic {
				blocked++
			}
		}
		assert.Equal(t, exitChanges, o.code, "%s", o)
		assert.Equal(t, 1, blocked, "requests for topic configs")
	})
}

func TestAControllerThatHangsWhileItWaitsForZooKeeperIsNamed(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.killZooKeeper()
		// The metadata names broker 1 as the controller.
		time.AfterFunc(time.Second, func() {
			r.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Brokers: []state.BrokerID{1}, Delay: time.Hour})
		})
		o := r.run("drift")
		assert.Equal(t, exitError, o.code, "%s", o)
		assert.LessOrEqual(t, o.took, 30*time.Second)
		assert.Contains(t, o.errOut, "No controller responds")
	})
}
