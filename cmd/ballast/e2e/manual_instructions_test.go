package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/tools/txtar"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/snapshotfile"
	"ballast/test/wait"
)

// obey carries out the instruction of a hidden comment. CONTRIBUTING.md lists the instructions.
func (r *pageRunner) obey(words []string) error {
	name, args := words[0], words[1:]
	switch n := len(args); {
	case name == "skip" && n > 0:
		r.next.skipReason = strings.Join(args, " ")
	case name == "save" && n == 1:
		r.next.saveAs = args[0]
	case name == "answer" && n == 1:
		r.next.answer = args[0]
	case name == "varies" && n > 0:
		r.next.varying = args
	case name == "background" && n == 1:
		r.next.runUntil = args[0]
	case name == "ctrl-c" && n == 0:
		return r.interrupt()
	case name == "scene" && n == 1:
		r.beginScene(args[0])
	case name == "cluster" && n == 1:
		return r.startDeclaredCluster(args[0])
	case name == "cluster" && n == 2:
		r.startCluster(args[0], args[1])
	case name == "replace" && n == 2:
		r.replacements = append(r.replacements, [2]string(args))
	case name == "merge" && n == 2:
		return r.merge(args[0], args[1])
	case name == "window" && n == 2:
		return r.shiftWindow(args[0], args[1])
	case name == "stop" && n == 1:
		return r.box.StopBroker(state.BrokerID(r.number(args[0])))
	case name == "stall" && n == 2:
		r.box.StallMove(args[0], int32(r.number(args[1])))
	case name == "resume" && n == 2:
		r.box.ResumeMove(args[0], int32(r.number(args[1])))
	case name == "produce" && n == 3:
		return r.produce(args[0], r.number(args[1]), args[2])
	case name == "commit" && n > 2:
		return r.commitOffsets(args[0], args[1], args[2:])
	case name == "join" && n == 3:
		r.join(args[0], args[1], args[2])
	case name == "leave" && n == 0:
		r.leaveGroup()
	default:
		return fmt.Errorf("unknown instruction %q, or wrong arguments: see CONTRIBUTING.md", words)
	}
	return nil
}

func (r *pageRunner) number(text string) int {
	n, err := strconv.Atoi(text)
	require.NoError(r.t, err)
	return n
}

func (r *pageRunner) interrupt() error {
	c := r.background
	if c == nil {
		return errors.New("no command is running")
	}
	r.background = nil
	require.NoError(r.t, c.cmd.Process.Signal(os.Interrupt))
	_, err := r.finish(c)
	return err
}

// emptyClusterBlock marks the place in a scene's files that gets the address of a sandbox.
const emptyClusterBlock = `cluster "prod" {}`

// beginScene changes to a new directory with the files of an archive in testdata/manual.
func (r *pageRunner) beginScene(name string) {
	archive, err := txtar.ParseFile("testdata/manual/" + name + ".txtar")
	require.NoError(r.t, err)
	r.pageScene = pageScene{dir: r.t.TempDir(), clusterBlock: emptyClusterBlock}
	for _, file := range archive.Files {
		r.write(file.Name, string(file.Data))
		if strings.HasSuffix(file.Name, ".hcl") && strings.Contains(string(file.Data), emptyClusterBlock) {
			r.clusterFiles = append(r.clusterFiles, file.Name)
		}
	}
}

func (r *pageRunner) startSandbox(file string) {
	snapshot := snapshotfile.Read(r.t, filepath.Join(r.dir, file))
	r.box = startChecked(r.t, sandbox.Options{Snapshot: snapshot, Speed: 1000})
}

// startCluster starts a sandbox from a snapshot. The page's commands reach it by an address.
func (r *pageRunner) startCluster(file, address string) {
	r.startSandbox(file)
	r.replacements = append(r.replacements, [2]string{address, r.box.Bootstrap()[0]})
}

