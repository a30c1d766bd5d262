package workflow

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/phrase"
)

// This file chooses between the journal's topic and a local file, and moves a configuration from the file to the topic.

// journalChoice says which journal a command uses without -local-journal.
type journalChoice struct {
	isLocal bool
	// former is the content of a local journal that the topic replaces, or nil.
	former *journal.State
}

// localJournalDir is the configuration's directory, unless BALLAST_JOURNAL_DIR names another one. CI jobs name one
// outside of the checkout, so that a pull request cannot supply a forged journal.
func (ws *workspace) localJournalDir() string {
	return cmp.Or(os.Getenv("BALLAST_JOURNAL_DIR"), ws.Options.Dir)
}

// chooseJournal selects the declared journal. Without files, it selects the default topic if the cluster has that.
// An existing local journal comes first while it is still needed.
func (ws *workspace) chooseJournal(ctx context.Context) (journalChoice, error) {
	declared := &ws.Loaded.Desired.Journal
	if lacksFiles := declared.Backend == ""; lacksFiles {
		if exists, err := ws.Client.HasTopic(ctx, config.DefaultJournalTopic); !exists {
			return journalChoice{isLocal: true}, err
		}
		*declared = config.Journal{Backend: config.KafkaJournal, Topic: config.DefaultJournalTopic}
	}
	if declared.Backend == config.LocalJournal || !journal.HasFile(ws.localJournalDir(), ws.Client.ClusterID()) {
		return journalChoice{isLocal: declared.Backend == config.LocalJournal}, nil
	}
	former, whyNeeded := ws.readFormerJournal(ctx)
	if whyNeeded != "" && declared.NamesBackend {
		// Once the declared topic exists, the file can be from a run with -local-journal, and must not replace the topic.
		if exists, err := ws.Client.HasTopic(ctx, declared.Topic); exists || former == nil || err != nil {
			return journalChoice{former: former}, err
		}
	}
	if whyNeeded != "" {
		ws.warnOfLocalJournal("it " + whyNeeded)
	}
	return journalChoice{isLocal: whyNeeded != "", former: former}, nil
}

// bypassLateJournal lets an urgent command use the local journal if the topic does not exist, and no broker would show
// a new one. No other run can be using a topic that no broker shows.
func (ws *workspace) bypassLateJournal(ctx context.Context) error {
	if ws.topicLog == nil {
		return nil
	}
	exists, err := ws.Client.HasTopic(ctx, ws.topicLog.Topic())
	if exists || err != nil || ws.Client.AwaitBarrier(ctx, urgentCatchUpTimeout) {
		return nil // Taking the lock reports such an error, with advice.
	}
	ws.warnOfLocalJournal("no broker would show a new topic in time")
	ws.journalChoice = &journalChoice{isLocal: true}
	return ws.openLocalJournal(ws.localJournalDir())
}

func (ws *workspace) warnOfLocalJournal(why string) {
	const format = "Warning: this run uses the local journal in %s, because %s. Other machines do not share it."
	ws.Options.Reporter.Notice(fmt.Sprintf(format, phrase.Quote(ws.localJournalDir()), why))
}

// readFormerJournal returns the content of the local journal, or nil. whyNeeded is "" if the topic can replace it.
func (ws *workspace) readFormerJournal(ctx context.Context) (former *journal.State, whyNeeded string) {
	log, err := journal.OpenFile(ws.localJournalDir(), ws.Client.ClusterID())
	if err == nil {
		defer log.Close()
		former, err = journal.Open(log, ws.Client.ClusterID()).Read(ctx)
	}
	switch {
	case err != nil:
		return nil, "cannot be read"
	case former.Unfinished() || former.Outstanding():
		return former, "has unfinished work"
	case former.HasOpenChanges():
		return former, "has merged changes that are not applied"
	}
	return former, ""
}

// moveFormerJournal moves the last applied commits from a local journal to the topic, whose lock must be held. The file
// must forget them. Otherwise it would stand in for a lost topic, and a job would apply old merges again.
func (ws *workspace) moveFormerJournal(ctx context.Context) error {
	if ws.topicLog == nil || ws.journalChoice.former == nil || len(ws.journalChoice.former.Cursors()) == 0 {
		return nil
	}
	log, err := journal.OpenFile(ws.localJournalDir(), ws.Client.ClusterID())
	if err != nil {
		return err
	}
	file := journal.Open(log, ws.Client.ClusterID())
	defer file.Close()
	if err := file.Lock(ctx, Holder("apply")); err != nil {
		return err
	}
	if err := file.HandOver(ctx, ws.Journal, time.Now()); err != nil {
		return err
	}
	ws.Options.Reporter.Notice(fmt.Sprintf("The local journal has moved to %s.", ws.Journal.Name()))
	return nil
}
