package main

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/internal/wait"
	"ballast/plans"
	"ballast/state"
	"ballast/state/sandbox"
)

var (
	historyCount = flag.Int("histories", 0, "how many random histories to play (default: 3 with -short, else 12)")
	historySeed  = flag.Uint64("histories.seed", 1, "the seed of the first history")
)

// TestRandomHistories plays merges, reverts, changes by hand and faults with real git. It shares
// no code with package merge: it only compares the cluster before and after each job.
func TestRandomHistories(t *testing.T) {
	t.Parallel()
	count := *historyCount
	if count == 0 {
		count = map[bool]int{true: 3, false: 12}[testing.Short()]
	}
	for seed := *historySeed; seed < *historySeed+uint64(count); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			newHistory(t, seed).play()
		})
	}
}

// values has declared or live values. A key without one is undeclared, or does not exist.
type values map[plans.Key]string

// history is a repository and a cluster, with what a correct job can do to that cluster.
type history struct {
	*branch
	*rand.Rand
	files    values          // as written, also in folders that cannot be read
	broken   map[string]bool // by team
	consent  bool            // all topics allow data loss
	commits  []string
	declared []values // by commit, with each team as it was last readable
	cursor   int      // into commits
	hands    int      // counts changes by hand, so that each has a value of its own

	owed    map[plans.Key]bool // a merge has changed it, and no job has applied it or reported a conflict
	allowed map[plans.Key]bool // a job can write it, but need not: it was forged, or a job was killed
	byHand  map[plans.Key]bool // it has a value that nobody has declared or seen before
}

var (
	historyTeams  = []string{"one", "two"}
	historyTopics = []string{"one.a", "one.b", "two.a", "two.b"}
	drainKey      = plans.BrokerKey(4, plans.FieldDrain, "")
)

func teamOf(topic string) string { return topic[:len("one")] }

func topicKey(topic string, field plans.Field, item ...string) plans.Key {
	return plans.TopicKey(topic, field, strings.Join(item, ""))
}

func aclKey(topic string) plans.Key { return plans.ACLKey(readACL("User:app", topic)) }

func newHistory(t *testing.T, seed uint64) *history {
	snap := sandbox.Empty(4, 1)
	snap.Access = &state.Access{Authorizer: true, ACLs: []state.ACL{readACL("User:app", "one.a"), readACL("User:app", "two.manual")}}
	files := values{}
	for _, name := range []string{"one.a", "two.a"} {
		list := []state.BrokerID{4, 2}
		snap.Topics = append(snap.Topics, state.Topic{Name: name, Config: map[string]state.ConfigValue{},
			Partitions: []state.Partition{{Replicas: list, ISR: list, Leader: 4, Size: state.KnownSize(1000)}}})
		declareTopic(files, name)
	}
	h := &history{branch: startBranch(t, snap), Rand: rand.New(rand.NewPCG(seed, 0)), files: files, broken: map[string]bool{}}
	h.push()
	h.startAnew()
	return h
}

func declareTopic(v values, name string) {
	v[topicKey(name, plans.FieldExists)] = plans.Present
	v[topicKey(name, plans.FieldPartitions)] = "1"
	v[topicKey(name, plans.FieldReplicationFactor)] = "2"
}

func (h *history) play() {
	events := []func(){
		h.edit, h.edit, h.edit, h.edit, h.edit, h.edit, h.revert, h.breakOrFix, h.changeByHand, h.changeByHand, h.rollBackByHand,
		h.runJob, h.runJob, h.runJob, h.killJob, h.killJob, h.restartBroker, h.loseJournal, h.forge, h.runOldJob,
		h.editWhatWasChangedByHand, h.cutRetentionWithoutConsent,
	}
	for range 20 {
		events[h.IntN(len(events))]()
	}
	if !h.box.Snapshot().Broker(3).Alive {
		h.restartBroker()
	}
	h.consent = true
	h.push()
	h.runJob()
}

func (h *history) pick(choices ...string) string { return choices[h.IntN(len(choices))] }