// startDeclaredCluster starts a sandbox from a snapshot, and writes its addresses into the scene's cluster blocks.
func (r *pageRunner) startDeclaredCluster(file string) error {
	if r.clusterFiles == nil {
		return fmt.Errorf("the scene has no block %s: add one, or give the cluster an address", emptyClusterBlock)
	}
	r.startSandbox(file)
	block := `cluster "prod" { bootstrap = ["` + strings.Join(r.box.Bootstrap(), `", "`) + `"] }`
	for _, name := range r.clusterFiles {
		r.write(name, strings.Replace(r.read(name), r.clusterBlock, block, 1))
	}
	r.clusterBlock = block
	return nil
}

// shiftWindow makes the window of a file, which must be in Berlin's zone, open at a time from now for eight hours.
func (r *pageRunner) shiftWindow(file, opensIn string) error {
	berlin, zoneErr := time.LoadLocation("Europe/Berlin")
	delay, err := time.ParseDuration(opensIn)
	if err = errors.Join(zoneErr, err); err != nil {
		return err
	}
	opens := time.Now().Add(delay).In(berlin)
	times := fmt.Sprintf("from = %q\nto = %q", opens.Format("15:04"), opens.Add(8*time.Hour).Format("15:04"))
	text := regexp.MustCompile(`from += ".*"\s+to += ".*"`).ReplaceAllString(read(filepath.Join(r.dir, file)), times)
	return os.WriteFile(filepath.Join(r.dir, file), []byte(text), 0o644)
}

// merge commits the edits as one pull request. Its review must contain a text, and its job must apply all of it.
func (r *pageRunner) merge(dir, reviewSays string) error {
	for _, step := range []struct{ line, says string }{
		{"git add --all", ""},
		{"git commit --quiet --message=change", ""},
		{"ballast plan -base HEAD~1 " + dir, reviewSays},
		{"ballast apply -changed " + dir, "Verified"},
		{"ballast drift " + dir, "No drift."},
	} {
		output, err := r.finish(r.start(shownCommand{line: step.line}, ""))
		switch {
		case err != nil:
			return err
		case !strings.Contains(output, step.says):
			return fmt.Errorf("%s does not say %q:\n%s", step.line, step.says, output)
		case strings.Contains(output, "Once all clusters"):
			return fmt.Errorf("%s asks for a second pull request:\n%s", step.line, output)
		}
	}
	return nil
}

func (r *pageRunner) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.box.Bootstrap()...))...)
	require.NoError(r.t, err)
	r.t.Cleanup(client.Close)
	return client
}

// produce writes records of some age to each partition of a topic.
func (r *pageRunner) produce(topic string, count int, age string) error {
	ago, err := time.ParseDuration(age)
	require.NoError(r.t, err)
	var records []*kgo.Record
	for _, p := range r.box.Snapshot().Topic(topic).Partitions {
		for range count {
			records = append(records, &kgo.Record{Topic: topic, Partition: p.ID, Timestamp: time.Now().Add(-ago)})
		}
	}
	return r.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(r.t.Context(), records...).FirstErr()
}

// commitOffsets commits a group's offsets in the partitions of a topic, in order.
func (r *pageRunner) commitOffsets(group, topic string, positions []string) error {
	var offsets kadm.Offsets
	for partition, at := range positions {
		offsets.AddOffset(topic, int32(partition), int64(r.number(at)), -1)
	}
	return kadm.NewClient(r.client()).CommitAllOffsets(r.t.Context(), group, offsets)
}

// join starts a consumer that is stuck: it has the partitions of a topic, and commits nothing.
func (r *pageRunner) join(group, topic, clientID string) {
	member := r.client(kgo.ClientID(clientID), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(10*time.Minute))
	admin := kadm.NewClient(r.client())
	awaitState := func(want string) {
		wait.Until(r.t, "group "+group+" is "+want, func() bool {
			groups, err := admin.DescribeGroups(r.t.Context(), group)
			return err == nil && groups[group].State == want
		})
	}
	awaitState("Stable")
	r.leaveGroup = func() {
		member.Close()
		awaitState("Empty")
	}
}
