package e2e

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/command"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/wait"
)

var (
	historyCount = flag.Int("histories", 30, "how many random histories to play")
	historySeed  = flag.Uint64("histories.seed", 1, "the seed of the first history")
)

// TestRandomHistories plays random sequences of reviews, merges, reverts, changes by hand and faults, with
// real git. It shares no code with package merge. It only compares the reviews with the journal and the
// cluster, before and after each job.
func TestRandomHistories(t *testing.T) {
	slow.Test(t, "plays many random merges")
	t.Parallel()
	require.Equal(t, declaredFields(), slices.Sorted(maps.Keys(historyEdits)), "each field has a random edit")
	for seed := *historySeed; seed < *historySeed+uint64(*historyCount); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			newHistory(t, seed).play()
		})
	}
}

// values maps keys to their declared or live values. A key is missing if it is not declared, or does not
// exist in the cluster.
type values map[plans.Key]string

// draft is the contents of one commit.
type draft struct {
	// files has the declared values, including those in team folders that cannot be read.
	files values
	// broken maps a team to the `git fast-import` entries that make its folder unreadable.
	broken map[string]string
	// path is the directory of the configuration in the repository.
	path string
}

// history is one random sequence of events on a repository and its cluster. It keeps a model of the changes
// that a correct job must or can make, and checks each job against that model.
type history struct {
	*branch
	*rand.Rand
	// The embedded draft becomes the next commit.
	draft
	// clusterFile is cluster.hcl without a throttle.
	clusterFile string
	// consent says whether all blocks allow the loss of records.
	consent bool
	// pending is the input for `git fast-import` with the commits that git does not have yet.
	pending string
	commits []draft
	// reviewed is the index in commits of the head of the last pull request.
	reviewed int
	// reviewedBase is the index of the base of the last pull request that had a review.
	reviewedBase int
	// hasLostWrite is true if the cluster has dropped a request of a killed job since the last pull request.
	hasLostWrite bool
	// cursor is the index in commits of the commit at which the last job ran.
	cursor int
	// applied has the declared values at that commit. A team with a broken folder keeps the values that a job
	// could last read.
	applied values
	// hands counts the changes by hand, so that each one sets a unique value.
	hands int

	// beforeJob and replicasBeforeJob describe the cluster before the last job.
	beforeJob         values
	replicasBeforeJob map[string][]state.BrokerID

	// shown has the keys that a review has shown since the last job.
	shown map[plans.Key]bool
	// removed has those of them that a review has shown as revoked, deleted or removed with their block.
	removed map[plans.Key]bool
	// owed has the keys that a merge has changed, until a job applies them or reports a conflict.
	owed map[plans.Key]bool
	// allowed has the keys that a job can write but does not have to: forged keys, and the drain of a killed
	// job.
	allowed map[plans.Key]bool
	// byHand has the keys that were set by hand to a unique value. A job must not overwrite those.
	byHand map[plans.Key]bool
	// conflicts has the keys that a job has reported as conflicts, until they are resolved or replaced.
	conflicts map[plans.Key]bool
}

var (
	historyTeams  = []string{"one", "two"}
	historyTopics = []string{"one.a", "one.b", "two.a", "two.b"}
	drainKey      = plans.BrokerKey(4, plans.FieldDrain, "")
	demotionKey   = plans.BrokerKey(2, plans.FieldLeaders, "")
	deadKey       = plans.BrokerKey(3, plans.FieldDead, "")
	pinKey        = topicKey(pinnedTopic, plans.FieldReplicas)
	quotaKey      = plans.ValueKey(state.Entity{Block: "quota", Name: "User:app"}, "producer_byte_rate")
	groupKey      = plans.ValueKey(state.GroupEntity("workers"), "consumer.session.timeout.ms")
	defaultKey    = plans.ValueKey(state.Entity{Block: "broker_defaults"}, "log.retention.ms")
	absentKey     = plans.AbsentPrincipalKey("User:legacy")
	// No principal block declares legacyACL.
	legacyACL = readACL("User:legacy", "one.a")
)

// pinnedTopic is always declared. Commits only add and remove its pin to broker 4, which is the broker that
// is drained.
const pinnedTopic = "one.pinned"

func teamOf(topic string) string { return topic[:len("one")] }

func topicKey(topic string, field plans.Field, item ...string) plans.Key {
	return plans.TopicKey(topic, field, strings.Join(item, ""))
}

func aclKey(topic string) plans.Key { return plans.ACLKey(readACL("User:app", topic)) }

func newHistory(t *testing.T, seed uint64) *history {
	snap := sandbox.Empty(4, 1)
	snap.Access = &state.Access{
		Authorizer: true, ACLs: []state.ACL{readACL("User:app", "one.a"), readACL("User:app", "two.manual"), legacyACL},
	}
	files := values{}
	for _, name := range []string{"one.a", pinnedTopic, "two.a"} {
		snap.Topics = append(snap.Topics, given.SizedTopic(name, 1000, given.On(4, 2)))
		declareTopic(files, name)
	}
	h := &history{
		branch: startBranch(t, snap),
		Rand:   rand.New(rand.NewPCG(seed, 0)),
		draft:  draft{files: files, broken: map[string]string{}, path: "prod"},
	}
	h.keepPasswords("app.1", "app.2")
	h.clusterFile = h.read("cluster.hcl")
	h.commit()
	h.startAnew()
	h.beforeJob, h.replicasBeforeJob = h.live()
	return h
}

