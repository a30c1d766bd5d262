package workflow

import (
	"testing"

	"ballast/config"
)

func TestASuggestedCommandKeepsTheConnectionOfANamedCluster(t *testing.T) {
	ws := Invocation{Loaded: config.Empty(), Options: Options{
		Dir:          "kafka",
		Config:       config.Options{Cluster: "prod"},
		Connect:      ConnectFlags{Bootstrap: []string{"localhost:9092"}},
		LocalJournal: "repair",
		HasFlag:      func(string, string) bool { return true },
	}}
	const want = "ballast apply -resume -cluster prod -bootstrap localhost:9092 -local-journal repair kafka"
	if got := ws.Suggest("apply", "-resume"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACommandThatIsSuggestedForASnapshotHasNoConnection(t *testing.T) {
	ws := Invocation{Loaded: config.Empty(), Options: Options{
		Dir:      ".",
		Snapshot: "state.json",
		Connect:  ConnectFlags{Bootstrap: []string{"localhost:9092"}},
		HasFlag:  func(command, flag string) bool { return command == "plan" || flag != "snapshot" },
	}}
	for command, want := range map[string]string{"plan": "ballast plan -snapshot state.json", "apply": "ballast apply -bootstrap localhost:9092"} {
		if got := ws.Suggest(command); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAfterACeilingOnlyACautiousThrottleIsSuggested(t *testing.T) {
	for _, c := range []struct {
		flag       int64
		mode, want string
	}{
		{80, "-changed", "ballast apply -changed"},
		{0, "-changed", "ballast apply -changed"},
		{5, "-changed", "ballast apply -changed -throttle RATE"},
		{5, "-resume", "ballast apply -resume"},
	} {
		ws := newWorkspace(Options{Dir: ".", ThrottleFlag: "RATE", Throttle: &config.Throttle{BytesPerSecond: c.flag}})
		ws.declaredThrottle, ws.hasLeftCeiling = &config.Throttle{BytesPerSecond: 50}, true
		expectText(t, "the command", ws.Suggest("apply", c.mode), c.want)
	}
}
