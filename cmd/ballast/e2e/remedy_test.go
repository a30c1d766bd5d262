package e2e

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// remedyCase provokes one problem on a remote, so that a command prints a remedy.
type remedyCase struct {
	// purpose is the remedy's diag.Remedy.Purpose, or the label before its command.
	purpose string
	// cluster changes the cluster before it starts.
	cluster []clusterEdit
	// hcl is merged into remoteConfig. See declareIn.
	hcl string
	// setup runs before the command.
	setup []remoteAction
	// command prints the remedy.
	command string
	// in is the block that the lines belong into, such as `topic "orders"`. Nested blocks are joined by " > ".
	in string
	// labels has pairs of a placeholder in the lines, and what the user writes instead.
	labels []string
	// loss is the target that asks for the loss to which the lines consent, or "".
	loss string
	// byHand does what the message asks for besides the remedy, such as starting a broker.
	byHand []remoteAction
	// verify replaces command as the one that must succeed afterwards, without printing the remedy.
	verify string
	// resetsDrift is true if the remedy says that it also undoes changes by hand.
	resetsDrift bool
	// isUrgent is true if the remedy must be printed, and work at once, in spite of each complication.
	isUrgent bool
	// onlyCalm is the reason why the case is not played with complications, or "".
	onlyCalm string
}

type (
	clusterEdit  func(*sandbox.Options)
	remoteAction func(*remote)
)

// TestRemediesWork follows each remedy as it is printed. Afterwards the problem must be gone, no partition may have
// stopped working, and a command must not have reset a fix by hand. A remedy with a command must also work with
// each of the complications, or say to wait for its end.
func TestRemediesWork(t *testing.T) {
	t.Parallel()
	for _, c := range remedyCases {
		t.Run(c.purpose, func(t *testing.T) {
			hasCommand := false
			onRemote(t, scene{before: c.prepareCluster}, func(r *remote) { hasCommand = c.play(r, nil) })
			for _, o := range complications {
				if hasCommand && c.onlyCalm == "" {
					t.Run(o.name, func(t *testing.T) {
						slow.Test(t, "repeats each remedy under each complication")
						onRemote(t, scene{before: c.prepareCluster}, func(r *remote) { c.play(r, &o) })
					})
				}
			}
		})
	}
}

func (c remedyCase) prepareCluster(o *sandbox.Options) {
	withTopic("bystander", given.On(1, 2, 3))(o)
	for _, edit := range c.cluster {
		edit(o)
	}
}

// play follows the remedy, and reports whether it has a command. The complication can be nil.
func (c remedyCase) play(r *remote, o *complication) (hasCommand bool) {
	r.declareIn("", `topic "bystander" { min_insync_replicas = 1 }`)
	r.declareIn("", c.hcl)
	r.perform(c.setup)
	endComplication := func() {}
	if o != nil {
		endComplication = sync.OnceFunc(o.begin(r))
		defer endComplication()
	}
	before := r.run(c.command)
	lines, command := printedRemedy(c.purpose, before)
	if lines+command == "" && o != nil && !c.isUrgent {
		return false // The complication itself is the problem now, and other cases cover its remedies.
	}
	require.NotEmpty(r, lines+command, "ballast %s prints no such remedy:\n%s", c.command, before)
	if o != nil && !c.isUrgent && strings.Contains(before.String(), o.wait) {
		endComplication()
	}
	r.perform(c.byHand)
	failing := r.failingPartitions()
	r.declareIn(c.in, strings.NewReplacer(c.labels...).Replace(lines))
	if strings.Contains(c.command, " -base ") && lines != "" {
		(&branch{T: r.T, root: r.dir}).git("commit", "--quiet", "--all", "--amend", "--no-edit")
		r.expectGone(c)
	}
	if command != "" {
		for _, line := range thenRun.Split(command, -1) {
			r.followCommand(line, c.resetsDrift)
		}
	} else if c.loss != "" {
		r.succeed(applyAskingFor(c.loss))
	} else if !strings.Contains(c.command, " -what-if") {
		r.succeed(applyAll + strings.Join(clusterFlag.FindAllString(c.command, 1), ""))
	}
	endComplication()
	r.expectGone(c)
	assert.LessOrEqual(r, r.failingPartitions(), failing, "more partitions refuse writes than before")
	return command != ""
}

func (r *remote) expectGone(c remedyCase) {
	after := r.succeed(cmp.Or(c.verify, c.command))
	lines, command := printedRemedy(c.purpose, after)
	assert.Empty(r, lines+command, "the remedy is printed again, want the problem gone")
}

