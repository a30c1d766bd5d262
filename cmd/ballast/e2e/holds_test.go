package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// holdCase makes a plan hold a change back, and says how to follow the way out.
type holdCase struct {
	// guard is the function of package planner that makes the plans.Hold.
	guard string
	until plans.Until
	// dependents counts the further holds, whose changes wait for those of the guard.
	dependents int
	// isUrgent is true for a drain or a repair, whose review must pass.
	isUrgent bool
	// onlyRunSeesIt is true if no plan or review can know of the hold.
	onlyRunSeesIt bool
	// plainPlanShowsChange is true if a plan without -base shows the change itself, for which apply would prompt.
	plainPlanShowsChange bool
	// endsInOutage is true if the change is urgent, and waits for nothing, while any replica is out of sync.
	endsInOutage bool

	cluster []clusterEdit
	// base is merged into the files, but not applied. setup follows it, and then change is the edit that must wait.
	base   string
	setup  []remoteAction
	change string
	// targets are the flags of a run by hand.
	targets string

	// purpose names the printed remedy, or is "" if the way out has no lines or command. Its lines go into the block in.
	// wrap is a format that puts them into an attribute.
	purpose, in, wrap string
	// labels is like remedyCase.labels.
	labels []string
	// afterwards does what the message asks for in words. flags are what it asks to add to the run.
	afterwards []remoteAction
	flags      string

	// changes has the beginnings of the names of all values that may change. See remote.values.
	changes []string
	// ends is the code of a warning that may go. It is "*" if the case repairs the cluster.
	ends string
}

// untidy adds to a remote what a way out must not touch: an undeclared topic, a dead broker, and a min ISR that Kafka
// has overridden.
func (c holdCase) untidy(o *sandbox.Options) {
	withTopic("legacy", given.On(1, 2), given.On(2, 1))(o)
	o.Snapshot.Brokers = append(o.Snapshot.Brokers, state.Broker{ID: 5})
	o.Snapshot.Values = map[string]*state.ValueSet{
		state.BrokerDefaults.Block: {Entities: map[string]map[string]string{"": {state.MinISRConfig: "1"}}},
	}
	for i := range o.Snapshot.Brokers {
		o.Snapshot.Brokers[i].StaticMinISR = 2
	}
	for _, edit := range c.cluster {
		edit(o)
	}
}

const (
	untidyFiles = `
		broker "5" { dead = true }
		defaults {
			partitions         = 6
			replication_factor = 3
			config             = { "min.insync.replicas" = 2 }
		}`
	// unrelatedChange comes together with the change that waits.
	unrelatedChange = `topic "fresh" { partitions = 1 }`
)

// TestEveryWayOutEndsItsWait follows the printed way out of each hold literally. The held values must stay until then.
// Afterwards the wait must end, no other value may change, and no other warning may go.
func TestEveryWayOutEndsItsWait(t *testing.T) {
	t.Parallel()
	for _, c := range holdCases {
		play := func(name string, story func(*remote)) {
			t.Run(c.guard+"/"+name, func(t *testing.T) {
				if name != "by hand" {
					slow.Test(t, "plays each hold again")
				}
				onRemote(t, scene{before: c.untidy}, story)
			})
		}
		play("by hand", func(r *remote) { c.playByHand(r, false) })
		play("through a review and a job", c.playInCI)
		if c.purpose != "" && !c.endsInOutage && !c.plainPlanShowsChange {
			play("while the journal is down", func(r *remote) { c.playByHand(r, true) })
		}
	}
}

