package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/internal/command"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// silenceCost is the longest delay that brokers which do not respond can add to a command.
const silenceCost = 15 * time.Second

// forwardedPort is the bootstrap address of a remote cluster. It leads to broker 1.
const forwardedPort = "localhost:19092"

// remote is the harness for tests of network faults. It has four brokers on an in-memory network, and their
// configuration. The cluster and the commands run on the fake clock of synctest, so timeouts take no real
// time.
type remote struct {
	*testing.T
	*sandbox.Sandbox
	network *sandbox.Network
	dir     string
	// heal removes a fault that a remoteAction has injected.
	heal func()
}

// scene describes the setup of a remote. In the zero scene, the cluster matches remoteConfig. before changes
// the cluster's options before it starts, and hcl is appended to the configuration.
type scene struct {
	before func(*sandbox.Options)
	// after runs once the cluster has started.
	after func(*remote)
	hcl   string
}

const remoteConfig = `
cluster "lab" { bootstrap = ["` + forwardedPort + `"] }
journal { backend = "kafka" }
topic "orders" {
  partitions          = 4
  replication_factor  = 3
  min_insync_replicas = 2
}
principal "User:shop" {}
`

// onRemote sets up a scene and runs a test on it.
func onRemote(t *testing.T, s scene, test func(*remote)) {
	dir := t.TempDir()
	inProcess.Lock()
	defer inProcess.Unlock()
	// The runtime must start its signal handler outside of synctest.
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	stop()
	synctest.Test(t, func(t *testing.T) {
		r := &remote{T: t, network: &sandbox.Network{}, dir: dir}
		o := sandbox.Options{Snapshot: emptyCluster(4), Network: r.network}
		orders := given.SizedTopic("orders", 1e6, given.On(1, 2, 3), given.On(2, 3, 4), given.On(3, 4, 1), given.On(4, 1, 2))
		o.Snapshot.Topics = []state.Topic{given.WithOverrides(orders, state.MinISRConfig, "2")}
		if s.before != nil {
			s.before(&o)
		}
		var err error
		r.Sandbox, err = sandbox.Start(o)
		require.NoError(r, err)
		// The timers of kafka-go must expire before the test ends.
		defer time.Sleep(time.Minute)
		defer r.Close()
		r.network.Forward(forwardedPort, r.address(1))
		require.NoError(r, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(remoteConfig+s.hcl), 0o600))
		if s.after != nil {
			s.after(r)
			r.ForgetRequests()
		}
		test(r)
	})
}

func (r *remote) address(id state.BrokerID) string { return fmt.Sprint("127.0.0.1:", 9092+id) }

func (r *remote) fail(o sandbox.Outage, brokers ...state.BrokerID) {
	for _, id := range brokers {
		r.network.Fail(r.address(id), o)
	}
}

func (r *remote) setConfig(kind state.ResourceType, name, key, value string) {
	require.NoError(r, r.ForeignConfig(state.ConfigResource{Type: kind, Name: name}, key, &value))
}

// outcome is the result of a command. In its texts, "DIR" replaces the path of the configuration.
type outcome struct {
	code        int
	out, errOut string
	// files has the metrics of drift, or the files that import has written.
	files string
	took  time.Duration
}

func (o outcome) String() string {
	return fmt.Sprintf("exit %d after %s\n%s%s%s", o.code, o.took, o.out, o.errOut, o.files)
}

