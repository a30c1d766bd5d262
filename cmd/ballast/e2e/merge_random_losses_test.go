package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// TestRandomHistoriesOfLosses races pull requests about retentions and cleanup policies with their jobs: a job is
// skipped or refused, or a default changes by hand. The user adds the consents that ballast prints, and merges only
// green reviews. If a job shortens what a topic keeps, a consent must name the new retention, or a review must have
// shown at least that loss for the topic.
func TestRandomHistoriesOfLosses(t *testing.T) {
	slow.Test(t, "plays many random merges")
	t.Parallel()
	for seed := *historySeed; seed < *historySeed+uint64(*historyCount); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			newLossHistory(t, seed).play()
		})
	}
}

const (
	millisPerDay = 86_400_000
	// inDefaults stands for broker_defaults where a topic's name is expected.
	inDefaults = ""
)

var (
	lossTopics  = []string{"long", "compacted", "plain"}
	consentLine = regexp.MustCompile(`allow_data_loss = \{[^}]*\}`)
)

// retentionBlock is what a commit declares for a topic, or for broker_defaults. A zero value is not declared.
type retentionBlock struct {
	days            int
	policy, consent string
}

type lossHistory struct {
	*branch
	*rand.Rand
	blocks map[string]retentionBlock
	// shownDays has, per topic, the retention of the last loss that a green review has shown. 0 is an unknown loss.
	shownDays map[string]int
}

func newLossHistory(t *testing.T, seed uint64) *lossHistory {
	snap := sandbox.Empty(3, 1)
	for _, name := range lossTopics {
		snap.Topics = append(snap.Topics, given.SizedTopic(name, 1000, given.On(1, 2)))
	}
	h := &lossHistory{branch: startBranch(t, snap), Rand: rand.New(rand.NewPCG(seed, 0)), shownDays: map[string]int{}}
	h.blocks = map[string]retentionBlock{
		"long": {days: 90}, "compacted": {policy: "compact"}, inDefaults: {days: []int{0, 10}[h.IntN(2)]},
	}
	h.setByHand("long", state.RetentionMs, strconv.Itoa(90*millisPerDay))
	h.setByHand("compacted", state.CleanupPolicy, "compact")
	if days := h.blocks[inDefaults].days; days > 0 {
		h.setValueByHand(defaultKey, strconv.Itoa(days*millisPerDay))
	}
	if h.IntN(4) == 0 { // A purge has left its consent.
		h.blocks["long"] = retentionBlock{days: 90, consent: consentTo("1d")}
	}
	h.commit(h.text())
	h.job(exitDone, "", "-since", "HEAD")
	h.takeSnapshot()
	return h
}

func (h *lossHistory) text() (text string) {
	for _, name := range append([]string{inDefaults}, lossTopics...) {
		b, header, prefix, configs := h.blocks[name], fmt.Sprintf("topic %q", name), "", ""
		if name == inDefaults && b == (retentionBlock{}) {
			continue
		} else if name == inDefaults {
			header, prefix, configs = "broker_defaults", "log.", "\"min.insync.replicas\" = 1\n"
		}
		if b.days > 0 {
			configs += fmt.Sprintf("\"%sretention.ms\" = \"%dd\"\n", prefix, b.days)
		}
		if b.policy != "" {
			configs += fmt.Sprintf("\"%scleanup.policy\" = %q\n", prefix, b.policy)
		}
		text += fmt.Sprintf("%s {\nconfig = {\n%s}\n%s\n}\n", header, configs, b.consent)
	}
	return text
}

func (h *lossHistory) someDays() int { return []int{2, 4, 14, 30, 60}[h.IntN(5)] }

func (h *lossHistory) edit(name string, change func(*retentionBlock)) {
	b := h.blocks[name]
	change(&b)
	h.blocks[name] = b
}

func (h *lossHistory) play() {
	reset := func() {
		h.edit("long", func(b *retentionBlock) { b.days = 0 })
		if h.IntN(2) == 0 { // The user tries null first, and keeps it if the review passes.
			h.edit("long", func(b *retentionBlock) { b.consent = `allow_data_loss = { "retention.ms" = null }` })
		}
	}
	newPolicy := func() {
		h.edit("compacted", func(b *retentionBlock) { b.policy = []string{"", "compact,delete"}[h.IntN(2)] })
	}
	newRetention := func() { h.edit(lossTopics[h.IntN(3)], func(b *retentionBlock) { b.days = h.someDays() }) }
	newDefault := func() { h.edit(inDefaults, func(b *retentionBlock) { b.days = h.someDays() }) }
	newDefaultPolicy := func() {
		h.edit(inDefaults, func(b *retentionBlock) { b.policy = []string{"compact", "compact,delete"}[h.IntN(2)] })
	}
	firstDefault := h.blocks[inDefaults].days
	revertDefault := func() { h.edit(inDefaults, func(b *retentionBlock) { b.days = firstDefault }) }
	adoptDefault := func() {
		millis, _ := strconv.Atoi(liveValue(h.box.Snapshot(), defaultKey))
		h.edit(inDefaults, func(b *retentionBlock) { b.days = millis / millisPerDay })
	}
	ofTopic := func() { []func(){reset, reset, newPolicy, newRetention}[h.IntN(4)]() }
	// Each story is a sequence of pull requests, in which a topic's change can meet another default than its review.
	stories := [][]func(){
		{ofTopic, newDefault},
		{ofTopic, adoptDefault},
		{ofTopic, adoptDefault, ofTopic},
		{newDefault, ofTopic, revertDefault},
		{newDefaultPolicy, ofTopic, newDefaultPolicy, newDefault},
	}
	skipJob := func() {}
	complications := []func(){skipJob, h.refuseJob, h.setDefaultByHand, h.setDefaultByHand, func() { h.runJob() }}
	for _, edit := range stories[h.IntN(len(stories))] {
		if h.propose(edit) {
			complications[h.IntN(len(complications))]()
		}
	}
	h.addAskedConsents()
}