func declareTopic(v values, name string) {
	v[topicKey(name, plans.FieldExists)] = plans.Present
	v[topicKey(name, plans.FieldPartitions)] = "1"
	v[topicKey(name, plans.FieldReplicationFactor)] = "2"
}

// play runs random events, then repairs all faults and runs a final job. An event that is listed several
// times is more likely.
func (h *history) play() {
	events := []func(){
		h.edit, h.edit, h.edit, h.edit, h.edit, h.edit, h.revert, h.breakOrFix, h.changeByHand, h.changeByHand,
		h.rollBackByHand,
		h.runJob, h.runJob, h.runJob, h.killJob, h.killJob, h.toggleBroker, h.loseJournal, h.forge, h.runOldJob,
		h.editWhatWasChangedByHand, h.cutRetentionWithoutConsent, h.killAndRollBack,
		h.breakOrFix, h.rebaseDrafts, h.collide, h.moveDirectory, h.pinAndDrain, h.changeWhileBroken,
		h.edit, h.edit, h.edit, h.edit, h.setValueByHand, h.skipJob, h.skipJob, h.applyByPerson,
		h.editLogin, h.resetPasswordByHand,
	}
	// A short history is cheaper, and its failure is easier to understand.
	for range 4 + h.IntN(17) {
		events[h.IntN(len(events))]()
	}
	h.startBroker()
	h.consent = true
	clear(h.broken)
	h.push()
	h.runJob()
}

func (h *history) pick(choices ...string) string { return choices[h.IntN(len(choices))] }

// edit merges one or two random changes.
func (h *history) edit() {
	h.change(historyTopics...)
	h.push()
}

// historyEdits has a random edit for each of declaredFields. An edit of a topic or an ACL uses the given topic.
var historyEdits = map[string]func(h *history, topic string){
	"topic exists": func(h *history, topic string) {
		maps.DeleteFunc(h.files, func(k plans.Key, _ string) bool { return k.Address == plans.TopicAddress(topic) })
		h.set(topicKey(topic, plans.FieldExists), plans.Absent, "")
	},
	"topic partitions": func(h *history, topic string) { h.set(topicKey(topic, plans.FieldPartitions), "2", "3") },
	"topic replication_factor": func(h *history, topic string) {
		h.set(topicKey(topic, plans.FieldReplicationFactor), "2", "3", "4")
	},
	"topic config": func(h *history, topic string) {
		h.set(topicKey(topic, plans.FieldConfig, segment), "3600000", "7200000", "")
	},
	"topic consent": func(h *history, topic string) {
		h.consent = h.IntN(2) == 0
		h.set(topicKey(topic, plans.FieldConfig, "retention.ms"), "7200000", "999000000", "")
	},
	"topic replicas": func(h *history, topic string) {
		h.set(topicKey(topic, plans.FieldReplicas), `replicas { balance = "topic" }`, "")
	},
	"topic leaders": func(h *history, topic string) {
		h.set(topicKey(topic, plans.FieldLeaders), "leaders { brokers = [2] }", "")
	},
	"principal acl":            func(h *history, topic string) { h.set(aclKey(topic), plans.Present, "") },
	"principal absent":         func(h *history, _ string) { h.set(absentKey, "true", "") },
	"principal consent":        func(h *history, _ string) { h.consent, h.files[absentKey] = !h.consent, "true" },
	"quota value":              func(h *history, _ string) { h.set(quotaKey, "7200000", "999000000", "") },
	"group value":              func(h *history, _ string) { h.set(groupKey, "50000", "55000", "") },
	"broker_defaults value":    func(h *history, _ string) { h.set(defaultKey, "7200000", "999000000", "") },
	"broker_defaults consent":  func(h *history, _ string) { h.consent = !h.consent },
	"broker drain":             func(h *history, _ string) { h.set(drainKey, "true", "") },
	"broker leaders":           func(h *history, _ string) { h.set(demotionKey, `broker "2" { leaders = false }`, "") },
	"broker dead":              func(h *history, _ string) { h.set(deadKey, `broker "3" { dead = true }`, "") },
	"balance balance":          func(h *history, _ string) { h.set(plans.BalanceKey, `balance { by = ["replicas"] }`, "") },
	"scram_credential value":   func(h *history, _ string) { h.set(loginKey, "1", "2", "") },
	"scram_credential consent": func(h *history, _ string) { h.consent = !h.consent },
	"apply throttle":           func(h *history, _ string) { h.set(plans.ThrottleKey, `throttle = "80MB/s"`, "") },
}

// set gives a key one of the choices that differs from its value. The choice "" removes its declaration.
func (h *history) set(k plans.Key, choices ...string) {
	if h.files[k] = h.pick(slices.DeleteFunc(choices,
		func(v string) bool { return v == h.files[k] })...); h.files[k] == "" {
		delete(h.files, k)
	}
}

// change makes one or two edits. Unless it gets all topics, it edits only their folders.
func (h *history) change(topics ...string) {
	for range 1 + h.IntN(2) {
		fields := declaredFields()
		if len(topics) < len(historyTopics) {
			fields = lists.Filter(fields, func(field string) bool {
				return strings.HasPrefix(field, "topic ") || field == "principal acl"
			})
		}
		field, topic := h.pick(fields...), h.pick(topics...)
		if strings.HasPrefix(field, "topic ") && h.files[topicKey(topic, plans.FieldExists)] != plans.Present {
			declareTopic(h.files, topic)
		} else {
			historyEdits[field](h, topic)
		}
	}
}

