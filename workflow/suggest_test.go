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
