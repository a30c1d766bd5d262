package e2e

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/snapshotfile"
)

func TestTheConsentToADefaultPolicyNamesTheLowestLimit(t *testing.T) {
	b := newSiteWithoutJobs(t)
	request := askingFor("broker_defaults:log.cleanup.policy")
	b.applyFiles(exitDone, "", defaultsWith(`"log.cleanup.policy" = "compact"`, withConsent), request...)
	b.setByHand("a", state.RetentionMs, anHour)
	deletes := func(limit string) string {
		return defaultsWith(`"log.cleanup.policy" = "delete"`,
			`allow_data_loss = { "log.cleanup.policy" = "delete", "log.retention.ms" = "`+limit+`" }`)
	}
	b.applyFiles(exitError, `"log.retention.ms" = "1h"`, deletes("7d"))
	b.applyFiles(exitDone, "", deletes("1h"), request...)
}

func TestOldBrokersAreGuardedWhileTheyAreDownOrUpgraded(t *testing.T) {
	static := func(value string) state.ConfigValue {
		return state.ConfigValue{Value: value, Source: state.SourceStatic}
	}
	inHours := func(s *state.Snapshot) { s.Brokers[0].Config["log.retention.hours"] = static("720") }
	for name, edit := range map[string]func(*state.Snapshot){
		"down": func(s *state.Snapshot) {
			s.MetadataVersion, s.Brokers[1].Alive, s.Brokers[1].Config = 14, false, nil
		},
		"KRaft": func(s *state.Snapshot) {
			inHours(s)
			s.MetadataVersion = 14
		},
		"ZooKeeper": func(s *state.Snapshot) {
			inHours(s)
			s.MetadataVersion, s.Brokers[1].Config[state.ProtocolConfig] = 0, static("3.6-IV2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			snap := sandbox.Empty(3, 1)
			snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2))}
			snap.TopicConfigKeys = []string{"max.message.bytes", state.MinISRConfig, state.RetentionMs, state.RemoteCopyDisable}
			snap.Values = map[string]*state.ValueSet{state.BrokerDefaults.Block: {}}
			for i := range snap.Brokers {
				snap.Brokers[i].Config = map[string]state.ConfigValue{
					"log.retention.hours": static("168"), state.MinISRConfig: static("1"), "message.max.bytes": static("1000000"),
				}
			}
			edit(snap)
			b := newRepository(t)
			file := filepath.Join(t.TempDir(), "snapshot.json")
			snapshotfile.Write(t, file, snap)
			b.write("main.hcl", defaultsWith(`"message.max.bytes" = 2000000`))
			out := b.ballast(exitError, "KAFKA-17584", "plan", "-snapshot", file)
			if name == "down" {
				assert.NotContains(t, out, "To keep the retention")
			}
		})
	}
}