// skipJob merges an edit and undoes it before any job runs. A person can apply it in between.
func (h *history) skipJob() {
	field := h.pick(
		"principal acl", "principal absent", "quota value", "group value", "scram_credential value", "topic exists")
	historyEdits[field](h, h.pick(historyTopics...))
	h.push()
	if h.IntN(2) == 0 {
		h.applyByPerson()
	}
	h.revert()
	h.runJob()
}

// applyByPerson runs a plain apply of the main branch. To the model, that is a change by hand.
func (h *history) applyByPerson() {
	h.checkOut()
	h.letAnHourPass()
	code, out := h.applyBesideOthers("-auto-approve")
	h.Logf("a person applies commit %d: exit %d\n%s", len(h.commits)-1, code, out)
}

// consentTo returns the allow_data_loss of the block that declares a key. Commits take turns in its two forms.
func (h *history) consentTo(k plans.Key) string {
	if h.consent && len(h.commits)%2 == 0 {
		return fmt.Sprintf("allow_data_loss = { %q = %s }", k.Item, cmp.Or(h.files[k], h.files[defaultKey], "null"))
	}
	return fmt.Sprint("allow_data_loss = ", h.consent)
}

func (h *history) setValueByHand() {
	k := []plans.Key{quotaKey, defaultKey}[h.IntN(2)]
	h.letAnHourPass()
	h.hands++
	h.Logf("by hand: %s", k.Describe())
	h.branch.setValueByHand(k, strconv.Itoa(50_000_000+h.hands))
	h.byHand[k] = true
}

func (h *history) editLogin() {
	historyEdits["scram_credential value"](h, "")
	h.push()
}

func (h *history) resetPasswordByHand() {
	h.letAnHourPass()
	h.Log("by hand: the password")
	h.setPasswordByHand("app", state.ScramSHA512)
}

// valueBlocks returns the broker_defaults, quota, group, scram_credential and absent_principal blocks.
func (h *history) valueBlocks() string {
	text := fmt.Sprintf(`
		broker_defaults {
			%s
			config = { "min.insync.replicas" = 1, %q = %s }
		}
	`,
		h.consentTo(defaultKey), defaultKey.Item, cmp.Or(h.files[defaultKey], "null"))
	if rate := h.files[quotaKey]; rate != "" {
		text += "quota \"User:app\" { producer_byte_rate = " + rate + " }\n"
	}
	if timeout := h.files[groupKey]; timeout != "" {
		text += groupWith("workers", fmt.Sprintf("%q = %s", groupKey.Item, timeout))
	}
	if version := h.files[loginKey]; version != "" {
		text += loginOf("app", version, fmt.Sprint("allow_cluster_lockout = ", h.consent))
	}
	if h.files[absentKey] != "" {
		text += fmt.Sprintf("absent_principal \"User:legacy\" { allow_cluster_lockout = %t }\n", h.consent)
	}
	return text
}

// editWhatWasChangedByHand provokes a conflict, which the other random events seldom do.
func (h *history) editWhatWasChangedByHand() {
	topic := h.pick("one.a", "two.a")
	if h.files[topicKey(topic, plans.FieldExists)] == plans.Present && h.box.Snapshot().Topic(topic) != nil {
		h.setConfigByHand(topic, segment)
		h.files[topicKey(topic, plans.FieldConfig, segment)] = strconv.Itoa(60_000_000 + h.hands)
		h.push()
	}
}

// cutRetentionWithoutConsent provokes a change that stays pending.
func (h *history) cutRetentionWithoutConsent() {
	if topic := h.pick("one.a", "two.a"); h.files[topicKey(topic, plans.FieldExists)] == plans.Present {
		h.consent = false
		h.files[topicKey(topic, plans.FieldConfig, "retention.ms")] = "3600000"
		h.push()
		h.runJob()
	}
}

func (h *history) revert() {
	h.files = maps.Clone(h.commits[max(0, len(h.commits)-2)].files)
	h.push()
}

// inlineFile returns the entry of `git fast-import` for a file.
func inlineFile(mode, name, text string) string {
	return fmt.Sprintf("M %s inline %s\ndata %d\n%s\n", mode, name, len(text), text)
}

// breakOrFix makes a random team's folder unreadable, or repairs it if it already is.
func (h *history) breakOrFix() {
	if team := h.pick(historyTeams...); h.broken[team] != "" {
		delete(h.broken, team)
	} else {
		h.broken[team] = h.pick(
			inlineFile("644", "FOLDER/more.hcl", "topic {{"),
			inlineFile("644", "FOLDER/.gitattributes", "*.hcl text eol=crlf"),
			inlineFile("120000", "FOLDER/link", "main.hcl"))
	}
	h.push()
}

// changeWhileBroken merges a change into a broken folder, and then repairs the folder. The review of the
// repair must show that change. The other random events seldom lead to this case.
func (h *history) changeWhileBroken() {
	team := h.pick(historyTeams...)
	h.files[aclKey(team+".a")] = plans.Present
	h.push()
	h.runJob()
	h.broken[team] = inlineFile("644", "FOLDER/more.hcl", "{")
	delete(h.files, aclKey(team+".a"))
	h.edit()
	h.runJob()
	delete(h.broken, team)
	h.push()
}

// rebaseDrafts merges a pull request with several commits, of which only the final result is reviewed. The
// last commit can break a folder.
func (h *history) rebaseDrafts() {
	final := maps.Clone(h.files)
	for range 1 + h.IntN(2) {
		h.change(historyTopics...)
		h.commit()
	}
	h.files = final
	[]func(){h.edit, h.breakOrFix}[h.IntN(2)]()
}

