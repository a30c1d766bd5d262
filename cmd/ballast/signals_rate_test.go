package main

import (
	"strconv"
	"strings"
	"syscall"
	"testing"

	"ballast/internal/wait"
)

// SIGUSR2 doubles the throttle of moves in flight, SIGUSR1 halves it; no move
// is begun again.
func TestSignalsChangeTheThrottle(t *testing.T) {
	s := newQuickstart(t)
	partitions := s.box.Snapshot().Partitions
	for tp := range partitions {
		s.box.StallMove(tp.Topic, tp.Partition)
	}
	cmd, out := s.command("apply", "-auto-approve", "-throttle", "200MB/s")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.awaitMoves()
	first := s.rates()
	cmd.Process.Signal(syscall.SIGUSR2)
	wait.Until(t, "the rates are doubled", func() bool { return near(s.rates(), 2*first) })
	cmd.Process.Signal(syscall.SIGUSR1)
	wait.Until(t, "the rates are as at first", func() bool { return near(s.rates(), first) })
	for tp := range partitions {
		s.box.ResumeMove(tp.Topic, tp.Partition)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if n := strings.Count(out.String(), "Moving "); n != 1 {
		t.Errorf("submitted %d times\n%s", n, out)
	}
	if n := s.throttles(); n != 0 {
		t.Errorf("%d throttles are left", n)
	}
}

// rates is the sum of the followers' throttles.
func (s *machine) rates() (sum int64) {
	for _, b := range s.box.Snapshot().Brokers {
		n, _ := strconv.ParseInt(b.Config["follower.replication.throttled.rate"].Value, 10, 64)
		sum += n
	}
	return sum
}

// near allows for the rounding of each broker's share.
func near(got, want int64) bool { return got > 0 && got >= want-10 && got <= want+10 }