func (c holdCase) playByHand(r *remote, isJournalDown bool) {
	r.declareIn("", untidyFiles)
	r.declareIn("", c.base)
	r.perform(c.setup)
	values, warnings := r.values(), r.warningCodes()
	r.declareIn("", c.change)
	r.declareIn("", unrelatedChange)
	targets := c.targets
	if targets != "" {
		targets += " -target topic.fresh"
	}

	var printed outcome
	if isJournalDown {
		restoreJournal := whileJournalIsDown(r)
		printed = r.run("plan " + targets)
		restoreJournal()
	} else {
		held := c.expectHold(r, "plan -json "+targets)
		printed = r.exitsWith(exitPartWay, applyAll+" "+targets)
		expectUnchanged(r, held, values)
		require.NotNil(r, r.Snapshot().Topic("fresh"), "the rest of the plan goes on")
	}
	c.follow(r, printed)
	r.perform(c.afterwards)
	r.succeed(applyAll + " " + targets + " " + c.flagsIn(r))
	c.expectNothingElse(r, values, warnings)
}

func (c holdCase) playInCI(r *remote) {
	r.declareIn("", untidyFiles)
	r.declareIn("", c.base)
	r.perform(steps(committing, running(exitDone, "apply -changed -since HEAD")))
	r.perform(c.setup)
	values, warnings := r.values(), r.warningCodes()
	r.declareIn("", c.change)
	r.declareIn("", unrelatedChange)
	committing(r)

	held := c.expectHold(r, "plan -json -base HEAD^")
	want := exitDone
	if c.until == plans.UntilEdit && !c.isUrgent {
		want = exitError
	}
	review := r.exitsWith(want, "plan -base HEAD^")
	assert.NotContains(r, review.String(), "growth_factor")
	job := r.exitsWith(exitPartWay, "apply -changed")
	require.NotNil(r, r.Snapshot().Topic("fresh"), "the rest of the merge goes on")
	r.run("apply -changed")
	expectUnchanged(r, held, values)
	drift := r.run("drift")
	assert.NotContains(r, drift.out, "-target topic.orders:partitions", "they would get too few replicas")
	if hasOtherDrift := c.targets != ""; !hasOtherDrift {
		assert.NotContains(r, drift.out, "import -update", "an import would revert the merge")
	}
	if c.purpose != "" {
		assert.Contains(r, job.String(), c.purpose)
		_, command := printedRemedy(c.purpose, job)
		if undoesDriftAlike := command != "" && strings.Contains(drift.out, "To undo it: "+command); !undoesDriftAlike {
			assert.Contains(r, drift.String(), c.purpose)
		}
	}

	committing(r)
	r.succeed("plan -base HEAD^") // What an earlier merge has left waiting fails no other review.
	c.follow(r, review)
	for _, step := range steps(func(*remote) {}, func(r *remote) { r.perform(c.afterwards) }) {
		step(r)
		committing(r)
		r.succeed("plan -base HEAD^")
		r.run("apply -changed " + c.flagsIn(r))
	}
	r.succeed("apply -changed " + c.flagsIn(r))
	c.expectNothingElse(r, values, warnings)
}

func (c holdCase) flagsIn(r *remote) string {
	return strings.ReplaceAll(c.flags, " ", " "+r.dir+string(filepath.Separator))
}

// expectHold checks that a plan has the hold and its way out as data. It returns the held keys.
func (c holdCase) expectHold(r *remote, line string) (held []plans.Key) {
	if c.onlyRunSeesIt {
		return []plans.Key{plans.ValueKey(state.LoginOf("User:app"), "SCRAM-SHA-512")}
	}
	if c.plainPlanShowsChange && !strings.Contains(line, "-base") {
		return []plans.Key{plans.ConfigKey("orders", state.RetentionMs)}
	}
	var p struct {
		Holds []plans.Hold `json:"held_changes"`
	}
	o := r.run(line)
	require.NoError(r, json.Unmarshal([]byte(o.out), &p), "%s", o)
	require.Len(r, p.Holds, 1+c.dependents, "%s", o.errOut)
	_, err := plans.Decode(strings.NewReader(r.savedPlan(line)), "the plan")
	require.NoError(r, err, "a saved plan with a hold opens")
	own := p.Holds[c.dependents]
	assert.Equal(r, c.until, own.Until)
	if c.purpose != "" {
		assert.Contains(r, lists.Map(own.Why.Remedies, func(r diag.Remedy) string { return r.Purpose }), c.purpose)
	}
	for _, h := range p.Holds {
		assert.NotZero(r, diag.Lookup(h.Why.Code).Name, "config/diag/codes.go must list %q", h.Why.Code)
		for _, u := range h.Changes {
			if u.Reason != plans.PinsWaitReason { // Only the new partitions wait, and they have their own key.
				held = append(held, u.Key)
			}
		}
	}
	return held
}

