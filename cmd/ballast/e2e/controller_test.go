package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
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

// deadKRaftController is how brokers answer without a KRaft controller.
var deadKRaftController = sandbox.Fault{Delay: time.Minute, Code: kerr.RequestTimedOut.Code}

// killZooKeeper makes the brokers look like those of a cluster with ZooKeeper, which no longer answers.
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
			onRemote(t, c.scene, func(r *remote) {
				fail(r)
				o := r.run(c.command)
				first, _, _ := strings.Cut(strings.TrimSpace(o.errOut+o.out), "\n")
				code := c.code
				if name == "ZooKeeper" && c.command == "pause" {
					code = exitError // Taking the lock needs the configs of the journal's topic.
				}
				if o.code != code || o.took > 30*time.Second || !strings.Contains(first, "No controller answers") {
					t.Errorf("%s, %s: want exit %d within 30s, and the controller first:\n%s", name, c.command, code, o)
				}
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
		for _, command := range []string{"check", "plan", "drift", "apply -auto-approve"} {
			onRemote(t, scene{before: withJournal}, func(r *remote) {
				disturb(r)
				if o := r.run(command); o.code != exitDone || strings.Contains(o.String(), "controller answers") {
					t.Errorf("%s, %s: want exit 0, and no missing controller:\n%s", name, command, o)
				}
			})
		}
	}
}

func TestARunThatHasBegunWaitsForTheController(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withJournal, hcl: `broker "1" { leaders = false }`}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: state.AlterReassignmentsAPI.Key, Times: 1, Rewrite: func(kmsg.Response) {
			go func() { time.AfterFunc(5*time.Minute, r.failController(deadKRaftController)) }()
		}})
		o := r.run("apply -auto-approve")
		if o.code != exitDone || o.took < 5*time.Minute || !strings.Contains(o.errOut, "no answer from a controller") {
			t.Errorf("want exit 0 after the outage, which the run names:\n%s", o)
		}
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
		if o.code != exitChanges || blocked != 1 {
			t.Errorf("want exit 2 after one request for topic configs, got %d:\n%s", blocked, o)
		}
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
		if o.code != exitError || o.took > 30*time.Second || !strings.Contains(o.errOut, "No controller answers") {
			t.Errorf("want exit 1 within 30s, and the controller:\n%s", o)
		}
	})
}
