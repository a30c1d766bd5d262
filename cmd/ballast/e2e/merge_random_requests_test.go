package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/workflow"
)

// TestRandomHistoriesOfRequests leaves consents in the files, while journals get lost, the files move to other
// clusters, and people restore records by hand. It checks each loss against the rule in data-loss.md, with a model
// that shares no code with ballast. The retention of topic a can be cut, and topic b can be deleted.
func TestRandomHistoriesOfRequests(t *testing.T) {
	slow.Test(t, "plays many random merges")
	t.Parallel()
	for seed := *historySeed; seed < *historySeed+uint64(*historyCount); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			h := &requestHistory{branch: newRepository(t), Rand: rand.New(rand.NewPCG(seed, 0))}
			h.files.days = 30
			h.play()
		})
	}
}

const (
	anyValue      = -1
	inheritedDays = 7
	lossOfCut     = cutOfA
	lossOfB       = "topic.b"
)

// consentFiles is what a commit declares. A zero is not declared.
type consentFiles struct {
	// days is the retention of a, and consent the one that its allow_data_loss names, or anyValue.
	days, consent int
	// gigabytes is the max_bytes of an absent_topic block for b. Without one, b is declared.
	gigabytes int
}

func (f consentFiles) String() string {
	var lines []string
	if f.days > 0 {
		lines = append(lines, retentionOf(fmt.Sprint(f.days, "d")))
	}
	if f.consent == anyValue {
		lines = append(lines, withConsent)
	} else if f.consent > 0 {
		lines = append(lines, consentTo(fmt.Sprint(f.consent, "d")))
	}
	if f.gigabytes > 0 {
		return topicWith("a", lines...) + fmt.Sprintf(`absent_topic "b" { max_bytes = "%dGB" }`, f.gigabytes)
	}
	return topicWith("a", lines...) + newTopic("b", 1)
}

// declares returns what the files declare for a loss.
func (f consentFiles) declares(loss string) int {
	if loss == lossOfCut {
		return f.days
	}
	return min(f.gigabytes, 1)
}

func (f consentFiles) consentsTo(loss string) bool {
	if loss == lossOfB {
		return f.gigabytes > 0
	}
	return f.consent == anyValue || (f.consent > 0 && f.consent == f.days) || (f.days == 0 && f.consent > 0)
}

// asksAfter reports whether merging the files into earlier ones asks for a loss.
func (f consentFiles) asksAfter(before consentFiles, loss string) bool {
	if loss == lossOfB {
		return f.gigabytes > before.gigabytes
	}
	changesValue := before.days > 0 && f.days > 0 && before.days != f.days
	return (f.consent != 0 && f.consent != before.consent) || (changesValue && f.consentsTo(loss))
}

type requestHistory struct {
	*branch
	*rand.Rand
	files consentFiles
	// applied has the files at the last job that the journal knows of, or is nil.
	applied *consentFiles
	// isRequested marks the losses that a merge has asked for, and that have not happened since.
	isRequested map[string]bool
	// isRemembered marks the losses that the journal has seen, while the files still declare the same.
	isRemembered map[string]bool
	clusters     int
}

func (h *requestHistory) play() {
	require.NoError(h, os.WriteFile(filepath.Join(h.root, ".gitignore"), []byte(".ballast\n"), 0o644))
	h.moveToNewCluster()
	h.commit(h.files.String())
	h.runJob()
	mergeAndRun := func() {
		h.mergeEdit()
		h.runJob()
	}
	events := []func(){
		mergeAndRun, mergeAndRun, mergeAndRun, mergeAndRun, h.mergeEdit, h.runJob, h.runJob, h.runJobSince,
		h.restore, h.restore, h.loseJournal, h.moveToNewCluster, h.runByHand, h.runByHand,
	}
	for range 8 + h.IntN(8) {
		events[h.IntN(len(events))]()
	}
	h.runJob()
}

func (h *requestHistory) mergeEdit() {
	before := h.files
	if h.IntN(3) == 0 {
		h.files.gigabytes = h.IntN(3)
	} else {
		h.files.days = []int{0, 3, 14, 30}[h.IntN(4)]
		h.files.consent = []int{0, anyValue, cmp.Or(h.files.days, inheritedDays), before.consent}[h.IntN(4)]
	}
	for _, loss := range []string{lossOfCut, lossOfB} {
		h.isRemembered[loss] = h.isRemembered[loss] && h.files.declares(loss) == before.declares(loss)
	}
	h.Logf("merged: %#v", h.files)
	h.commit(h.files.String())
}

