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
	return stringFlag("local-journal", "use a journal in `DIR` instead of the configured one; it locks out no other machine", "")
}

// openJournal opens the journal that a configuration declares, or the file next to the
// configuration, unless -local-journal names another. It writes nothing. A journal's topic
// is not created on the brokers that are leaving.
func openJournal(c *cli.Context, j config.Journal, dir string, client *kafka.Client, leaving []state.BrokerID) (*journal.Journal, error) {
	ctx := c.Context
	if j.Backend != config.KafkaJournal && c.String("sandbox") == "" {
		// CI jobs keep it outside of the checkout, where a pull request cannot plant one.
		dir = cmp.Or(os.Getenv("BALLAST_JOURNAL_DIR"), dir)
	}
	if local := c.String("local-journal"); local != "" && c.String("sandbox") == "" {
		j = config.Journal{Backend: config.LocalJournal}
		dir = local
	}
	if _, err := os.Stat(dir); err != nil { // a lock would create it
		return nil, fail("Cannot read "+strconv.Quote(dir), "%v\nNothing was written. Use the directory of the configuration, which also has the journal.", err)
	}
	var log journal.Log
	var err error
	if j.Backend == config.KafkaJournal {
		log, err = client.OpenLog(ctx, kafka.LogOptions{Topic: j.Topic, Avoid: leaving, Advice: localJournalAdvice(c, dir)})
	} else {
		log, err = journal.OpenFile(dir, client.ClusterID())
	}
	if ctx.Err() != nil {
		return nil, interrupted()
	}
	if err != nil {
		return nil, fail("Cannot open the journal", "%v", err)
	}
	return journal.Open(log, client.ClusterID()), nil
}

// localJournalAdvice says how to repair a cluster whose journal is on brokers that are down.
func localJournalAdvice(c *cli.Context, dir string) string {
	words := append([]string{"ballast", "apply", "-local-journal", dir}, connectionArgs(c)...)
	for _, flag := range []string{"var-file", "target"} {
		for _, value := range c.StringSlice(flag) {
			words = append(words, "-"+flag, value)
		}
	}
	appliesDir := c.Command.Name == "apply" && directory(c) == dir && !c.Bool("resume")
	if appliesDir && c.Bool("auto-approve") {
		words = append(words, "-auto-approve")
	}
	return "Start its brokers, or repair the cluster with a local journal:\n  " + commandLine(dir, words...) +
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

// holder describes this process to others that wait for the lock, and to the history.
func holder(c *cli.Context) journal.Holder {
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