// collide merges two pull requests of one team that each add the same local value, which breaks the folder.
// The second one was behind main, so no review has seen the combined result.
func (h *history) collide() {
	team := h.pick(historyTeams...)
	h.change(team+".a", team+".b")
	h.push()
	h.change(team+".a", team+".b")
	h.commit()
	h.broken[team] = inlineFile("644", "FOLDER/first.hcl", "locals { n = 1 }") + inlineFile("644", "FOLDER/second.hcl",
		"locals { n = 2 }")
	h.commit()
	h.reviewed = len(h.commits) - 1
}

func (h *history) moveDirectory() {
	h.path = h.pick("prod", "clusters/prod", "kafka")
	h.edit()
}

func (h *history) pinAndDrain() {
	if h.files[pinKey] != "" {
		delete(h.files, pinKey)
	} else {
		h.files[pinKey], h.files[drainKey] = "true", "true"
	}
	h.push()
}

// push commits the files, and reviews all commits since the last pull request.
func (h *history) push() {
	h.commit()
	h.checkOut()
	base := fmt.Sprint("HEAD~", len(h.commits)-1-h.reviewed)
	h.reviewedBase, h.reviewed = h.reviewed, len(h.commits)-1
	if h.hasLostWrite {
		h.letAnHourPass() // Otherwise a job that replaces the change waits two minutes for that write.
		h.hasLostWrite = false
	}
	_, out, errOut := ballast("plan", "-json", "-base", base, "-snapshot", h.snapshotFile(), h.dir)
	var p struct {
		Review  *plans.Review
		Cluster plans.Cluster
	}
	require.NoError(h, json.Unmarshal([]byte(out), &p), "%s\n%s", out, errOut)
	require.NotNil(h, p.Review, "%s\n%s", out, errOut)
	require.NotEmpty(h, p.Cluster.TakenAt)
	for _, k := range p.Review.Keys {
		h.shown[k.Key] = true
		if k.Revokes() || (k.Field == plans.FieldExists && k.After == plans.Absent) ||
			(goesWithItsBlock(k.Key) && h.files[k.Key] == "") {
			h.removed[k.Key] = true
		}
	}
}

// commit appends a commit to the input for `git fast-import`. Running git three times per commit would take
// longer than the jobs do.
func (h *history) commit() {
	isFirst := h.pending == ""
	h.pending += "commit refs/heads/main\ncommitter test <test@example.com> 0 +0000\ndata 0\n"
	if isFirst && len(h.commits) > 0 {
		h.pending += "from refs/heads/main^0\n"
	}
	h.pending += "deleteall\n" + inlineFile("644", h.path+"/cluster.hcl",
		strings.Replace(h.clusterFile, "apply {", "apply {\n"+h.files[plans.ThrottleKey], 1))
	top := h.valueBlocks() + h.files[demotionKey] + "\n" + h.files[deadKey] + "\n" + h.files[plans.BalanceKey] + "\n"
	if h.files[drainKey] != "" {
		top += "broker \"4\" { drain = true }\n"
	}
	for _, team := range historyTeams {
		top += fmt.Sprintf("team %q { topics = [\"%s.*\"] }\n", team, team)
		h.pending += strings.ReplaceAll(inlineFile("644", "FOLDER/main.hcl", h.folderOf(team))+h.broken[team], "FOLDER",
			h.path+"/teams/"+team)
	}
	h.pending += inlineFile("644", h.path+"/main.hcl", top)
	h.commits = append(h.commits, draft{files: maps.Clone(h.files), broken: maps.Clone(h.broken), path: h.path})
	h.Logf("commit %d in %s: %v, broken: %q, consent: %v", len(h.commits)-1, h.path, h.files, h.broken, h.consent)
}

// checkOut gives git the pending commits, and checks out the last one.
func (h *history) checkOut() {
	if h.pending != "" {
		h.gitWith(h.pending, "-c", "fastimport.unpackLimit=0", "fast-import", "--quiet")
		h.git("reset", "--quiet", "--hard")
		h.pending = ""
		h.workIn(h.path)
	}
}

// workIn makes the next commands run in another directory, and moves the local journal there.
func (h *history) workIn(path string) {
	old := h.dir
	if h.dir = filepath.Join(h.root, path); h.dir != old {
		require.NoError(h, os.Rename(filepath.Join(old, journal.LocalDir), filepath.Join(h.dir, journal.LocalDir)))
	}
}

// commitID returns the id of a commit, given by its number.
func (h *history) commitID(n int) string {
	h.checkOut()
	return h.git("rev-parse", fmt.Sprint("main~", len(h.commits)-1-n))
}

// folderOf returns the text of main.hcl in a team's folder.
func (h *history) folderOf(team string) (text string) {
	if team == teamOf(pinnedTopic) && h.files[pinKey] != "" {
		text = topicWith(pinnedTopic, `replicas { pin = { "0" = [4, 2] } }`)
	} else if team == teamOf(pinnedTopic) {
		text = topicWith(pinnedTopic)
	}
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
				h.files[topicKey(topic, plans.FieldReplicas)], h.files[topicKey(topic, plans.FieldLeaders)],
				h.consentTo(topicKey(topic, plans.FieldConfig, "retention.ms")), "config = {\n"+configs+"}")
		}
	}
	return text
}

