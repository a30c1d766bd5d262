package onkafka

import (
	"testing"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/test/realkafka"
)

// Stories that need the same kind of cluster share one, because starting a cluster takes as long as a short
// story.

func TestTLSOnRealKafka(t *testing.T) {
	s := newSecureStory(t, false)
	s.run("connection errors", connectionErrorsSayWhatToAdd)
	s.run("another machine", anotherMachineFinishes)
}

func TestPermissionsOnRealKafka(t *testing.T) {
	s := newSecureStory(t, true)
	s.run("none on the cluster", everydayTasksNeedNoPermissionOnTheCluster)
	s.run("logins", anApplicationLogsIn)
	s.run("unseen groups", unseenGroupsHoldADeletion)
	s.run("a queue", aQueueIsDeclared)
	// This story must be the last, because it leaves a quota behind.
	s.run("as documented", documentedPermissionsAreEnoughAndNeeded)
}

func TestAnOpenClusterOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	a := e2etest.NewAuthority(t)
	_, _, certificate, key := a.Issue(false)
	s := newStoryOn(t, realkafka.Options{
		Brokers: 1, Authorizer: true, Config: map[string]string{state.AllowEveryoneConfig: "true"},
		Secure: &realkafka.Secure{User: "me", Password: realPassword, Certificate: string(certificate), Key: string(key)},
	})
	s.put("ca.pem", string(a.PEM))
	s.run("a revocation", aRevocationOpensNothing)
	s.run("Kafka Streams", aStreamsApplicationLivesOnThePrintedBlocks)
	s.run("the guide to CI", theGuideToCILocksNoClientOut)
}

func TestThreeBrokersOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 3, Racks: 1, Config: map[string]string{
		"log.retention.check.interval.ms":  "1000",
		"log.initial.task.delay.ms":        "0",
		"log.cleaner.backoff.ms":           "500",
		"offsets.topic.replication.factor": "3",
	}})
	s.run("lost partitions", adviceForLostPartitionsWorks)
	s.run("traffic", trafficIsMeasuredAndBalanced)
	s.run("pause", pauseOutlastsFailures)
}

func TestMaintenanceOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{
		Brokers: 4,
		Racks:   4,
		Config:  map[string]string{"offsets.topic.replication.factor": "3", "min.insync.replicas": "2"},
	})
	s.run("best survivor", recoveryKeepsTheBestCopy)
	s.run("rolling restart", rollingRestartLosesNothing)
	s.run("drain and replace", brokersAreMaintained)
	// This story must be the last. A restarted broker can give its min ISR to the next topic of the same name.
	s.run("edits end even", editsEndEven)
}