// edit merges one or two changes.
func (h *history) edit() {
	for range 1 + h.IntN(2) {
		topic := h.pick(historyTopics...)
		set := func(k plans.Key, choices ...string) {
			if h.files[k] = h.pick(choices...); h.files[k] == "" {
				delete(h.files, k)
			}
		}
		switch choice := h.IntN(12); {
		case choice < 2:
			set(aclKey(topic), plans.Present, "")
		case choice == 2:
			set(drainKey, "true", "")
		case h.files[topicKey(topic, plans.FieldExists)] != plans.Present:
			declareTopic(h.files, topic)
		case choice == 3:
			maps.DeleteFunc(h.files, func(k plans.Key, _ string) bool { return k.Address == plans.TopicAddress(topic) })
			set(topicKey(topic, plans.FieldExists), plans.Absent, "")
		case choice == 4:
			set(topicKey(topic, plans.FieldPartitions), "2", "3")
		case choice < 7:
			set(topicKey(topic, plans.FieldReplicationFactor), "2", "3", "4")
		case choice == 7:
			h.consent = h.IntN(2) == 0
			set(topicKey(topic, plans.FieldConfig, "retention.ms"), "7200000", "999000000", "")
		default:
			set(topicKey(topic, plans.FieldConfig, segment), "3600000", "7200000", "")
		}
	}
	h.push()
}

// editWhatWasChangedByHand leads to a conflict, which chance alone seldom does.
func (h *history) editWhatWasChangedByHand() {
	topic := h.pick("one.a", "two.a")
	if h.files[topicKey(topic, plans.FieldExists)] == plans.Present && h.box.Snapshot().Topic(topic) != nil {
		h.setConfigByHand(topic, segment)
		h.files[topicKey(topic, plans.FieldConfig, segment)] = strconv.Itoa(60_000_000 + h.hands)
		h.push()
	}
}

// cutRetentionWithoutConsent leads to a key that stays open.
func (h *history) cutRetentionWithoutConsent() {
	if topic := h.pick("one.a", "two.a"); h.files[topicKey(topic, plans.FieldExists)] == plans.Present {
		h.consent = false
		h.files[topicKey(topic, plans.FieldConfig, "retention.ms")] = "3600000"
		h.push()
		h.runJob()
	}
}

func (h *history) revert() {
	h.files = maps.Clone(h.declared[max(0, len(h.declared)-2)])
	h.push()
}

func (h *history) breakOrFix() {
	team := h.pick(historyTeams...)
	h.broken[team] = !h.broken[team]
	h.push()
}

// push commits the files.
func (h *history) push() {
	declared := maps.Clone(h.files)
	top := ""
	if declared[drainKey] != "" {
		top = "broker \"4\" { drain = true }\n"
	}
	for _, team := range historyTeams {
		top += fmt.Sprintf("team %q { topics = [\"%s.*\"] }\n", team, team)
		text := h.folderOf(team)
		if h.broken[team] {
			text += "topic {{"
			isOfTeam := func(k plans.Key, _ string) bool { return strings.Contains(string(k.Address)+k.Item, team+".") }
			maps.DeleteFunc(declared, isOfTeam)
			for k, v := range h.declared[len(h.declared)-1] {
				if isOfTeam(k, v) {
					declared[k] = v
				}
			}
		}
		h.write("teams/"+team+"/main.hcl", text)
	}
	h.commits = append(h.commits, h.commit(top))
	h.declared = append(h.declared, declared)
	h.Logf("commit %d: %v, broken: %v, consent: %v", len(h.commits)-1, h.files, h.broken, h.consent)
}