// moveToNewCluster points the files to a cluster with another id, which has all records.
func (h *requestHistory) moveToNewCluster() {
	h.clusters++
	snap := sandbox.Empty(2, 1)
	snap.ClusterID = fmt.Sprint("cluster-", h.clusters)
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2)), given.SizedTopic("b", 1e6, given.On(1))}
	h.box = startChecked(h.T, sandbox.Options{Snapshot: snap, Speed: 1000})
	h.setByHand("a", state.RetentionMs, thirtyDays)
	h.declareLabels(map[string]string{"lab": snap.ClusterID}, "lab")
	h.commit(h.files.String())
	h.loseJournal()
}

func (h *requestHistory) loseJournal() {
	h.Logf("cluster %d has no journal", h.clusters)
	require.NoError(h, os.RemoveAll(filepath.Join(h.dir, journal.LocalDir)))
	h.applied, h.isRequested, h.isRemembered = nil, map[string]bool{}, map[string]bool{}
}

func (h *requestHistory) restore() {
	h.Log("by hand: 30 days, and a topic b with records")
	h.setByHand("a", state.RetentionMs, thirtyDays)
	if h.box.Snapshot().Topic("b") == nil {
		other := h.TempDir()
		require.NoError(h, os.WriteFile(filepath.Join(other, "main.hcl"), []byte(newTopic("b", 1)+localJournalBlock), 0o644))
		code, out, errOut := ballast("apply", "-auto-approve", "-bootstrap", h.box.Bootstrap()[0], other)
		require.Equal(h, exitDone, code, out+errOut)
		require.NoError(h, h.box.Fill("b", 0, 1000))
	}
}

func (h *requestHistory) runJob() {
	if h.applied == nil {
		h.runJobSince()
		return
	}
	for _, loss := range []string{lossOfCut, lossOfB} {
		staysRequested := h.isRequested[loss] && h.files.declares(loss) == h.applied.declares(loss)
		h.isRequested[loss] = staysRequested || h.files.asksAfter(*h.applied, loss)
	}
	h.checkRun(func(loss string) bool { return h.isRequested[loss] && !h.isRemembered[loss] },
		workflow.ApplyRequest{Changed: true})
}

// runJobSince runs a job from an earlier commit, which asks for nothing new.
func (h *requestHistory) runJobSince() {
	commits, err := strconv.Atoi(h.git("rev-list", "--count", "HEAD"))
	require.NoError(h, err)
	since := fmt.Sprint("HEAD~", h.IntN(min(commits, 4)))
	isPending := func(loss string) bool {
		return h.isRequested[loss] && !h.isRemembered[loss] && h.files.declares(loss) == h.applied.declares(loss)
	}
	h.checkRun(isPending, workflow.ApplyRequest{Changed: true, Since: since})
}

func (h *requestHistory) runByHand() {
	targets := [][]string{nil, nil, {"topic.*"}, {"topic.a"}, {lossOfCut}, {lossOfB}}[h.IntN(6)]
	request := workflow.ApplyRequest{AutoApprove: h.IntN(3) == 0, Confirm: func(string) error { return nil }}
	typesDelete := h.IntN(2) == 0
	request.ConfirmLoss = func(workflow.LossQuestion) (bool, error) { return typesDelete, nil }
	h.checkRun(func(loss string) bool {
		isTarget := len(targets) > 0 && targets[0] == loss
		return isTarget || (typesDelete && !request.AutoApprove && !h.isRemembered[loss])
	}, request, targets...)
}

// checkRun requires a consent and a request for each loss that a run makes.
func (h *requestHistory) checkRun(isAskedFor func(loss string) bool, request workflow.ApplyRequest, targets ...string) {
	retention := func(s *state.Snapshot) int64 { return plans.ParseLimit(s.Topic("a").Config[state.RetentionMs].Value) }
	before := h.box.Snapshot()
	applied, err := workflow.Apply(h.Context(), workflow.Options{Dir: h.dir, Targets: targets}, request)
	after := h.box.Snapshot()
	h.Logf("apply %v, as a job: %v, since %q, unattended: %v: exit %d, %v",
		targets, request.Changed, request.Since, request.AutoApprove, applied.Exit, err)
	for loss, hasHappened := range map[string]bool{
		lossOfCut: retention(after) < retention(before),
		lossOfB:   before.Topic("b") != nil && after.Topic("b") == nil,
	} {
		if hasHappened {
			h.Logf("lost: %s", loss)
			require.True(h, h.files.consentsTo(loss), "%s has no consent", loss)
			require.True(h, isAskedFor(loss), "nobody has asked for %s", loss)
			h.isRequested[loss], h.isRemembered[loss] = false, true
		}
	}
	if request.Changed && err == nil {
		h.applied = new(h.files)
	}
}