// expectUnchanged checks that the cluster has the same values for some held keys as before. See remote.values.
func expectUnchanged(r *remote, held []plans.Key, before map[string]string) {
	now := r.values()
	for _, key := range held {
		topic, _ := key.Address.Topic()
		name := fmt.Sprintf("topic %q replicas", topic)
		if id, isBroker := key.Address.Broker(); isBroker {
			assert.NotZero(r, r.Snapshot().Loads()[id].Replicas, "broker %d keeps replicas", id)
			continue
		} else if entity, isEntity := key.Address.Entity(); isEntity {
			name = fmt.Sprintf("%s %q", strings.TrimSpace(entity.Block+" "+entity.Name), key.Item)
		} else if grantee, isPrincipal := key.Address.Grantee(); isPrincipal {
			name = "ACLs of " + grantee.Principal
			assert.Equal(r, strings.Contains(before[name], key.Item), strings.Contains(now[name], key.Item), key.Describe())
			continue
		} else if key.Field == plans.FieldConfig {
			name = fmt.Sprintf("topic %q %q", topic, key.Item)
		} else if key.Field == plans.FieldPartitions || key.Field == plans.FieldExists {
			name = fmt.Sprintf("topic %q partitions", topic)
		}
		assert.Equal(r, before[name], now[name], "%s waits", key.Describe())
	}
}

// savedPlan returns the file that a plan command saves.
func (r *remote) savedPlan(line string) string {
	file := filepath.Join(r.TempDir(), "saved.plan")
	r.run(strings.Replace(line, "-json", "-out "+file, 1))
	return read(file)
}

// follow declares the lines of the printed remedy, and runs its commands. Only the last must finish its work.
func (c holdCase) follow(r *remote, printed outcome) {
	if c.purpose == "" {
		return
	}
	lines, commands := printedRemedy(c.purpose, printed)
	require.NotEmpty(r, lines+commands, "want the way out in:\n%s", printed)
	r.declareIn(c.in, fmt.Sprintf(cmp.Or(c.wrap, "%s"), strings.NewReplacer(c.labels...).Replace(lines)))
	for _, command := range lists.Filter(thenRun.Split(commands, -1), func(text string) bool { return text != "" }) {
		line := strings.TrimSuffix(strings.TrimPrefix(strings.ReplaceAll(command, "'DIR'", "DIR"), "ballast "), " DIR")
		r.succeed(strings.ReplaceAll(line, "DIR", r.dir) + " -auto-approve")
	}
}

func (c holdCase) expectNothingElse(r *remote, valuesBefore map[string]string, warningsBefore []diag.Code) {
	values, changed := r.values(), map[string]bool{}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(values)), slices.Collect(maps.Keys(valuesBefore))) {
		if values[name] == valuesBefore[name] || strings.HasPrefix(name, `topic "fresh"`) {
			continue
		}
		i := slices.IndexFunc(c.changes, func(start string) bool { return strings.HasPrefix(name, start) })
		if assert.GreaterOrEqual(r, i, 0, "%s has changed from %q to %q", name, valuesBefore[name], values[name]) {
			changed[c.changes[i]] = true
		}
	}
	assert.ElementsMatch(r, c.changes, slices.Collect(maps.Keys(changed)))
	if c.ends != "*" {
		assert.Contains(r, warningsBefore, diag.Code("min_isr_overridden"), "the cluster is untidy")
		assert.Subset(r, append(r.warningCodes(), diag.Code(c.ends)), warningsBefore)
	}
}