func (h *history) folderOf(team string) (text string) {
	for _, topic := range historyTopics {
		if teamOf(topic) != team {
			continue
		}
		if h.files[aclKey(topic)] != "" {
			text += fmt.Sprintf("principal \"User:app\" { reads = [%q] }\n", topic)
		}
		configs := ""
		for _, name := range []string{segment, "retention.ms"} {
			if value := h.files[topicKey(topic, plans.FieldConfig, name)]; value != "" {
				configs += fmt.Sprintf("%q = %s\n", name, value)
			}
		}
		switch h.files[topicKey(topic, plans.FieldExists)] {
		case plans.Absent:
			text += fmt.Sprintf("absent_topic %q { max_bytes = \"1MB\" }\n", topic)
		case plans.Present:
			text += topicWith(topic, "partitions = "+h.files[topicKey(topic, plans.FieldPartitions)],
				"replication_factor = "+h.files[topicKey(topic, plans.FieldReplicationFactor)],
				fmt.Sprint("allow_data_loss = ", h.consent), "config = {\n"+configs+"}")
		}
	}
	return text
}

// live returns the values of the cluster once its moves have ended, and the replicas by topic.
func (h *history) live() (values, map[string]string) {
	var s *state.Snapshot
	wait.Until(h, "all moves have ended", func() bool {
		s = h.box.Snapshot()
		for _, p := range s.Partitions {
			if p.InFlight() {
				return false
			}
		}
		return true
	})
	v, replicas := values{}, map[string]string{}
	for _, acl := range s.ACLs() {
		v[plans.ACLKey(acl)] = plans.Present
	}
	for _, t := range s.Topics {
		v[topicKey(t.Name, plans.FieldExists)] = plans.Present
		v[topicKey(t.Name, plans.FieldPartitions)] = strconv.Itoa(len(t.Partitions))
		v[topicKey(t.Name, plans.FieldReplicationFactor)] = strconv.Itoa(len(t.Partitions[0].Replicas))
		replicas[t.Name] = fmt.Sprint(t.Partitions[0].Replicas)
		for _, name := range []string{segment, "retention.ms"} {
			if value := t.Overrides()[name]; value != "" {
				v[topicKey(t.Name, plans.FieldConfig, name)] = value
			}
		}
	}
	return v, replicas
}

func (h *history) changeByHand() {
	topic := h.pick(historyTopics...)
	t := h.box.Snapshot().Topic(topic)
	switch choice := h.IntN(8); {
	case t == nil:
	case choice == 0:
		h.Logf("by hand: delete %s", topic)
		h.ok(h.box.ForeignDelete(topic))
	case choice == 1:
		h.Logf("by hand: grow %s", topic)
		_ = h.box.ForeignPartitions(topic, int32(len(t.Partitions)+1)) // it fails without enough brokers
	default:
		h.setConfigByHand(topic, h.pick(segment, segment, "retention.ms"))
	}
}

func (h *history) setConfigByHand(topic, name string) {
	h.hands++
	h.Logf("by hand: %s of %s", name, topic)
	h.setByHand(topic, name, strconv.Itoa(50_000_000+h.hands))
	h.byHand[topicKey(topic, plans.FieldConfig, name)] = true
}

// rollBackByHand gives a config the value of the commit before the cursor.
func (h *history) rollBackByHand() {
	for _, topic := range historyTopics {
		k := topicKey(topic, plans.FieldConfig, segment)
		if old := h.declared[max(0, h.cursor-1)][k]; old != h.declared[h.cursor][k] && h.box.Snapshot().Topic(topic) != nil {
			h.Logf("by hand: roll %s back to %q", k.Words(), old)
			h.setByHand(topic, segment, old)
			delete(h.byHand, k)
		}
	}
}

func (h *history) restartBroker() {
	wasAlive := h.box.Snapshot().Broker(3).Alive
	h.Logf("broker 3 is alive: %v", !wasAlive)
	if wasAlive {
		h.live()
		h.ok(h.box.StopBroker(3))
		return
	}
	h.ok(h.box.RestartBroker(3))
	wait.Until(h, "the broker is in sync", func() bool {
		s := h.box.Snapshot()
		for _, p := range s.Partitions {
			if len(p.ISR) < len(p.Replicas) {
				return false
			}
		}
		return s.Broker(3).Alive
	})
}