const (
	applyAll    = "apply -auto-approve"
	applyOrders = applyAll + " -target topic.orders"
)

var thenRun = regexp.MustCompile(`\s+Then run: `)

var clusterFlag = regexp.MustCompile(` -cluster \S+`)

// printedRemedy returns the lines and the command that follow a purpose in the output. Only the words before the colon
// can be wrapped.
func printedRemedy(purpose string, o outcome) (lines, command string) {
	return e2etest.PrintedRemedy(purpose, o.out+o.errOut)
}

// followCommand runs a printed command, and confirms its question. The command must name the configuration's folder.
func (r *remote) followCommand(command string, resetsDrift bool) {
	command = strings.ReplaceAll(command, "'DIR'", "DIR")
	line, isComplete := strings.CutSuffix(strings.TrimPrefix(command, "ballast "), " DIR")
	require.True(r, isComplete, "the command is %q, want it to end with DIR", command)
	if strings.HasPrefix(line, "import") { // It asks no question, and does not change the cluster.
		r.succeed(line + " " + r.dir)
		return
	}
	r.setConfig(state.TopicResource, "bystander", "segment.ms", "60000")
	r.succeed(strings.ReplaceAll(strings.ReplaceAll(line, " -auto-approve", ""), "DIR", r.dir) + " -auto-approve")
	if got := r.Snapshot().Topic("bystander").Config["segment.ms"].Value; !resetsDrift {
		assert.Equal(r, "60000", got, "%s has reset a config that was set by hand", command)
	}
	require.NoError(r, r.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "bystander"},
		"segment.ms", nil))
}

func (r *remote) perform(actions []remoteAction) {
	for _, do := range actions {
		do(r)
	}
	time.Sleep(time.Second) // The clock is simulated. This lets the brokers react.
}

func (r *remote) succeed(line string) outcome { return r.exitsWith(exitDone, line) }

func (r *remote) exitsWith(code int, line string) outcome {
	o := r.run(line)
	require.Equal(r, code, o.code, "ballast %s\n%s", line, o)
	return o
}

func (r *remote) failingPartitions() (n int) {
	s := r.Snapshot()
	minISR := s.MinISRs()
	for tp, p := range s.Partitions {
		if !s.Writable(p, minISR[tp.Topic]) {
			n++
		}
	}
	return n
}

// declareIn merges HCL into a block of the configuration, or into its top if block is "". An attribute replaces one of
// the same name, and the value null removes it.
func (r *remote) declareIn(block, text string) {
	file := filepath.Join(r.dir, "main.hcl")
	top := &hclItem{}
	require.NoError(r, top.merge(read(file)))
	into := top
	for name := range strings.SplitSeq(block, " > ") {
		if name != "" {
			into = into.child(name)
		}
	}
	require.NoError(r, into.merge(text))
	require.NoError(r, os.WriteFile(file, []byte(top.body()), 0o600))
}

// hclItem is an attribute if it has a value, and otherwise a block.
type hclItem struct {
	name, value string
	items       []*hclItem
}

func (b *hclItem) child(name string) *hclItem {
	if i := slices.IndexFunc(b.items, func(item *hclItem) bool { return item.name == name }); i >= 0 {
		return b.items[i]
	}
	b.items = append(b.items, &hclItem{name: name})
	return b.items[len(b.items)-1]
}

func (b *hclItem) merge(text string) error {
	file, problems := hclsyntax.ParseConfig([]byte(text), text, hcl.InitialPos)
	if problems.HasErrors() {
		return problems
	}
	b.mergeBody(file.Body.(*hclsyntax.Body), file.Bytes)
	return nil
}

func (b *hclItem) mergeBody(body *hclsyntax.Body, source []byte) {
	for name, attribute := range body.Attributes {
		item, value := b.child(name), string(attribute.Expr.Range().SliceBytes(source))
		if value == "null" && item.value != "" {
			b.items = slices.DeleteFunc(b.items, func(other *hclItem) bool { return other == item })
		}
		item.value = value
	}
	for _, block := range body.Blocks {
		name := block.Type
		for _, label := range block.Labels {
			name += " " + strconv.Quote(label)
		}
		b.child(name).mergeBody(block.Body, source)
	}
}

func (b *hclItem) body() (text string) {
	for _, item := range b.items {
		switch item.value {
		case "":
			text += item.name + " {\n" + item.body() + "}\n"
		default:
			text += item.name + " = " + item.value + "\n"
		}
	}
	return text
}