// values returns all that ballast can change in the cluster, by name. It leaves out the journal.
func (r *remote) values() map[string]string {
	s, values := r.Snapshot(), map[string]string{}
	for _, t := range lists.Filter(s.Topics, func(t state.Topic) bool { return t.Name != "ballast-journal" }) {
		topic := fmt.Sprintf("topic %q ", t.Name)
		values[topic+"partitions"] = fmt.Sprint(len(t.Partitions))
		values[topic+"replicas"] = fmt.Sprint(lists.Map(t.Partitions, func(p state.Partition) string {
			return fmt.Sprint(p.Target())
		}))
		for key, v := range t.Config {
			if v.Source == state.SourceTopic {
				values[fmt.Sprintf("%s%q", topic, key)] = v.Value
			}
		}
	}
	for block, set := range s.Values {
		for entity, own := range set.Entities {
			for key, value := range own {
				values[fmt.Sprintf("%s %q", strings.TrimSpace(block+" "+entity), key)] = value
			}
		}
	}
	for _, acl := range s.ACLs() {
		values["ACLs of "+acl.Principal] += acl.String()
	}
	return values
}

func (r *remote) warningCodes() []diag.Code {
	var status struct{ Findings []diag.Diagnostic }
	o := r.run("status -json")
	require.NoError(r, json.Unmarshal([]byte(o.out), &status), "%s", o)
	return lists.Map(status.Findings, func(d diag.Diagnostic) diag.Code { return d.Code })
}

func TestEveryKindOfHoldHasACase(t *testing.T) {
	var guards []string
	paths, _ := filepath.Glob("../../../planner/*.go")
	for _, path := range lists.Filter(paths, func(path string) bool { return !strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		var function string
		ast.Inspect(file, func(node ast.Node) bool {
			if declared, isFunction := node.(*ast.FuncDecl); isFunction {
				function = declared.Name.Name
			}
			if literal, isLiteral := node.(*ast.CompositeLit); isLiteral && makesHold(literal) {
				guards = append(guards, function)
			}
			return true
		})
	}
	tested := lists.Map(holdCases, func(c holdCase) string { return c.guard })
	assert.Equal(t, lists.SortedUnique(guards), lists.SortedUnique(tested))
}

// makesHold reports whether a literal is plans.Hold{…} or []plans.Hold{{…}}.
func makesHold(literal *ast.CompositeLit) bool {
	if list, isList := literal.Type.(*ast.ArrayType); isList && len(literal.Elts) > 0 {
		_, hasLiteral := literal.Elts[0].(*ast.CompositeLit)
		return hasLiteral && selected(list.Elt) == "Hold"
	}
	return selected(literal.Type) == "Hold"
}

func TestAClientKeepsItsOldAccessWhileItsNewGroupWaits(t *testing.T) {
	t.Parallel()
	for name, successor := range map[string]string{"the same principal": "User:app", "another one": "User:next"} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, scene{before: withTopic("legacy", given.On(1, 2, 3))}, func(r *remote) {
				r.declareIn(`principal "User:app"`, "reads = [\"orders\", \"legacy\"]\ngroups = [\"old\"]")
				r.succeed(applyAll)
				before := r.Snapshot().ACLs()
				r.declareIn(`principal "User:app"`, "reads = []\ngroups = []")
				r.declareIn(fmt.Sprintf("principal %q", successor), "reads = [\"orders\"]\ngroups = [\"new\"]")
				r.declareIn("", groupWith("new", fromEarliest))
				r.exitsWith(exitPartWay, applyAll+" -target principal.*")
				assert.Equal(r, before, r.Snapshot().ACLs())
			})
		})
	}
}

func TestAHoldDoesNotSplitAPlanThatAPolicyRefuses(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.declareIn("", deadLetterTopic("dlq.jobs")+newTopic("other", 3)+groupWith("workers", deadLettersTo("dlq.jobs")))
		r.succeed(applyAll)
		files := remoteConfig + groupWith("workers", fromEarliest) + `
			absent_topic "dlq.jobs" {}
			absent_topic "other" {}
			policy "few" {
				condition     = plan.topics_delete <= 1
				error_message = "Delete one topic at a time."
			}`
		writing("main.hcl", files)(r)
		r.expect(exitError, applyAll+" -target topic.dlq.jobs -target topic.other", "one topic at a time")
		assert.NotNil(r, r.Snapshot().Topic("other"))
	})
}

