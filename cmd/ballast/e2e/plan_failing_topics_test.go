package e2e

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAPlanForATopicSaysThatItRefusesWritesAndNamesTheRepair(t *testing.T) {
	t.Parallel()
	const dead = `
		broker "3" { dead = true }
		broker "4" { dead = true }
	`
	for name, c := range map[string]struct{ hcl, says string }{
		"declared dead": {dead, "ballast apply -target broker.3 -target broker.4"},
		"only down":     {"", "dead = true"},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, scene{hcl: c.hcl}, func(r *remote) {
				r.perform(steps(stopping(3, 4)))
				o := r.expect(exitDone, "plan -target topic.orders",
					`Topic "orders" will still refuse writes`, "acks=all fail on orders-1, orders-2", c.says, "clients are failing")
				r.expectNot(o, "matches its declaration")
			})
		})
	}
}

func TestAPlanNamesWhatTheUserWroteAsItsReason(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: `broker "4" { dead = true }`}, func(r *remote) {
		r.perform(steps(stopping(4)))
		r.expectNot(r.expect(exitDone, "plan", "reason: dead"), "reason: drain")
		r.expect(exitDone, "plan -format markdown", "replaces dead broker 4")
	})
}

func TestCancelWithALocalJournalDoesNotSayWhoStartedAMove(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.StallMove("orders", 0)
		require.NoError(r, r.ForeignReassignment("orders", 0, 1, 2, 4))
		cancel := "cancel -local-journal " + t.TempDir()
		// Without a terminal, cancel lists the moves and then fails to ask.
		r.expect(exitError, "cancel", "(started by another tool)")
		for _, o := range []outcome{
			r.expect(exitError, cancel, "(not in this journal)", "needs confirmation"),
			r.expect(exitDone, cancel+" -auto-approve", "Cancelled 0 moves", "1 move continues"),
			r.expect(exitDone, cancel+" -auto-approve -all", "Cancelled 1 move", "the move is not in the journal"),
		} {
			r.expectNot(o, "another tool")
		}
	})
}

func TestASnapshotDoesNotSayWhoStartedAMove(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.StallMove("orders", 0)
		require.NoError(r, r.ForeignReassignment("orders", 0, 1, 2, 4))
		r.expect(exitDone, "plan", "started by another tool")
		file := filepath.Join(r.dir, "snapshot.json")
		r.expect(exitDone, "snapshot -out "+file)
		for _, command := range []string{"plan", "status"} {
			o := r.expect(exitDone, command+" -snapshot "+file, "orders-0")
			assert.NotContains(t, o.out, "another tool", command)
		}
	})
}
