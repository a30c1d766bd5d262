package main

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
	"ballast/state/kafka"
)

func localJournalFlag() cli.Flag {
	return stringFlag("local-journal", "use a journal in `DIR` instead of the configured one; it locks out no other machine")
}

// openJournal opens the journal that the configuration declares, unless -local-journal names
// another. It writes nothing. p is the plan to apply, or nil.
func (ws *workspace) openJournal(c *cli.Context, p *plans.Plan) error {
	declared := ws.loaded.Desired.Journal
	switch {
	case c.String("local-journal") != "":
		return ws.openLocalJournal(c.String("local-journal"))
	case declared.Backend != config.KafkaJournal:
		// CI jobs keep it outside of the checkout, so that a pull request cannot plant one.
		return ws.openLocalJournal(cmp.Or(os.Getenv("BALLAST_JOURNAL_DIR"), ws.dir))
	}
	log, err := ws.OpenLog(c.Context, kafka.LogOptions{
		Topic:  declared.Topic,
		Avoid:  leavingBrokers(ws.loaded.Desired, p),
		Advice: ws.localJournalAdvice(c),
	})
	if c.Err() != nil {
		return interrupted()
	}
	if err != nil {
		return fail("Cannot open the journal", "%v", err)
	}
	ws.setJournal(log)
	return nil
}

func (ws *workspace) openLocalJournal(dir string) error {
	if _, err := os.Stat(dir); err != nil { // a lock would create it
		return fail("Cannot read "+strconv.Quote(dir), "%v\nNothing was written. The directory of the journal must exist.", err)
	}
	log, err := journal.OpenFile(dir, ws.ClusterID())
	if err != nil {
		return fail("Cannot open the journal", "%v", err)
	}
	ws.setJournal(log)
	return nil
}

// setJournal replaces the journal that is open, if any.
func (ws *workspace) setJournal(log journal.Log) {
	if ws.journal != nil {
		ws.journal.Close()
	}
	ws.journal = journal.Open(log, ws.ClusterID())
}

// localJournalAdvice says how to repair a cluster whose journal is on brokers that are down.
func (ws *workspace) localJournalAdvice(c *cli.Context) string {
	flags := append([]string{"-local-journal", ws.dir}, targetFlags(targets(c))...)
	for _, limit := range []string{"expect-digest", "throttle", "max-duration"} {
		if value := c.String(limit); value != "" {
			flags = append(flags, "-"+limit, value)
		}
	}
	// Confirmation is skipped only if the suggested command does the same as this one.
	plansTheSame := c.Command.Name == "apply" && pathArgument(c) == ws.dir && !c.Bool("resume") && !usesApprovals(c)
	if plansTheSame && c.Bool("auto-approve") {
		flags = append(flags, "-auto-approve")
	}
	return "Start its brokers, or repair the cluster with a local journal:\n  " + ws.suggest(c, "apply", flags...) +
		"\nA local journal locks nobody out. First make sure that no other run is active"
}

// leavingBrokers returns the brokers that a configuration or a plan drains. The plan can be nil.
func leavingBrokers(d *config.Desired, p *plans.Plan) (ids []state.BrokerID) {
	for _, b := range d.Brokers {
		if b.Drain {
			ids = append(ids, b.ID)
		}
	}
	if p == nil {
		return ids
	}
	for i := range p.Brokers {
		if p.Brokers[i].Drains {
			ids = append(ids, p.Brokers[i].ID)
		}
	}
	return ids
}

// lockHolder describes this process to others that wait for the lock, and to the history.
func lockHolder(c *cli.Context) journal.Holder {
	h := journal.Holder{PID: os.Getpid(), Command: c.Command.Name, Commit: commitOf(c), Since: time.Now().UTC().Truncate(time.Second)}
	if u, err := user.Current(); err == nil {
		h.User = u.Username
	}
	h.User = cmp.Or(os.Getenv("GITHUB_ACTOR"), os.Getenv("GITLAB_USER_LOGIN"), h.User) // all jobs run as one user
	if host, err := os.Hostname(); err == nil {
		h.Host = host
	}
	return h
}

// readJournal returns what a journal's records add up to. With an error, that is nothing.
func readJournal(ctx context.Context, j *journal.Journal) (*journal.State, error) {
	records, err := j.Records(ctx)
	return journal.Replay(records), err
}