func (h *history) loseJournal() {
	if h.IntN(2) == 0 {
		return
	}
	h.runJob() // without its journal, nobody restores what a killed job has set
	h.Log("the journal is lost")
	h.ok(os.RemoveAll(filepath.Join(h.dir, journal.LocalDir)))
	h.checkChangesNothing(func() { h.job(exitError, "-since") })
	h.startAnew()
}

func (h *history) startAnew() {
	h.checkChangesNothing(func() { h.job(exitDone, "", "-since", "HEAD") })
	h.cursor = len(h.commits) - 1
	h.owed, h.allowed, h.byHand = map[plans.Key]bool{}, map[plans.Key]bool{}, map[plans.Key]bool{}
}

func (h *history) checkChangesNothing(job func()) {
	before, replicasBefore := h.live()
	job()
	if after, replicas := h.live(); !maps.Equal(before, after) || !maps.Equal(replicasBefore, replicas) {
		h.Fatalf("the cluster has changed from %v to %v", before, after)
	}
}

// forge opens a key in the journal. That can repeat a change, if a merge since its commit has made it.
func (h *history) forge() {
	topic, since := h.pick(historyTopics...), h.IntN(h.cursor+1)
	k := []plans.Key{aclKey(topic), topicKey(topic, plans.FieldConfig, segment)}[h.IntN(2)]
	if h.owed[k] {
		return // it would hide that change
	}
	h.Logf("forged: %s since commit %d", k.Words(), since)
	h.forgeKey(k, h.commits[since])
	for _, later := range h.declared[since:] {
		exists := topicKey(topic, plans.FieldExists)
		h.allowed[k] = h.allowed[k] || later[k] != h.declared[since][k] || (k.Field == plans.FieldConfig && later[exists] != h.declared[since][exists])
	}
	delete(h.byHand, k)
	h.runJob()
}

func (h *history) runOldJob() {
	if h.cursor > 0 {
		h.git("checkout", "--quiet", h.commits[h.IntN(h.cursor)])
		h.checkChangesNothing(func() { h.job(exitError, "is newer than the checkout") })
		h.git("checkout", "--quiet", "main")
	}
}

func (h *history) runJob() { h.checkJob(0) }

func (h *history) killJob() { h.checkJob(1 + h.Int32N(4)) }

// checkJob runs the job, which gets a signal at one of its writes, unless that number is 0.
func (h *history) checkJob(stopAt int32) {
	h.openKeys()
	before, replicasBefore := h.live()
	code, out, stopped := h.startJob(stopAt)
	after, replicas := h.live()
	h.Logf("job at commit %d: exit %d, stopped: %v\n%s", h.cursor, code, stopped, out)
	if !stopped && code != exitDone && code != exitPartWay {
		h.Fatal("the job has failed")
	}
	for _, v := range []values{before, after} {
		for k := range v {
			h.checkWrite(k, before, after)
		}
	}
	for topic, was := range replicasBefore {
		canMove := h.canWrite(drainKey) || h.canWrite(topicKey(topic, plans.FieldReplicationFactor))
		if now, exists := replicas[topic]; exists && now != was && !canMove {
			h.Fatalf("no merge has asked to move %s from %s to %s", topic, was, now)
		}
	}
	if !stopped {
		clear(h.allowed)
	}
	for k := range h.owed {
		h.checkReported(k, after, out, stopped)
	}
}

func (h *history) canWrite(k plans.Key) bool { return h.owed[k] || h.allowed[k] }

// openKeys notes what has been merged since the last job.
func (h *history) openKeys() {
	base, head := h.declared[h.cursor], h.declared[len(h.declared)-1]
	h.cursor = len(h.commits) - 1
	for _, v := range []values{base, head} {
		for k := range v {
			h.owed[k] = h.owed[k] || base[k] != head[k]
			if exists := (plans.Key{Address: k.Address, Field: plans.FieldExists}); base[exists] != plans.Present {
				delete(h.byHand, k) // a new block expects whatever it finds
			}
		}
	}
	maps.DeleteFunc(h.owed, func(_ plans.Key, owed bool) bool { return !owed })
}

