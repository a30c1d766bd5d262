package chaos

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/realkafka"
)

var (
	duration    = flag.Duration("chaos.time", 0, "start new rounds for this long")
	firstSeed   = flag.Uint64("chaos.seed", 1, "the first seed")
	firstFaults = flag.String("chaos.faults", "", "the kinds of fault to draw before all others, separated by commas")
	program     = flag.String("chaos.ballast", "", "the absolute path of the program to test")
	outputDir   = flag.String("chaos.output", os.TempDir(), "the directory in which failed seeds keep their files")
)

// Each part of a round draws from a stream of its own, so that the state of the cluster cannot shift the draws
// of later parts.
const (
	setupStream = iota
	editStream
	roundStream
	victimStream
	streams
)

func TestChaos(t *testing.T) {
	if *duration == 0 {
		t.Skip("make chaos runs this test")
	}
	faults, err := newDeck(*firstFaults)
	require.NoError(t, err)
	began := time.Now()
	deadline := began.Add(*duration)
	total := &tally{faults: map[faultKind]int{}}
	stalls := &stallMeter{}
	go stalls.run(t.Context())

	for seed := *firstSeed; time.Now().Before(deadline); seed++ {
		total.seeds++
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			tr := &experiment{t: t, tally: total, stalls: stalls, deck: faults, outages: newOutages()}
			// The second of every three seeds cuts brokers, so that even a short test has one.
			if (seed-*firstSeed)%3 == 1 && (realkafka.Options{}).CanHaveLateBrokers() && len(faults.kinds) > 1 {
				tr.deck = newDeckOf(cutBroker)
			}
			tr.keepFilesOnFailure(seed)
			tr.playSeed(seed, deadline)
		})
	}

	fmt.Fprint(t.Output(), total.report(time.Since(began), stalls.total()))
	// A short test has too few faults for a share to mean anything.
	const enoughFaults = 20
	if faults := total.allFaults(); faults >= enoughFaults {
		assert.GreaterOrEqual(t, 2*total.faultsOnCopies, faults, "half of the faults must hit a run with copies in flight")
	}
}

// playSeed plays the rounds of a seed on a new cluster. It always plays the first, and starts no other after
// the deadline.
func (tr *experiment) playSeed(seed uint64, deadline time.Time) {
	random := func(round, stream int) *rand.Rand { return rand.New(rand.NewPCG(seed, uint64(round*streams+stream))) }
	tr.setup = drawSetup(random(0, setupStream))
	tr.setup.kafkaJournal = tr.setup.kafkaJournal || tr.cutsBrokers()
	tr.startCluster()
	tr.note("Kafka %s, %+v", tr.cluster.Options.Version, tr.setup)
	if tr.cluster.Options.ZooKeeper() {
		tr.deck.exclude(loseQuorum)
	}
	tr.copies = &copyWatch{observer: tr.observer, outages: tr.outages}
	tr.writeTimes = newWriteTimes(tr.outages)
	stopWatching := tr.watch()
	defer stopWatching()
	tr.createTopics()

	tr.traffic = &traffic{
		observer:     tr.observer,
		outages:      tr.outages,
		writeTimes:   tr.writeTimes,
		hasTraffic:   hasTraffic,
		acknowledged: map[uint64]position{},
	}
	require.NoError(tr, tr.traffic.fill(tr.t.Context()))
	stopTraffic := tr.traffic.start(tr.t.Context())
	defer stopTraffic()

	previous := tr.request
	for i := 0; i == 0 || (i < roundsPerSeed && time.Now().Before(deadline)); i++ {
		edits := &editor{
			random:   random(i, editStream),
			setup:    tr.setup,
			previous: previous,
			seen:     tr.observe(),
		}
		previous = tr.request
		tr.note("round %d", i+1)
		tr.play(drawRound(edits, tr.deck, random(i, roundStream), tr.request), random(i, victimStream))
	}
	tr.settle()

	stopTraffic()
	tr.requireNoHarm(time.Now())
	if err := tr.traffic.readBack(tr.t.Context(), tr.cluster.Bootstrap()); err != nil {
		tr.fail("%v", err)
	}
	tr.note("read back all %d acknowledged records", len(tr.traffic.acknowledged))
	tr.tally.records += len(tr.traffic.acknowledged)
}