// live returns the values of the cluster once its moves have ended, and the replicas of each
// topic's first partition.
func (h *history) live() (values, map[string][]state.BrokerID) {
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
	v, replicas := values{}, map[string][]state.BrokerID{}
	for _, acl := range s.ACLs() {
		v[plans.ACLKey(acl)] = plans.Present
	}
	if v[plans.ACLKey(legacyACL)] == "" {
		v[absentKey] = "true"
	}
	delete(v, plans.ACLKey(legacyACL))
	for _, k := range []plans.Key{quotaKey, groupKey, defaultKey, loginKey} {
		if value := liveValue(s, k); value != "" {
			v[k] = value
		}
	}
	for _, t := range s.Topics {
		v[topicKey(t.Name, plans.FieldExists)] = plans.Present
		v[topicKey(t.Name, plans.FieldPartitions)] = strconv.Itoa(len(t.Partitions))
		v[topicKey(t.Name, plans.FieldReplicationFactor)] = strconv.Itoa(len(t.Partitions[0].Replicas))
		replicas[t.Name] = t.Partitions[0].Replicas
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
	h.letAnHourPass()
	switch choice := h.IntN(10); {
	case choice >= 8:
		h.setACLByHand(topic, choice == 8)
	case t == nil:
	case choice == 0:
		h.Logf("by hand: delete %s", topic)
		require.NoError(h, h.box.ForeignDelete(topic))
	case choice == 1:
		h.Logf("by hand: grow %s", topic)
		// This fails if too few brokers are available, which does no harm.
		_ = h.box.ForeignPartitions(topic, int32(len(t.Partitions)+1))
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

func (h *history) setACLByHand(topic string, exists bool) {
	h.Logf("by hand: ACL on %s: %v", topic, exists)
	client, err := kafka.Dial(h.Context(), kafka.Options{Bootstrap: h.box.Bootstrap()})
	require.NoError(h, err)
	defer client.Close()
	write := client.DeleteACLs
	if exists {
		write = client.CreateACLs
	}
	errs, err := write(h.Context(), []state.ACL{readACL("User:app", topic)})
	require.NoError(h, errors.Join(append(errs, err)...))
}

// rollBackByHand undoes the changes of the last job, as an operator would.
func (h *history) rollBackByHand() {
	h.letAnHourPass()
	now, _ := h.live()
	for _, topic := range historyTopics {
		differs := func(k plans.Key) bool { return now[k] != h.beforeJob[k] }
		if k := aclKey(topic); differs(k) {
			h.setACLByHand(topic, h.beforeJob[k] != "")
		}
		if now[topicKey(topic, plans.FieldExists)] == "" {
			continue
		}
		for _, name := range []string{segment, "retention.ms"} {
			if k := topicKey(topic, plans.FieldConfig, name); differs(k) {
				h.Logf("by hand: roll %s back to %q", k.Describe(), h.beforeJob[k])
				h.setByHand(topic, name, h.beforeJob[k])
				delete(h.byHand, k)
			}
		}
		if old := h.replicasBeforeJob[topic]; old != nil && differs(topicKey(topic, plans.FieldReplicationFactor)) &&
			h.box.Snapshot().Broker(3).Alive {
			h.Logf("by hand: move %s back to %v", topic, old)
			// This fails if one of the brokers is cordoned, which does no harm.
			_ = h.box.ForeignReassignment(topic, 0, old...)
		}
	}
}

// killAndRollBack kills a job before it learns whether its write succeeded, and then undoes that write by
// hand.
func (h *history) killAndRollBack() {
	h.edit()
	h.killJob()
	h.rollBackByHand()
}

// startBroker starts broker 3 if it is down.
func (h *history) startBroker() {
	if !h.box.Snapshot().Broker(3).Alive {
		h.toggleBroker()
	}
}

// toggleBroker stops broker 3 if it is running, and starts it otherwise.
func (h *history) toggleBroker() {
	wasAlive := h.box.Snapshot().Broker(3).Alive
	h.Logf("broker 3 is alive: %v", !wasAlive)
	if wasAlive {
		h.live()
		require.NoError(h, h.box.StopBroker(3))
		return
	}
	require.NoError(h, h.box.RestartBroker(3))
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

// loseJournal deletes the journal in half of its calls. The next job must refuse to run without -since.
func (h *history) loseJournal() {
	if h.IntN(2) == 0 {
		return
	}
	// The folders are repaired first, because only the journal knows the applied state of a broken folder.
	clear(h.broken)
	h.push()
	// A job must finish with all brokers up first. Without the journal, no job could remove a leftover
	// throttle.
	h.startBroker()
	h.runJob()
	h.Log("the journal is lost")
	require.NoError(h, os.RemoveAll(filepath.Join(h.dir, journal.LocalDir)))
	h.checkJobChangesNothing(exitError, "-since")
	h.startAnew()
}

// startAnew records HEAD as the last applied commit, and resets the model.
func (h *history) startAnew() {
	h.checkJobChangesNothing(exitDone, "", "-since", "HEAD")
	h.takeSnapshot()
	h.cursor, h.applied = len(h.commits)-1, maps.Clone(h.files)
	h.shown, h.removed, h.conflicts = map[plans.Key]bool{}, map[plans.Key]bool{}, map[plans.Key]bool{}
	h.owed, h.allowed, h.byHand = map[plans.Key]bool{}, map[plans.Key]bool{}, map[plans.Key]bool{}
}

func (h *history) checkJobChangesNothing(want int, says string, flags ...string) {
	before, replicasBefore := h.live()
	code, out, _ := h.startJob(0, flags...)
	require.Equal(h, want, code, out)
	require.Contains(h, out, says)
	after, replicas := h.live()
	require.Equal(h, before, after, "the cluster has changed")
	require.Equal(h, replicasBefore, replicas, "replicas have moved")
}

// forge adds a pending change to the journal, as an attacker could. The job can then write that key, but only
// if a commit since the forged one has changed it.
func (h *history) forge() {
	topic, since := h.pick(historyTopics...), h.IntN(h.cursor+1)
	k := []plans.Key{aclKey(topic), topicKey(topic, plans.FieldConfig, segment)}[h.IntN(2)]
	if h.owed[k] || h.broken[teamOf(topic)] != "" {
		// The forged entry would hide a real pending change, or would wait until the folder is repaired.
		return
	}
	h.Logf("forged: %s since commit %d", k.Describe(), since)
	old, exists := h.commits[since], topicKey(topic, plans.FieldExists)
	h.forgeKey(k, h.commitID(since), old.path)
	for _, later := range h.commits[since:] {
		h.allowed[k] = h.allowed[k] || later.files[k] != old.files[k] ||
			(k.Field == plans.FieldConfig && later.files[exists] != old.files[exists])
	}
	delete(h.byHand, k)
	delete(h.conflicts, k)
	h.runJob()
}

// runOldJob reruns the job of an earlier commit, which must fail and change nothing.
func (h *history) runOldJob() {
	if h.cursor > 0 {
		h.Log("an old job runs again")
		old := h.IntN(h.cursor)
		h.git("checkout", "--quiet", "--force", h.commitID(old))
		h.workIn(h.commits[old].path)
		h.checkJobChangesNothing(exitError, "is newer than the checkout")
		code, out := h.applyBesideOthers("-auto-approve")
		require.Equal(h, exitError, code, out)
		h.git("checkout", "--quiet", "--force", "main")
		h.workIn(h.path)
	}
}

func (h *history) runJob() { h.checkJob(0) }

func (h *history) killJob() { h.checkJob(1 + h.Int32N(4)) }

// checkJob runs a job and compares its effects with the model. The job gets a signal at write number stopAt,
// or no signal if stopAt is 0.
func (h *history) checkJob(stopAt int32) {
	var predicted map[plans.Key]bool
	if stopAt == 0 && h.cursor <= h.reviewedBase && h.cursor < h.reviewed {
		predicted = h.reviewLive()
	}
	h.recordMerges()
	before, replicasBefore := h.live()
	h.beforeJob, h.replicasBeforeJob = before, replicasBefore
	h.checkOut()
	wasOpen := h.pendingInJournal()
	code, out, stopped := h.startJob(stopAt)
	after, replicas := h.live()
	h.Logf("job at commit %d: exit %d, stopped: %v\n%s", h.cursor, code, stopped, out)
	if !stopped {
		require.Contains(h, []int{exitDone, exitPartWay}, code, "the job has failed")
	}
	for k, conflicts := range predicted {
		require.Equal(h, conflicts, strings.Contains(out, "Conflict: "+k.Describe()+":"),
			"the job and the live review disagree on a conflict of %s", k.Describe())
	}
	for k := range h.pendingInJournal() {
		if !wasOpen[k] {
			h.checkShown(k)
		}
	}
	clear(h.shown)
	if !stopped && !leavesWork(out) {
		h.checkRemovals(after, out)
	}
	clear(h.removed)
	h.takeSnapshot()
	if !stopped && !leavesWork(out) {
		h.checkDrain(replicasBefore, replicas)
	}
	for _, v := range []values{before, after} {
		for k := range v {
			h.checkWrite(k, before, after)
		}
	}
	for topic, was := range replicasBefore {
		canMove := slices.ContainsFunc([]plans.Key{
			drainKey, demotionKey, deadKey, plans.BalanceKey,
			topicKey(topic, plans.FieldReplicationFactor), topicKey(topic, plans.FieldReplicas),
			topicKey(topic, plans.FieldLeaders),
		}, h.canWrite)
		if now, exists := replicas[topic]; exists && !slices.Equal(now, was) {
			require.True(h, canMove, "no merge has asked to move %s from %v to %v", topic, was, now)
		}
	}
	if !stopped {
		clear(h.allowed)
	}
	for k := range h.owed {
		h.checkReported(k, after, out, stopped)
	}
	maps.DeleteFunc(h.conflicts, func(k plans.Key, _ bool) bool { return h.agrees(k, before) || h.agrees(k, after) })
	if !stopped && !leavesWork(out) {
		h.checkRemainder(after, out)
	}
}

// leavesWork reports whether a job's output says that its run has not finished its plan.
func leavesWork(out string) bool {
	return regexp.MustCompile(
		`Stopped|An earlier merge is still open|Earlier merges are still open|Earlier work`).MatchString(out)
}

// reviewLive reviews the last pull request against the cluster, right before its job. The result says whether that job
// must report a conflict of a key, or must not.
func (h *history) reviewLive() map[plans.Key]bool {
	h.checkOut()
	h.live()
	code, out, errOut := ballast("plan", "-json", "-base", fmt.Sprint("HEAD~", h.reviewed-h.reviewedBase), h.dir)
	var p struct {
		Review  *plans.Review
		Cluster plans.Cluster
	}
	require.NoError(h, json.Unmarshal([]byte(out), &p), "%s\n%s", out, errOut)
	require.NotNil(h, p.Review, "%s\n%s", out, errOut)
	require.NotEmpty(h, p.Cluster.TakenAt)
	conflicts, base := map[plans.Key]bool{}, h.commits[h.reviewedBase].files
	for _, v := range []values{base, h.files} {
		for k := range v {
			isEdited := h.files[k] != base[k] && h.files[k] != h.applied[k]
			if isEdited && k.Field != plans.FieldExists && (code == exitDone || len(h.broken) == 0) {
				conflicts[k] = false
			}
		}
	}
	for _, k := range p.Review.Keys {
		switch {
		case k.Conflict == "":
		case code == exitDone:
			h.Fatalf("the live review passes, although %s conflicts", k.Describe())
		case h.cursor == h.reviewedBase:
			conflicts[k.Key] = true
		default: // It may conflict only if the earlier merges get a job of their own.
			delete(conflicts, k.Key)
		}
	}
	return conflicts
}

// goesWithItsBlock reports whether a job removes a plain value once its block has gone.
func goesWithItsBlock(k plans.Key) bool { return k == quotaKey || k == groupKey || k == loginKey }

// agrees reports whether the cluster has all that the last applied commit asks of a key.
func (h *history) agrees(k plans.Key, live values) bool {
	target, isDeclared := h.target(k)
	return !isDeclared || live[k] == target || (goesWithItsBlock(k) && target == "")
}

// checkRemainder checks that a finished job and drift name the same open changes, and that no conflict is forgotten.
func (h *history) checkRemainder(live values, out string) {
	code, document, errOut := ballast("drift", "-json", h.dir)
	var report struct{ Pending, Blocked []plans.Key }
	require.NoError(h, json.Unmarshal([]byte(document), &report))
	if len(report.Blocked) > 0 {
		require.NotEqual(h, exitDone, code, "drift passes, although %v are blocked", report.Blocked)
	}
	open := slices.Concat(report.Pending, report.Blocked)
	for _, k := range open {
		require.Contains(h, out, ": "+k.Describe()+":", "drift names it, but the job does not:\n%s%s", document, errOut)
	}
	for k := range h.conflicts {
		require.Contains(h, report.Blocked, k, "it is still %q, but its conflict is forgotten:\n%s%s",
			live[k], document, errOut)
	}
	for line := range strings.Lines(out) {
		isNamed := func(k plans.Key) bool { return strings.HasPrefix(line, "Pending: "+k.Describe()+":") }
		if strings.HasPrefix(line, "Pending: ") {
			require.True(h, slices.ContainsFunc(open, isNamed), "the job says %q, but drift does not:\n%s%s",
				line, document, errOut)
		}
	}
}

func (h *history) canWrite(k plans.Key) bool { return h.owed[k] || h.allowed[k] }

// pendingInJournal returns the keys of the pending changes in the journal.
func (b *branch) pendingInJournal() (keys map[plans.Key]bool) {
	b.editJournal(func(_ *journal.Journal, s *journal.State) error {
		_, cursor := onlyCursor(s)
		keys = lists.Set(lists.Map(lists.Filter(cursor.Open, journal.OpenChange.IsPending),
			func(k journal.OpenChange) plans.Key { return k.Key }))
		return nil
	})
	return keys
}

// checkShown checks that a review has shown a key that a merge changes. If a review shows that a topic's
// block is added or removed, that covers all keys of the topic.
func (h *history) checkShown(k plans.Key) {
	if !h.shown[k] {
		require.True(h, h.shown[plans.Key{Address: k.Address, Field: plans.FieldExists}], "no review has shown %s, only %v",
			k.Describe(), h.shown)
	}
}

// checkRemovals checks that each removal that a review has shown is applied or reported, unless a later merge
// declares its key again.
func (h *history) checkRemovals(after values, out string) {
	for k := range h.removed {
		isRemoved := (after[k] == "") != (k == absentKey) || isForeignPassword(k, after)
		if !isRemoved && h.applied[k] == "" && !h.isUnreadable(k) {
			require.Contains(h, out, ": "+k.Describe()+":",
				"a review has shown the removal of %s, but the job neither applies nor reports it", k.Describe())
		}
	}
}

// checkDrain checks that a drain leaves the pinned topic on broker 4, and moves the other declared topics
// away.
func (h *history) checkDrain(before, after map[string][]state.BrokerID) {
	if h.applied[pinKey] != "" && slices.Contains(before[pinnedTopic], 4) {
		require.Contains(h, after[pinnedTopic], state.BrokerID(4), "the drain has moved a pinned partition")
	}
	if !h.owed[drainKey] || h.applied[drainKey] == "" || h.applied[deadKey] != "" || !h.box.Snapshot().Broker(3).Alive {
		return
	}
	for topic, replicas := range after {
		isDeclared := h.applied[topicKey(topic, plans.FieldExists)] == plans.Present
		if isDeclared && topic != pinnedTopic && len(replicas) < 4 {
			require.NotContains(h, replicas, state.BrokerID(4), "the drain has left %s", topic)
		}
	}
}

// isUnreadable reports whether the last job could not read the folder that declares a key.
func (h *history) isUnreadable(k plans.Key) bool {
	return slices.ContainsFunc(historyTeams, func(team string) bool {
		return h.commits[h.cursor].broken[team] != "" && strings.Contains(string(k.Address)+k.Item, team+".")
	})
}

// recordMerges updates the model with the commits since the last job.
func (h *history) recordMerges() {
	h.cursor = len(h.commits) - 1
	base, head := h.applied, maps.Clone(h.files)
	maps.DeleteFunc(head, func(k plans.Key, _ string) bool { return h.isUnreadable(k) })
	for k, v := range base {
		if h.isUnreadable(k) {
			head[k] = v
		}
	}
	h.applied = head
	if h.shown[plans.BalanceKey] { // It also runs again if a demotion or a drain ends.
		h.owed[plans.BalanceKey] = true
	}
	for _, v := range []values{base, head} {
		for k := range v {
			if base[k] != head[k] {
				h.checkShown(k)
				h.owed[k] = true
				delete(h.conflicts, k)
			}
		}
	}
}

// startJob runs a job to its end. Only a job that gets a signal needs its own process.
func (h *history) startJob(stopAt int32, flags ...string) (code int, out string, stopped bool) {
	h.checkOut()
	if stopAt > 0 {
		signal, isLost := []os.Signal{os.Interrupt, os.Kill, os.Kill}[h.IntN(3)], h.IntN(3) == 0
		h.hasLostWrite = h.hasLostWrite || isLost
		return h.stopJobAt(stopAt, signal, isLost)
	}
	code, out = h.applyBesideOthers(append(flags, "-changed", "-full")...)
	return code, out, false
}

// applyBesideOthers runs apply in this process, and lets other tests run their commands meanwhile.
func (b *branch) applyBesideOthers(flags ...string) (code int, out string) {
	inProcess.Lock()
	unlock := sync.OnceFunc(inProcess.Unlock)
	defer unlock()
	var printed strings.Builder
	app := tested.NewApp()
	app.Reader, app.Writer, app.ErrWriter = strings.NewReader(""), &printed, &printed
	action := app.Command("apply").Action
	app.Command("apply").Action = func(c *cli.Context) error {
		// The flags are parsed by now, so other tests do not have to wait for this run.
		unlock()
		return action(c)
	}
	code = command.RunApp(b.Context(), app, slices.Concat([]string{"ballast", "apply", b.dir}, b.applyFlags, flags))
	return code, printed.String()
}

// target returns the live value that a declaration asks for, or false if it asks for none.
func (h *history) target(k plans.Key) (string, bool) {
	head := h.applied
	exists := head[plans.Key{Address: k.Address, Field: plans.FieldExists}]
	if k.Field == plans.FieldExists && exists == plans.Absent {
		return "", true
	}
	return head[k], exists == plans.Present || k.Field == plans.FieldACL || k.Field == plans.FieldValue ||
		(k == absentKey && head[k] != "")
}

// checkWrite checks that a job has changed a value only as a merge has asked.
func (h *history) checkWrite(k plans.Key, before, after values) {
	exists := plans.Key{Address: k.Address, Field: plans.FieldExists}
	if before[k] != after[k] {
		require.False(h, h.isUnreadable(k), "%s is written, although the head cannot read it", k.Describe())
	}
	if before[k] == after[k] || (k != exists && before[exists] != after[exists]) {
		return
	}
	target, isDeclared := h.target(k)
	require.True(h, h.canWrite(k), "no merge has asked to change %s from %q to %q", k.Describe(), before[k], after[k])
	require.True(h, isDeclared, "%s is %q, which is not declared", k.Describe(), after[k])
	require.Equal(h, target, after[k], k.Describe())
	require.False(h, isForeignPassword(k, before), "another tool's password is lost")
	if h.byHand[k] {
		require.NotRegexp(h, "^500", before[k], "%s was set by hand, and is overwritten", k.Describe())
	}
}

func isForeignPassword(k plans.Key, live values) bool {
	return k == loginKey && live[k] == state.ForeignPassword
}

// checkReported checks that a merged change is applied or reported.
func (h *history) checkReported(k plans.Key, after values, out string, stopped bool) {
	target, isDeclared := h.target(k)
	isApplied := !isDeclared || after[k] == target
	switch {
	case k == drainKey:
		isApplied = h.applied[k] == "" || h.box.Snapshot().Loads()[4].Replicas == 0 || strings.Contains(out,
			"will not be empty")
	case k == loginKey:
		isApplied = isApplied || (target == "" && isForeignPassword(k, after))
	case k == deadKey:
		isApplied = h.applied[k] == "" || h.box.Snapshot().Loads()[3].Replicas == 0
	case k == demotionKey:
		isApplied = h.applied[k] == "" || h.box.Snapshot().Loads()[2].Leaders == 0
	case !k.CanConflict() && k != absentKey:
		isApplied = true // The model does not place replicas, except in checkDrain.
	}
	// For a topic that does not exist yet, the output has one line with a sentence instead of one per field.
	wholeTopic := regexp.MustCompile(regexp.QuoteMeta("Pending: "+k.Address.Describe()+": ") + "[A-Z]")
	staysOpen := strings.Contains(out, "Pending: "+k.Describe()+":") || wholeTopic.MatchString(out)
	switch {
	case staysOpen, leavesWork(out), stopped:
		if isApplied && !staysOpen {
			h.allowed[k] = h.allowed[k] || (k.CanMove() && !k.CanConflict())
			delete(h.owed, k)
		}
		conflict := "Conflict: " + k.Describe() + ":"
		if strings.Contains(out, conflict) &&
			(k.Field != plans.FieldReplicationFactor || strings.Contains(out, conflict+" the topic does not exist")) {
			delete(h.owed, k)
		}
	case isApplied, strings.Contains(out, "Conflict: "+k.Describe()+":"):
		delete(h.owed, k)
		if !isApplied {
			h.conflicts[k] = true
		}
	default:
		h.Fatalf("%s is %q, not %q, and the job does not say so", k.Describe(), after[k], target)
	}
}