func TestAHoldReadsAsWaitingUnlessItFailsAReview(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withOpenClients}, func(r *remote) {
		r.perform(steps(committing, running(exitDone, "apply -changed -since HEAD")))
		r.declareIn("", auditReadsA+newTopic("fresh", 3))
		committing(r)
		saved, report := filepath.Join(r.TempDir(), "saved.plan"), filepath.Join(r.TempDir(), "report.md")

		text := r.expect(exitError, "plan -out "+saved, "Waiting: The first ACL", "1 to create; 1 change waits.")
		assert.NotRegexp(r, "(?i)error", text.String())
		assert.Contains(r, r.run("show "+saved).out, "Waiting: The first ACL")
		markdown := r.expect(exitError, "plan -format markdown", "**Waiting:** The first ACL", "1 change waits")
		assert.NotRegexp(r, "(?i)error", markdown.String())
		r.expect(exitError, "plan -json", `"error"`)
		review := r.expect(exitError, "plan -base HEAD^", "Error: The first ACL", "1 error")
		assert.NotRegexp(r, "Waiting|change waits", review.String())

		job := r.exitsWith(exitPartWay, "apply -changed -report "+report).String()
		assert.Equal(r, 1, strings.Count(job, "would lock out"), job)
		assert.NotContains(r, job, "Error")
		assert.Equal(r, 1, strings.Count(read(report), "would lock out"))
		assert.Contains(r, read(report), "**Waiting:** The first ACL")
	})
}

func TestNewPartitionsWaitForAFactorThatConflicts(t *testing.T) {
	b := newBranchWith(t, topicWith("a", "partitions = 1", "replication_factor = 2"))
	b.applyFiles(exitDone, "", topicWith("a", "partitions = 1", "replication_factor = 1"))
	b.merge(exitPartWay, "Conflict", topicWith("a", "partitions = 2", "replication_factor = 3"))
	b.job(exitPartWay, plans.PartitionsWaitReason)
	assert.Len(t, b.box.Snapshot().Topic("a").Partitions, 1)

	b.apply(exitDone, "", "topic.a:replication_factor")
	b.job(exitDone, "")
	require.Len(t, b.box.Snapshot().Topic("a").Partitions, 2)
	assert.Len(t, b.box.Snapshot().Topic("a").Partitions[1].Replicas, 3)
}

func TestASavedPlanIsStaleIfItsCopiesNowNeedConsent(t *testing.T) {
	b := newBranchWith(t, topicWith("a", "replication_factor = 2"))
	b.write("main.hcl", topicWith("a", "replication_factor = 3"))
	saved := b.savePlan()
	b.applyFiles(exitDone, "", topicWith("a", "replication_factor = 2", `config = { "unclean.leader.election.enable" = true }`))
	b.write("main.hcl", topicWith("a", "replication_factor = 3"))
	b.ballast(exitError, "must now wait", "apply", saved, "-config")
}

func TestNewPartitionsWaitForAFactorThatTheJobRefuses(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.perform(steps(committing, running(exitDone, "apply -changed -since HEAD")))
		before := len(r.Snapshot().Topic("orders").Partitions)
		r.declareIn("", inOrders("replication_factor = 5\npartitions = 8"))
		committing(r)
		r.expect(exitPartWay, "apply -changed", "too few eligible brokers", plans.PartitionsWaitReason)
		r.exitsWith(exitPartWay, "apply -changed")
		assert.Len(r, r.Snapshot().Topic("orders").Partitions, before)

		r.declareIn("", inOrders("replication_factor = 4"))
		committing(r)
		r.succeed("apply -changed")
		assert.Len(r, r.Snapshot().Topic("orders").Partitions, 8)
		r.succeed("drift")
	})
}
