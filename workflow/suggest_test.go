package workflow

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
)

func TestASuggestedCommandKeepsTheConnectionOfANamedCluster(t *testing.T) {
	ws := Invocation{Loaded: config.Empty(), Options: Options{
		Dir:          "kafka",
		Config:       config.Options{Cluster: "prod"},
		Connect:      ConnectFlags{Bootstrap: []string{"localhost:9092"}},
		LocalJournal: "repair",
		HasFlag:      func(string, string) bool { return true },
	}}
	const want = "ballast apply -changed -cluster prod -bootstrap localhost:9092 -local-journal repair kafka"
	assert.Equal(t, want, ws.Suggest("apply", "-changed"))
}

func TestACommandThatIsSuggestedForASnapshotHasNoConnection(t *testing.T) {
	ws := Invocation{Loaded: config.Empty(), Options: Options{
		Dir:      ".",
		Snapshot: "state.json",
		Connect:  ConnectFlags{Bootstrap: []string{"localhost:9092"}},
		HasFlag:  func(command, flag string) bool { return command == "plan" || flag != "snapshot" },
	}}
	for command, want := range map[string]string{
		"plan": "ballast plan -snapshot state.json", "apply": "ballast apply -bootstrap localhost:9092",
	} {
		t.Run(command, func(t *testing.T) {
			assert.Equal(t, want, ws.Suggest(command))
		})
	}
}

func TestAdviceIsAsSlowAsTheUnfinishedApply(t *testing.T) {
	for name, c := range map[string]struct {
		recorded      int64
		remedy        diag.Remedy
		ownFlag, want string
	}{
		"a slower rate":         {recorded: 2_000_000, want: " -throttle 2MB/s"},
		"it is not rounded":     {recorded: 1 << 20, want: " -throttle 1.048576MB/s"},
		"a very slow rate":      {recorded: 1500, want: " -throttle 1.5kB/s"},
		"a faster rate":         {recorded: 80_000_000},
		"no limit":              {recorded: 0},
		"a forged rate":         {recorded: -1},
		"a repair":              {recorded: 2_000_000, remedy: diag.Remedy{Repairs: true}},
		"advice about this run": {recorded: 2_000_000, ownFlag: "none", want: " -throttle none"},
		"advice about the earlier": {
			recorded: 2_000_000, remedy: diag.Remedy{Continues: true}, ownFlag: "none", want: " -throttle 2MB/s",
		},
		"the earlier one is faster": {recorded: 0, remedy: diag.Remedy{Continues: true}, ownFlag: "none"},
	} {
		t.Run(name, func(t *testing.T) {
			ws := newWorkspace(Options{Dir: ".", ThrottleFlag: c.ownFlag})
			ws.declaredThrottle = &config.Throttle{BytesPerSecond: 50_000_000}
			log, err := journal.OpenFile(t.TempDir(), "c1")
			require.NoError(t, err)
			ws.Journal = journal.Open(log, "c1")
			require.NoError(t, ws.Journal.Lock(t.Context(), journal.Holder{}))
			begin := &journal.Begin{Plan: []byte("{}"), Throttle: &c.recorded}
			require.NoError(t, ws.Journal.Append(t.Context(), journal.Record{Kind: journal.KindBegin, Begin: begin}))
			c.remedy.Command = phrase.ApplyCommand
			got := ws.Complete(c.remedy).Command
			assert.Contains(t, got.String(), "ballast apply"+c.want)
			if parsed, _ := config.ParseThrottle(got[len(got)-1]); strings.HasSuffix(c.want, "/s") {
				assert.Equal(t, c.recorded, parsed.BytesPerSecond)
			}
			ws.close()
		})
	}
}

func TestASuggestedApplyOfAFileNamesItsConfigurationWithAFlag(t *testing.T) {
	in := Invocation{Loaded: config.Empty(), Options: Options{Dir: "prod"}}
	assert.Contains(t, in.Suggest("apply", "review.plan"), "ballast apply review.plan -config prod", "the command")
}