func (h *history) startJob(stopAt int32) (code int, out string, stopped bool) {
	var printed strings.Builder
	cmd := exec.Command(os.Args[0], "apply", "-changed", h.dir)
	cmd.Stdout, cmd.Stderr = &printed, &printed
	signal := []os.Signal{os.Interrupt, os.Kill}[h.IntN(2)]
	var writes atomic.Int32
	started := make(chan struct{})
	for _, request := range []kmsg.Key{
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.IncrementalAlterConfigs, kmsg.AlterPartitionAssignments,
		kmsg.CreateACLs, kmsg.DeleteACLs,
	} {
		defer h.box.Order(sandbox.Fault{Key: request.Int16(), Only: func(r kmsg.Request) bool {
			if <-started; !onlyValidates(r) && writes.Add(1) == stopAt {
				_ = cmd.Process.Signal(signal)
			}
			return false
		}})()
	}
	h.ok(cmd.Start())
	close(started)
	_ = cmd.Wait()
	return cmd.ProcessState.ExitCode(), printed.String(), stopAt > 0 && writes.Load() >= stopAt
}

func onlyValidates(r kmsg.Request) bool {
	create, isCreate := r.(*kmsg.CreateTopicsRequest)
	alter, isAlter := r.(*kmsg.IncrementalAlterConfigsRequest)
	return (isCreate && create.ValidateOnly) || (isAlter && alter.ValidateOnly)
}

// target returns the live value that a declaration asks for, or false if it asks for none.
func (h *history) target(k plans.Key) (string, bool) {
	head := h.declared[h.cursor]
	exists := head[plans.Key{Address: k.Address, Field: plans.FieldExists}]
	if k.Field == plans.FieldExists && exists == plans.Absent {
		return "", true
	}
	return head[k], exists == plans.Present || k.Field == plans.FieldACL
}

// checkWrite checks that a job has changed a value only as a merge has asked.
func (h *history) checkWrite(k plans.Key, before, after values) {
	exists := plans.Key{Address: k.Address, Field: plans.FieldExists}
	if before[k] == after[k] || (k != exists && before[exists] != after[exists]) {
		return
	}
	target, isDeclared := h.target(k)
	switch {
	case !h.canWrite(k):
		h.Fatalf("no merge has asked to change %s from %q to %q", k.Words(), before[k], after[k])
	case !isDeclared || after[k] != target:
		h.Fatalf("%s is %q, which is not declared", k.Words(), after[k])
	case h.byHand[k] && strings.HasPrefix(before[k], "500"):
		h.Fatalf("%s was set by hand to %q, and is overwritten", k.Words(), before[k])
	}
}

// checkReported checks that a merged change is applied or reported.
func (h *history) checkReported(k plans.Key, after values, out string, stopped bool) {
	target, isDeclared := h.target(k)
	isApplied := !isDeclared || after[k] == target
	if k == drainKey {
		isApplied = h.declared[h.cursor][k] == "" || h.box.Snapshot().Loads()[4].Replicas == 0 || strings.Contains(out, "will not be empty")
	}
	// A topic that does not exist yet is named once, with a sentence instead of a field.
	wholeTopic := regexp.MustCompile(regexp.QuoteMeta("Stays open: "+k.Address.Words()+": ") + "[A-Z]")
	staysOpen := strings.Contains(out, "Stays open: "+k.Words()+":") || wholeTopic.MatchString(out)
	switch {
	case staysOpen, strings.Contains(out, "Stopped"), stopped:
		if isApplied && !staysOpen {
			h.allowed[k] = true // the job may not have seen the answer
			delete(h.owed, k)
		}
		if strings.Contains(out, "Conflict: "+k.Words()+":") && k.Field != plans.FieldReplicationFactor {
			delete(h.owed, k)
		}
	case isApplied, strings.Contains(out, "Conflict: "+k.Words()+":"):
		delete(h.owed, k)
	default:
		h.Fatalf("%s is %q, not %q, and the job does not say so", k.Words(), after[k], target)
	}
}