// propose reviews an edit, and adds the consents that the review asks for. It reports whether the edit is merged.
func (h *lossHistory) propose(edit func()) bool {
	base := maps.Clone(h.blocks)
	edit()
	args := []string{"plan", "-json", "-base", "HEAD~1"}
	if h.IntN(3) == 0 {
		args = append(args, "-snapshot", h.snapshotFile())
	}
	for range 4 {
		h.commit(h.text())
		code, out, errOut := ballast(append(args, h.dir)...)
		var review struct {
			Review      plans.Review
			Diagnostics []struct{ Severity, Code, Topic, Detail string }
		}
		require.NoError(h, json.Unmarshal([]byte(out), &review), errOut)
		h.Logf("%v of %+v: exit %d, %+v", args, h.blocks, code, review)
		if code == exitDone {
			h.recordLosses(review.Review.Keys)
			return true
		}
		h.git("reset", "--quiet", "--hard", "HEAD~1")
		asksForConsent := false
		for _, d := range review.Diagnostics {
			if line := consentLine.FindString(d.Detail); line != "" && d.Severity == "error" && d.Code == "data_loss" {
				h.edit(d.Topic, func(b *retentionBlock) { b.consent = line })
				asksForConsent = true
			}
		}
		if !asksForConsent {
			h.blocks = base
			return false
		}
	}
	require.FailNow(h, "the review rejects the consent that it has asked for")
	return false
}

// recordLosses notes the retentions that the lines of a green review show.
func (h *lossHistory) recordLosses(keys []plans.KeyChange) {
	age := regexp.MustCompile(`older than (\d+) day|unknown number`)
	for _, k := range keys {
		for loss := range strings.SplitSeq(k.Loss, ", and ") {
			for _, name := range lossTopics {
				isAboutTopic := k.Address == plans.TopicAddress(name) || strings.Contains(loss, strconv.Quote(name))
				if found := age.FindStringSubmatch(loss); found != nil && isAboutTopic {
					h.shownDays[name], _ = strconv.Atoi(found[1])
				}
			}
		}
	}
}

func (h *lossHistory) setDefaultByHand() {
	days := h.someDays()
	h.Logf("by hand: a default of %d days", days)
	h.letAnHourPass()
	h.setValueByHand(defaultKey, strconv.Itoa(days*millisPerDay))
}

func (h *lossHistory) refuseJob() {
	accept := h.box.InjectFault(sandbox.Fault{Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.PolicyViolation.Code})
	defer accept()
	h.runJob()
}

// keptDays returns after how many days each topic deletes records by their age.
func (h *lossHistory) keptDays() map[string]int {
	kept := map[string]int{}
	for _, t := range h.box.Snapshot().Topics {
		kept[t.Name] = math.MaxInt
		if strings.Contains(t.Config[state.CleanupPolicy].Value, "delete") {
			millis, err := strconv.Atoi(t.Config[state.RetentionMs].Value)
			require.NoError(h, err)
			kept[t.Name] = millis / millisPerDay
		}
	}
	return kept
}

// runJob runs a job, and evaluates each loss that it causes.
func (h *lossHistory) runJob() (out string) {
	before := h.keptDays()
	code, out := h.applyBesideOthers("-changed", "-full")
	h.Logf("job: exit %d\n%s", code, out)
	require.Contains(h, []int{exitDone, exitPartWay}, code)
	for name, days := range h.keptDays() {
		shown, isShown := h.shownDays[name]
		named := fmt.Sprintf(`retention.ms" = "%dd"`, days)
		isNamed := strings.Contains(h.blocks[name].consent+h.blocks[inDefaults].consent, named)
		if days < before[name] && !isNamed {
			require.True(h, isShown, "%s is cut to %d days, but no review has shown a loss", name, days)
			require.LessOrEqual(h, shown, days, "%s loses more than its review has shown", name)
		}
	}
	return out
}

// addAskedConsents runs jobs, and merges the consents that they ask for, until they ask for none.
func (h *lossHistory) addAskedConsents() {
	pending := regexp.MustCompile(`(?m)^Pending: (?:topic "(\w+)"|broker_defaults).*(` + consentLine.String() + `)`)
	for range 5 {
		asked := pending.FindAllStringSubmatch(h.runJob(), -1)
		addConsents := func() {
			for _, found := range asked {
				h.edit(found[1], func(b *retentionBlock) { b.consent = found[2] })
			}
		}
		if len(asked) == 0 || !h.propose(addConsents) { // A conflict with a change by hand can fail that review.
			return
		}
	}
	require.FailNow(h, "the jobs reject the consent that they have asked for")
}