// varying matches the parts of the output that differ between runs: times and digests.
var varying = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|sha256:\w+|(?m) \S+e\+08$`)

// run runs a command line in the configuration's directory. import gets an empty directory instead, and drift
// also writes metrics.
func (r *remote) run(line string) outcome {
	output := filepath.Join(r.dir, ".output")
	require.NoError(r, os.RemoveAll(output))
	require.NoError(r, os.Mkdir(output, 0o700))
	args := append([]string{"ballast"}, strings.Fields(line)...)
	if passwords := filepath.Join(r.dir, remotePasswords); args[1] == "apply" && read(passwords) != "" {
		args = append(args, "-scram-passwords", passwords)
	}
	switch args[1] {
	case "import":
		if args[len(args)-1] != r.dir {
			args = append(args, "-bootstrap", forwardedPort, output)
		}
	case "drift":
		args = append(args, "-metrics", filepath.Join(output, "drift.prom"), r.dir)
	default:
		if !strings.HasSuffix(line, ".plan") || args[1] == "plan" {
			args = append(args, r.dir)
		}
	}
	var out, errOut, written bytes.Buffer
	program := tested
	program.Dial, program.SampleInterval = r.network.Dial, time.Second
	app := program.NewApp()
	app.Reader, app.Writer, app.ErrWriter = strings.NewReader(""), &out, &errOut
	began := time.Now()
	o := outcome{code: command.RunApp(r.Context(), app, args)}
	o.took = time.Since(began)
	files, _ := filepath.Glob(filepath.Join(output, "*"))
	for _, file := range files {
		written.WriteString(read(file) + "\n")
	}
	constant := func(b bytes.Buffer) string { return strings.ReplaceAll(b.String(), r.dir, "DIR") }
	o.out, o.errOut, o.files = constant(out), constant(errOut), constant(written)
	return o
}

// same reports whether two outcomes differ at most in their times.
func (o outcome) same(other outcome) bool {
	constant := func(o outcome) string {
		return varying.ReplaceAllString(fmt.Sprint(o.code, o.out, o.errOut, o.files), "")
	}
	return constant(o) == constant(other)
}

// expect runs a command. It checks the exit code, that the output contains all words, and that the command
// takes no longer than silenceCost.
func (r *remote) expect(code int, line string, words ...string) outcome {
	r.Helper()
	o := r.run(line)
	said := strings.Join(strings.Fields(o.String()), " ")
	assert.Equal(r, code, o.code, "%s\n%s", line, o)
	for _, want := range words {
		assert.Contains(r, said, want, line)
	}
	assert.LessOrEqual(r, o.took, silenceCost, line)
	return o
}

// readFailures lists the ways in which a read can fail. says matches the message that must name the cause.
var readFailures = []struct {
	name  string
	fault sandbox.Fault
	says  *regexp.Regexp
}{
	{"refused", sandbox.Fault{Outage: sandbox.Refused}, regexp.MustCompile(`127\.0\.0\.1:\d+:\s+connection\s+refused`)},
	{
		"dropped",
		sandbox.Fault{Outage: sandbox.Dropped},
		regexp.MustCompile(`127\.0\.0\.1:\d+:\s+(the\s+connection\s+timed\s+out|it\s+accepts)`),
	},
	{"no DNS", sandbox.Fault{Outage: sandbox.NoDNS}, regexp.MustCompile(`127\.0\.0\.1:\d+:\s+DNS\s+lookup`)},
	{"closed", sandbox.Fault{NoRequest: true}, regexp.MustCompile(`close[sd]\s+the\s+connection`)},
	{"hung", sandbox.Fault{Delay: time.Hour}, regexp.MustCompile(`no\s+response|does\s+not\s+respond\s+within`)},
	{
		"denied",
		sandbox.Fault{Code: kerr.ClusterAuthorizationFailed.Code},
		regexp.MustCompile(`AUTHORIZATION_FAILED|kafka-acls`),
	},
}

func withJournal(o *sandbox.Options) {
	o.Snapshot.Topics = slices.Insert(o.Snapshot.Topics, 0,
		given.WithOverrides(given.SizedTopic("ballast-journal", 1e6, given.On(3, 4, 1)), state.CleanupPolicy, "compact"))
}

func cordonBroker3(r *remote) { r.setConfig(state.BrokerResource, "3", state.CordonConfig, "*") }

// verdicts lists commands, each with a scene in which one fact about the cluster decides the result.
var verdicts = []struct {
	name, command string
	// code is the exit code if the command can read everything.
	code  int
	scene scene
}{
	{name: "healthy", command: "check -json", code: exitDone},
	{name: "safe to restart", command: "check -without-broker 3", code: exitDone},
	{name: "no drift", command: "drift -json", code: exitDone, scene: scene{before: withJournal}},
	{name: "status", command: "status -json", code: exitDone, scene: scene{before: withJournal}},
	{name: "status as text", command: "status", code: exitDone},
	{name: "no changes", command: "plan -detailed-exitcode", code: exitDone, scene: scene{before: withJournal}},
	{name: "an import", command: "import", code: exitDone},

	{
		name:    "the quorum would be lost",
		command: "check -without-broker 2 -json",
		code:    exitChanges,
		scene: scene{
			before: func(o *sandbox.Options) { o.Snapshot.Voters = []state.Voter{{ID: 1}, {ID: 2}} },
		},
	},
	{
		name:    "writes would fail",
		command: "check -without-broker 2",
		code:    exitChanges,
		scene: scene{
			after: func(r *remote) { r.setConfig(state.TopicResource, "orders", state.MinISRConfig, "3") },
		},
	},
	{
		name:    "a cordon differs",
		command: "drift",
		code:    exitChanges,
		scene:   scene{hcl: `broker "3" { drain = false }`, after: cordonBroker3},
	},
	{
		name:    "a cordon to remove",
		command: "plan -detailed-exitcode -json",
		code:    exitChanges,
		scene:   scene{hcl: `broker "3" { drain = false }`, after: cordonBroker3},
	},
	{
		name:    "a config differs",
		command: "drift -json",
		code:    exitChanges,
		scene: scene{
			after: func(r *remote) { r.setConfig(state.TopicResource, "orders", "retention.ms", "1000") },
		},
	},
	{
		name:    "an ACL differs",
		command: "drift -json",
		code:    exitChanges,
		scene:   scene{hcl: `principal "User:billing" { writes = ["orders"] }`},
	},
	{name: "a quota differs", command: "drift -json", code: exitChanges, scene: scene{hcl: quotaOf("1MB/s")}},
	{
		name:    "a default differs",
		command: "drift -json",
		code:    exitChanges,
		scene: scene{hcl: "broker_defaults {}", after: func(r *remote) {
			r.setConfig(state.BrokerResource, "", "log.retention.ms", anHour)
		}},
	},
	{
		name:    "a log dir has failed",
		command: "drift -json",
		code:    exitChanges,
		scene:   scene{after: func(r *remote) { require.NoError(r, r.FailLogDir(3, "")) }},
	},
	{
		name:    "a throttle is left over",
		command: "drift -json",
		code:    exitChanges,
		scene: scene{
			after: func(r *remote) { r.setConfig(state.TopicResource, "orders", state.LeaderList, "0:1") },
		},
	},
	{
		name:    "an apply has stopped",
		command: "drift",
		code:    exitChanges,
		scene: scene{hcl: `broker "1" { leaders = false }`, after: func(r *remote) {
			defer r.InjectFault(sandbox.Fault{Key: state.AlterReassignmentsAPI.Key, Code: kerr.PolicyViolation.Code})()
			r.expect(exitPartWay, "apply -auto-approve")
		}},
	},
	{name: "a topic grows", command: "plan -detailed-exitcode -json", code: exitChanges, scene: scene{
		before: func(o *sandbox.Options) {
			payments := given.WithOverrides(given.SizedTopic("payments", 1e6, given.On(3, 4, 1)), state.MinISRConfig, "2")
			// With a read rate, the embedded cluster gives the topic a consumer group.
			payments.Partitions[0].WriteRate, payments.Partitions[0].ReadRate = state.KnownRate(1), state.KnownRate(1)
			o.Snapshot.Topics = append(o.Snapshot.Topics, payments)
		},
		hcl: `
			topic "payments" {
				partitions = 2
				min_insync_replicas = 2
			}`,
	}},
}

// TestNoVerdictWithoutItsFacts makes each kind of request that a command sends fail in each way, on one
// broker and on all. It learns the kinds from a run without faults, so a new request is covered
// automatically. If a new request can decide a verdict, add a scene in which it does.
func TestNoVerdictWithoutItsFacts(t *testing.T) {
	slow.Test(t, "tries a fault at every request")
	t.Parallel()
	for _, v := range verdicts {
		t.Run(v.name, func(t *testing.T) {
			var full outcome
			keys := []int16{sandbox.AnyKey}
			onRemote(t, v.scene, func(r *remote) {
				full = r.expect(v.code, v.command)
				keys = append(keys, slices.Sorted(maps.Keys(r.Loads()))...)
			})
			command, _, _ := strings.Cut(v.command, " ")
			checkDocument := func(string, outcome) {}
			if strings.Contains(v.command, "-json") {
				schema := schemaOf(t, command)
				checkDocument = func(what string, o outcome) { checkSchema(t, schema, what, o.out) }
			}
			for _, key := range keys {
				for _, failure := range readFailures {
					for _, brokers := range [][]state.BrokerID{{3}, nil} {
						fault := failure.fault
						fault.Key, fault.Brokers = key, brokers
						var got outcome
						onRemote(t, v.scene, func(r *remote) {
							r.InjectFault(fault)
							got = r.run(v.command)
						})
						what := fmt.Sprintf("%s %s on brokers %v", kmsg.NameForKey(key), failure.name, brokers)
						assert.Empty(t, checkOutcome(command, full, got, fault, failure.says), "%s:\n%s", what, got)
						if got.out != "" {
							checkDocument(what, got)
						}
					}
				}
			}
		})
	}
}

// checkOutcome returns what is wrong with the outcome of a command under a fault, or "" if nothing is. full
// is the outcome without the fault.
func checkOutcome(command string, full, got outcome, fault sandbox.Fault, cause *regexp.Regexp) string {
	// A broker that still responds to other requests counts as slow, and the command can wait longer for it.
	isSlow := fault.Delay > 0 && fault.Key != sandbox.AnyKey
	canBeRefusal := fault.NoRequest || fault.Code != 0
	decidesStop := fault.Key == state.ListReassignmentsAPI.Key || fault.Key == state.DescribeQuorumAPI.Key
	isDocument := strings.HasPrefix(got.out, "{")
	switch {
	case got.took > full.took+silenceCost && !isSlow, got.took > 5*time.Minute:
		return "it takes too long"
	case got.same(full):
		return ""
	case got.code == exitDone && full.code != exitDone:
		return "it is greener than the truth"
	case !cause.MatchString(got.out + got.errOut):
		return "it does not name the cause"
	case isDocument && !cause.MatchString(got.out):
		return "its document does not name the cause"
	case command == "check" && got.code == exitDone && decidesStop && fault.Brokers == nil &&
		fault.Outage == sandbox.NoOutage:
		return "it passes without the moves or the quorum"
	case command == "import" && strings.Contains(got.files, "place_replicas") && !canBeRefusal:
		return "it takes the cluster for a hosted one"
	case command == "import" && got.files != "" && got.files != full.files && !canBeRefusal:
		return "it writes other files"
	case command == "drift" && got.files != "" && !strings.Contains(got.files, "ballast_unread{"):
		return "its metrics name nothing as unread"
	case command == "drift" && got.code == exitError && strings.Contains(got.files, "ballast_last_success"):
		return "its metrics show a success"
	case strings.Contains(got.out, "No drift.") || strings.Contains(got.out, "No changes."):
		return "its last line hides that something is unknown"
	}
	return ""
}

func TestAdvertisedAddressesThatCannotBeReachedEndEveryCommand(t *testing.T) {
	t.Parallel()
	for outage, cause := range map[sandbox.Outage]string{
		sandbox.NoDNS: "DNS lookup of 127.0.0.1 failed", sandbox.Dropped: "the connection timed out",
	} {
		t.Run(cause, func(t *testing.T) {
			onRemote(t, scene{before: withJournal}, func(r *remote) {
				r.fail(outage, 1, 2, 3, 4)
				says := []string{"broker 4 at " + r.address(4) + ": " + cause, "advertised.listeners", "SOCKS proxy"}
				for _, command := range []string{
					"import", "check -without-broker 3", "drift", "plan", "snapshot", "apply -auto-approve",
				} {
					o := r.expect(exitError, command, says...)
					assert.Empty(t, o.files, command)
				}
				r.expect(exitError, "status", append(says, "4 brokers alive")...)
				checkSchema(t, schemaOf(t, "plan"), "the plan", r.expect(exitError, "plan -json", `"backend":"kafka"`).out)
			})
		})
	}
}

func TestASnapshotWarnsOfWhatItLacks(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.fail(sandbox.Dropped, 2)
		r.expect(exitDone, "snapshot", "Warning", "Cannot read the configs", "of broker 2")
	})
}

func TestDriftFailsIfABrokerIsBehindAFirewall(t *testing.T) {
	t.Parallel()
	for hcl, says := range map[string]string{
		"":                             "Cannot read the configs",
		`broker "2" { drain = false }`: "Cannot compare the cordon of broker 2 with drain = false",
		`broker "2" { drain = true }`:  "Cannot compare the cordon of broker 2 with drain = true",
	} {
		t.Run(cmp.Or(hcl, "no broker block"), func(t *testing.T) {
			onRemote(t, scene{hcl: hcl}, func(r *remote) {
				r.fail(sandbox.Dropped, 2)
				o := r.expect(exitError, "drift", says, r.address(2), "firewall", `ballast_unread{broker="2",cause="unreachable"`)
				assert.NotContains(t, o.files, `ballast_drift{cluster="lab"} 0`)
			})
		})
	}
}

func TestDriftAsksABrokerAgainThatHasJustStarted(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		notReady := sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Brokers: given.On(2), Code: kerr.UnknownServerError.Code}
		time.AfterFunc(time.Second, r.InjectFault(notReady))
		r.expect(exitDone, "drift", "No drift.")
	})
}

func TestAVerdictSaysWhichFactItLacks(t *testing.T) {
	t.Parallel()
	hang := func(key int16, brokers ...state.BrokerID) sandbox.Fault {
		return sandbox.Fault{Key: key, Brokers: brokers, Delay: time.Hour}
	}
	logDirs, moves, configs := state.DescribeLogDirsAPI.Key, state.ListReassignmentsAPI.Key, kmsg.DescribeConfigs.Int16()
	deniedMoves := sandbox.Fault{Key: moves, Code: kerr.ClusterAuthorizationFailed.Code}
	failedDir := scene{after: func(r *remote) { require.NoError(r, r.FailLogDir(3, "")) }}
	throttled := scene{after: func(r *remote) { r.setConfig(state.TopicResource, "orders", state.LeaderList, "0:1") }}
	moving := scene{after: func(r *remote) {
		r.StallMove("orders", 0)
		require.NoError(r, r.ForeignReassignment("orders", 0, 1, 2, 4))
	}}
	drained := scene{
		hcl:    `broker "5" { drain = true }`,
		before: func(o *sandbox.Options) { o.Snapshot.Brokers = sandbox.Empty(5, 0).Brokers },
	}
	newTopic := scene{hcl: `
		topic "new" {
			partitions = 1
			replication_factor = 3
		}`}
	for name, c := range map[string]struct {
		scene   scene
		fault   sandbox.Fault
		command string
		code    int
		says    string
	}{
		"a failed log dir": {
			scene:   failedDir,
			fault:   hang(logDirs, 3),
			command: "drift",
			code:    exitError,
			says:    "Cannot read the log dirs of broker 3",
		},
		"a leftover throttle": {
			scene: throttled, fault: deniedMoves, command: "drift", code: exitError, says: "Cannot read the moves in progress",
		},
		"moves, and nothing lags": {
			fault:   deniedMoves,
			command: "drift",
			code:    exitDone,
			says:    "No drift in the parts that could be read",
		},
		"a move": {
			scene:   moving,
			fault:   deniedMoves,
			command: "drift",
			code:    exitError,
			says:    `Moves can be in progress for topic "orders"`,
		},
		"the end of a drain": {
			scene:   drained,
			fault:   hang(configs, 5),
			command: "plan",
			code:    exitError,
			says:    "Cannot compare the cordon of broker 5",
		},
		"the brokers' policies": {
			scene:   newTopic,
			fault:   hang(kmsg.CreateTopics.Int16()),
			command: "plan",
			code:    exitDone,
			says:    "Cannot read which changes the brokers accept",
		},
		"a controller's id": {
			fault:   hang(state.DescribeQuorumAPI.Key),
			command: "check -without-broker 1000",
			code:    exitChanges,
			says:    "the KRaft quorum",
		},
		"configs to import": {
			fault: hang(configs), command: "import", code: exitError, says: "Nothing was written",
		},
		"the number of moves": {
			fault: hang(moves), command: "status", code: exitDone, says: "unknown moves in progress",
		},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, c.scene, func(r *remote) {
				r.InjectFault(c.fault)
				o := r.run(c.command)
				assert.Equal(t, c.code, o.code, "%s", o)
				assert.Contains(t, o.out+o.errOut, c.says)
			})
		})
	}
}

func TestAStopIsNotSafeWithoutTheMovesAndTheQuorum(t *testing.T) {
	t.Parallel()
	for api, says := range map[state.API]string{
		state.ListReassignmentsAPI: "No controller responds",
		state.DescribeQuorumAPI:    "Cannot read the KRaft quorum",
	} {
		t.Run(kmsg.NameForKey(api.Key), func(t *testing.T) {
			onRemote(t, scene{}, func(r *remote) {
				hosted := strings.Replace(remoteConfig, `{ bootstrap = ["`+forwardedPort+`"] }`,
					"{\nbootstrap = [\""+forwardedPort+"\"]\nplace_replicas = false\n}", 1)
				require.NoError(r, os.WriteFile(filepath.Join(r.dir, "main.hcl"), []byte(hosted), 0o600))
				remove := r.InjectFault(sandbox.Fault{Key: api.Key, NoRequest: true})
				r.expect(exitDone, "check -without-broker 3", "the cluster does not offer it")
				remove()
				r.InjectFault(sandbox.Fault{Key: api.Key, Delay: time.Hour})
				o := r.run("check -without-broker 3")
				assert.Equal(t, exitChanges, o.code, "%+v", o)
				assert.Contains(t, o.out, says)
			})
		})
	}
}

func TestANewTopicWaitsOnceForABrokerThatDropsPackets(t *testing.T) {
	t.Parallel()
	for id := range state.BrokerID(4) {
		onRemote(t, scene{hcl: `
			topic "new" {
				partitions = 4
				replication_factor = 3
			}`}, func(r *remote) {
			r.fail(sandbox.Dropped, id+1)
			if coordinatesLock := id+1 == 3; coordinatesLock {
				r.expect(exitError, "apply -auto-approve", "reading its lock: broker 3 at", "-local-journal")
			} else {
				r.expect(exitDone, "apply -auto-approve", "1 topic created")
			}
		})
	}
}

func TestAddressesThatLeadToOneBrokerAreAnError(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		for id := range state.BrokerID(4) {
			r.network.Forward(r.address(id+1), r.address(1))
		}
		o := r.expect(exitError, "status", "broker 4 at "+r.address(4)+": this address leads to broker 1",
			"advertised.listeners")
		assert.Empty(t, o.out)
	})
}

func TestImportSetsPlaceReplicasOnlyOnTheWordOfTheBrokers(t *testing.T) {
	t.Parallel()
	denied := kerr.ClusterAuthorizationFailed.Code
	onRemote(t, scene{}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: state.AlterReassignmentsAPI.Key, Code: denied})
		o := r.expect(exitDone, "import")
		assert.NotContains(t, o.String(), "place_replicas", "only the permission to move replicas is missing")
		const allOperations = -1
		r.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Rewrite: func(resp kmsg.Response) {
			resp.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations = allOperations
		}})
		r.expect(exitDone, "import", "The new cluster block has place_replicas = false", "The cluster denies reassignments")

		r.InjectFault(sandbox.Fault{Key: state.ListReassignmentsAPI.Key, Code: denied})
		o = r.expect(exitDone, "import", "The new cluster block has place_replicas = false", "--operation Describe --cluster")
		before, _, _ := strings.Cut(o.files, "place_replicas")
		line := fmt.Sprintf("place_replicas = false (main.hcl:%d)", strings.Count(before, "\n")+1)
		require.NoError(r,
			os.WriteFile(filepath.Join(r.dir, "main.hcl"), []byte(o.files+`broker "3" { drain = true }`), 0o600))
		r.expect(exitError, "plan", line)
		require.NoError(r, os.WriteFile(filepath.Join(r.dir, "main.hcl"),
			[]byte(regexp.MustCompile(`(factor += )3`).ReplaceAllString(o.files, "${1}4")), 0o600))
		r.expect(exitError, "plan", line, "remove that line")
	})
}

func TestMissingPermissionsAreNamedWithTheirCommands(t *testing.T) {
	t.Parallel()
	hideTopics := func(resp kmsg.Response) {
		m := resp.(*kmsg.MetadataResponse)
		m.Topics = slices.DeleteFunc(slices.Clone(m.Topics), func(t kmsg.MetadataResponseTopic) bool {
			return t.ErrorCode == 0
		})
		for i := range m.Topics {
			m.Topics[i].ErrorCode = kerr.TopicAuthorizationFailed.Code
		}
	}
	onRemote(t, scene{}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: hideTopics})
		r.InjectFault(sandbox.Fault{Key: state.DescribeLogDirsAPI.Key, Code: kerr.ClusterAuthorizationFailed.Code})
		r.expect(exitError, "import", "cannot see any topic",
			"HOST:PORT --add --allow-principal User:ANONYMOUS --operation Describe --topic '*'")
	})
	onRemote(t, scene{hcl: `
		topic "new" {
			partitions = 1
			replication_factor = 3
		}`}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: kmsg.JoinGroup.Int16(), Code: kerr.GroupAuthorizationFailed.Code})
		o := r.expect(exitError, "apply -auto-approve", "--operation Read --group ballast-journal")
		assert.NotContains(t, o.errOut, "lost")
	})
}

func TestAStrictExitCodeFailsOnlyIfAFactIsMissing(t *testing.T) {
	t.Parallel()
	withPlain := func(o *sandbox.Options) {
		o.Snapshot.Topics = append(o.Snapshot.Topics, given.SizedTopic("plain", 1e6, given.On(1, 2, 3)))
	}
	onRemote(t, scene{before: withPlain, hcl: `topic "plain" {}`}, func(r *remote) {
		r.expect(exitDone, "drift -include transient")
		r.expect(exitDone, "plan -detailed-exitcode")
		r.DenyConfigs("plain")
		r.expect(exitDone, "plan")
		r.expect(exitError, "plan -detailed-exitcode", "It is unknown whether there are changes")
	})
}

func TestCancelNeedsNoConfirmationOnlyIfItKnowsThatNothingMoves(t *testing.T) {
	t.Parallel()
	for response, want := range map[*kerr.Error]int{
		kerr.ClusterAuthorizationFailed: exitDone, kerr.UnknownServerError: exitError,
	} {
		t.Run(response.Message, func(t *testing.T) {
			onRemote(t, scene{}, func(r *remote) {
				r.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Code: response.Code})
				r.expect(want, "cancel")
			})
		})
	}
}