// keepFilesOnFailure creates the seed's directory and its transcript. They are deleted if the seed passes.
func (tr *experiment) keepFilesOnFailure(seed uint64) {
	err := os.MkdirAll(*outputDir, 0o755)
	if err == nil {
		tr.dir, err = os.MkdirTemp(*outputDir, fmt.Sprintf("chaos-%d-", seed))
	}
	if err == nil {
		tr.transcript, err = os.Create(filepath.Join(tr.dir, "transcript.log"))
	}
	require.NoError(tr.t, err)
	again := fmt.Sprintf("make chaos SEED=%d TIME=20m FAULTS=%s", seed, joinKinds(tr.deck.left))
	if len(tr.deck.kinds) > 1 && len(tr.deck.left) == 1 {
		again += "," // Without the comma, a single kind could mean that no other is drawn.
	}
	tr.t.Cleanup(func() {
		tr.transcript.Close()
		if !tr.t.Failed() {
			os.RemoveAll(tr.dir)
			return
		}
		if tr.cluster != nil {
			again += " KAFKA=" + tr.cluster.Options.Version
		}
		tr.t.Logf("The edits, the faults, the output and the brokers' logs are in %s", tr.dir)
		tr.t.Logf("To draw them again: %s", again)
	})
}

// tally counts what the seeds have done, for the track record.
type tally struct {
	seeds          int
	runs           int
	faults         map[faultKind]int
	faultsOnCopies int
	// records counts the acknowledged records that were read back.
	records int
	// excusedRefusals counts the refused writes that a fault explains.
	excusedRefusals int
	// excusedSlowWrites counts the writes that took longer than slowAfter, and have an excuse.
	excusedSlowWrites int
	// throttleChecks counts how often a running copy was checked for its throttle.
	throttleChecks int
	// silencesInStalls counts the commands that were silent for too long only because the machine stalled.
	silencesInStalls int
	// emptiedDisks counts the blackouts in which the last leader also lost its disk.
	emptiedDisks int
	// brokenBrokers counts the restarts by restartBrokenBrokers.
	brokenBrokers int
}

func (t *tally) addFault(kind faultKind, hitsCopies bool) {
	t.faults[kind]++
	if hitsCopies {
		t.faultsOnCopies++
	}
}

func (t *tally) allFaults() (sum int) {
	for _, count := range t.faults {
		sum += count
	}
	return sum
}

func (t *tally) report(elapsed, stalled time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Time:    %s\n", elapsed.Round(time.Second))
	fmt.Fprintf(&b, "Seeds:   %d, from %d\n", t.seeds, *firstSeed)
	fmt.Fprintf(&b, "Runs:    %d\n", t.runs)
	fmt.Fprintf(&b, "Records: %d acknowledged and read back\n", t.records)
	fmt.Fprintf(&b, "Refused: %d writes that a fault explains\n", t.excusedRefusals)
	fmt.Fprintf(&b, "Slow:    %d writes took over %s, and have an excuse\n", t.excusedSlowWrites, slowAfter)
	fmt.Fprintf(&b, "Copies:  %d checks of a running copy's throttle\n", t.throttleChecks)
	fmt.Fprintf(&b, "Stalls:  the machine stalled for %s, which explains %d long silences\n",
		stalled.Round(time.Second), t.silencesInStalls)
	fmt.Fprintf(&b, "Brokers: %d needed a restart after a freeze\n", t.brokenBrokers)
	fmt.Fprintf(&b, "Disks:   %d were emptied in a blackout\n", t.emptiedDisks)
	fmt.Fprintf(&b, "Faults:  %d, of which %d hit a run with copies in flight\n", t.allFaults(), t.faultsOnCopies)
	for _, kind := range append(slices.Clone(allFaults), cutBroker) {
		fmt.Fprintf(&b, "  %4d  %s\n", t.faults[kind], kind)
	}
	return b.String()
}
