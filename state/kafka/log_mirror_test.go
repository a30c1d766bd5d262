package kafka

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// foreignCheckpoint is what a mirror copies from a journal with a far higher epoch.
var foreignCheckpoint = message{key: "900/nonce/1/0/1", value: []byte("foreign"), cluster: "another-cluster"}

// allMessages returns every message that the journal's topic has, including the tombstones.
func (lab *logLab) allMessages() (all []message) {
	_, err := lab.open().read(lab.Context(), 0, func(m message) bool {
		all = append(all, m)
		return true
	})
	require.NoError(lab, err)
	return all
}

func TestAJournalIgnoresTheMessagesOfAnotherCluster(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		lab.deliver([]message{foreignCheckpoint})
		assert.Empty(lab, lab.records(lab.open()), "a topic with only copies is an empty journal")

		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("first")))
		lab.deliver([]message{foreignCheckpoint})
		require.NoError(lab, l.Append(lab.Context(), []byte("second")))
		lab.deliver([]message{foreignCheckpoint})
		lab.expectRecords(lab.open(), "first", "second")

		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("third")))
		lab.expectRecords(lab.open(), "third")
		hasForeignKey := func(m message) bool { return m.key == foreignCheckpoint.key }
		assert.False(lab, slices.ContainsFunc(lab.allMessages(), hasForeignKey), "a copy has got a tombstone")
	})
}

func TestAJournalIgnoresItsOwnMessagesIfAMirrorReturnsThem(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("old")))
		require.NoError(lab, l.Append(lab.Context(), []byte("older still")))
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("new")))
		for _, returned := range lab.allMessages() {
			lab.deliver([]message{returned})
			lab.expectRecords(lab.open(), "new")
		}
		require.NoError(lab, l.Append(lab.Context(), []byte("newer")))
		lab.expectRecords(lab.open(), "new", "newer")
	})
}

func TestAHeaderNamedClusterDoesNotMakeATopicAJournal(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		lab.deliver([]message{{key: "order-1", cluster: "eu"}})
		l.Close()
		require.ErrorContains(lab, l.Lock(lab.Context(), nil), "not a journal")
	})
}

func TestAJournalDoesNotDependOnAStaleBootstrapBroker(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		first := lab.lock()
		require.NoError(lab, first.Checkpoint(lab.Context(), []byte("first")))
		first.Close()

		leader := lab.box.Snapshot().Topic("journal").Partitions[0].Leader
		stale := leader%3 + 1
		options := lab.client.opts
		options.Bootstrap = []string{lab.client.brokers.withID(stale).Address}
		require.NoError(lab, lab.box.CutOff(stale, 0))
		require.NoError(lab, lab.box.StopBroker(leader))
		var err error
		lab.client, err = Dial(lab.Context(), options)
		require.NoError(lab, err)

		second := lab.lock()
		require.NoError(lab, second.Append(lab.Context(), []byte("second")))
		lab.expectRecords(second, "first", "second")
	})
}

// Another read can show the leader's death between the failure of a fetch and the decision to retry it.
func TestAJournalTriesAgainIfItsLeaderIsNoLongerListed(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.open()
		require.NoError(lab, lab.box.StopBroker(3))
		_, err := lab.client.Metadata(lab.Context(), nil)
		require.NoError(lab, err)
		require.Nil(lab, lab.client.brokers.withID(3))
		require.False(lab, l.isPermanent(&state.NoResponseError{Broker: 3}))
		require.True(lab, l.isPermanent(&state.NoResponseError{Broker: state.Bootstrap}))
	})
}
