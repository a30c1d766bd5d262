package findings_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

const (
	gb  = 1_000_000_000
	day = "86400000"
)

// cluster returns a snapshot of the topics on brokers 1 to 4, which are in the racks a, b, c and a.
// Each broker has a disk of 1 TB with 400 GB free.
func cluster(topics ...state.Topic) *state.Snapshot {
	s := &state.Snapshot{Topics: topics}
	for i, rack := range []string{"a", "b", "c", "a"} {
		disk := state.LogDir{Path: "/data", Total: state.KnownSize(1000 * gb), Usable: state.KnownSize(400 * gb)}
		s.Brokers = append(s.Brokers, state.Broker{ID: state.BrokerID(i + 1), Rack: rack, Alive: true, LogDirs: []state.LogDir{disk}})
	}
	return s
}

type ids = []state.BrokerID

// topic returns a topic with one partition of 100 GB per replica list. Its overrides are written as
// alternating keys and values, such as "retention.ms 1000 cleanup.policy compact".
func topic(name, configs string, lists ...ids) state.Topic {
	t := state.Topic{Name: name, Config: map[string]state.ConfigValue{}}
	for pair := range slices.Chunk(strings.Fields(configs), 2) {
		t.Config[pair[0]] = state.ConfigValue{Value: pair[1], Source: state.SourceTopic}
	}
	for i, list := range lists {
		t.Partitions = append(t.Partitions, state.Partition{ID: int32(i), Replicas: list, ISR: list, Leader: list[0], Size: state.KnownSize(100 * gb)})
	}
	return t
}

// withWriteRate gives each partition of a topic a measured write rate.
func withWriteRate(t state.Topic, bytesPerSecond int64) state.Topic {
	for i := range t.Partitions {
		t.Partitions[i].WriteRate = state.KnownRate(bytesPerSecond)
	}
	return t
}

// down marks brokers of a snapshot as down. It does not change leaders or ISRs.
func down(s *state.Snapshot, brokers ...state.BrokerID) *state.Snapshot {
	for _, id := range brokers {
		s.Broker(id).Alive = false
	}
	return s
}

// topicWith returns a topic "a" with the given partitions, which it numbers from 0.
func topicWith(configs string, partitions ...state.Partition) state.Topic {
	t := topic("a", configs)
	for i, p := range partitions {
		p.ID = int32(i)
		t.Partitions = append(t.Partitions, p)
	}
	return t
}

func declaring(brokers ...config.Broker) *config.Desired { return &config.Desired{Brokers: brokers} }

func line(n int) diag.Source { return diag.Source{File: "main.hcl", Line: n} }

// findingsOfPlan returns the findings of a plan without targets that turns before into after.
func findingsOfPlan(d *config.Desired, before, after *state.Snapshot) []findings.Finding {
	return findings.Compare(d, findings.Change{Live: before, Without: before, With: after, InScope: plans.Scope{}.Has})
}

// besidesWeakTopics removes the findings about too few replicas, which most topics of these tests
// would cause.
func besidesWeakTopics(found []findings.Finding) []findings.Finding {
	return slices.DeleteFunc(found, func(f findings.Finding) bool { return f.Code == "few_replicas" || f.Code == "min_isr_equals_rf" })
}

func withCode(code string, found []findings.Finding) []findings.Finding {
	return slices.DeleteFunc(found, func(f findings.Finding) bool { return f.Code != code })
}

// only returns the one finding with a code.
func only(t *testing.T, code string, found []findings.Finding) findings.Finding {
	t.Helper()
	if found = withCode(code, found); len(found) != 1 {
		t.Fatalf("want one %s, got %+v", code, found)
	}
	return found[0]
}

// each formats one part of each finding, such as its code, and joins the results with "; ".
func each[T any](found []findings.Finding, part func(findings.Finding) T) string {
	var parts []string
	for _, f := range found {
		parts = append(parts, fmt.Sprint(part(f)))
	}
	return strings.Join(parts, "; ")
}

func code(f findings.Finding) string                       { return f.Code }
func summary(f findings.Finding) string                    { return f.Summary }
func address(f findings.Finding) plans.Address             { return f.Address }
func partitions(f findings.Finding) []state.TopicPartition { return f.Partitions }

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// expectLocation checks the kind, the address and the source line of a finding.
func expectLocation(t *testing.T, f findings.Finding, kind diag.Kind, at plans.Address, source diag.Source) {
	t.Helper()
	equal(t, []any{f.Kind(), f.Address, f.Source}, []any{kind, at, source})
}

// textOfPlan returns the summary and detail of each finding of findingsOfPlan, one finding per
// line.
func textOfPlan(d *config.Desired, before, after *state.Snapshot) (text string) {
	for _, f := range findingsOfPlan(d, before, after) {
		text += f.Summary + ". " + f.Warning().FullDetail() + "\n"
	}
	return text
}

// diagnosed returns the summaries of the cluster's findings that have the given code, one per line.
func diagnosed(d *config.Desired, s *state.Snapshot, code string) (text string) {
	for _, f := range findings.Diagnose(d, s) {
		if f.Code == code {
			text += f.Summary + "\n"
		}
	}
	return text
}

// expect checks that text contains all parts. If there are no parts, text must be empty.
func expect(t *testing.T, text string, parts ...string) {
	t.Helper()
	if len(parts) == 0 && text != "" {
		t.Errorf("unexpected: %s", text)
	}
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
	}
}

// expectPart checks that text contains a part. If the part is "", text must be empty.
func expectPart(t *testing.T, text, part string) {
	t.Helper()
	if (text == "") != (part == "") || !strings.Contains(text, part) {
		t.Errorf("got %q, want %q", text, part)
	}
}

func TestDisksThatWillFill(t *testing.T) {
	const rate = 100 * gb / 86400 // fills a partition in a day
	for name, test := range map[string]struct {
		before, after string
		// rate is the write rate in bytes per second, or 0 if it was not measured.
		rate int64
		want []string
	}{
		"measured":              {"retention.ms " + day, "retention.ms 2592000000", rate, []string{"3 brokers fill up, the first in 4 days, and lack 7.5 TB (nothing without", `"clicks" adds 2.9 TB`, "measured"}},
		"guessed":               {"retention.ms " + day, "retention.ms 2592000000", 0, []string{"in 4 days", "guess"}},
		"unlimited":             {"retention.ms " + day, "retention.ms -1", 0, []string{"in 4 days", "within a year"}},
		"worse":                 {"retention.ms 864000000", "retention.ms 2592000000", rate, []string{"lack 7.5 TB (1.5 TB without this plan)"}},
		"better":                {"retention.ms 2592000000", "retention.ms 864000000", rate, nil},
		"fits":                  {"retention.ms " + day, "retention.ms 172800000", rate, nil},
		"limited by size":       {"retention.ms " + day, "retention.ms -1 retention.bytes 200000000000", rate, nil},
		"higher limit of size":  {"retention.ms -1 retention.bytes 100000000000", "retention.ms -1 retention.bytes 900000000000", 0, []string{"fill up, and lack 1.2 TB", "guess"}},
		"slow":                  {"retention.ms " + day, "retention.ms -1", 10, nil},
		"compacted":             {"cleanup.policy compact retention.ms " + day, "cleanup.policy compact retention.ms -1", rate, nil},
		"local, but not tiered": {"retention.ms " + day, "retention.ms -1 local.retention.ms " + day, rate, []string{"in 4 days"}},
		"tiered":                {"retention.ms " + day, "retention.ms -1 remote.storage.enable true local.retention.ms " + day, rate, nil},
	} {
		t.Run(name, func(t *testing.T) {
			with := func(configs string) *state.Snapshot {
				clicks := topic("clicks", configs, ids{1, 2, 3})
				if test.rate > 0 {
					clicks = withWriteRate(clicks, test.rate)
				}
				return cluster(clicks)
			}
			expect(t, textOfPlan(&config.Desired{}, with(test.before), with(test.after)), test.want...)
		})
	}
}

func TestAMovedReplicaTakesSpaceOnItsNewBroker(t *testing.T) {
	before := cluster(withWriteRate(topic("a", "retention.ms -1 retention.bytes 450000000000", ids{1, 2, 3}), gb))
	after := cluster(withWriteRate(topic("a", "retention.ms -1 retention.bytes 450000000000", ids{1, 2, 4}), gb))
	expect(t, textOfPlan(&config.Desired{}, before, after), "The disks of broker 4 fill up", "lack 51")
}

func TestAFailureThatGetsWorseHasBothFigures(t *testing.T) {
	const guarded = "min.insync.replicas 2"
	before := cluster(topic("a", guarded, ids{1, 2, 3}, ids{2, 3, 1}, ids{1, 4, 2}))
	after := cluster(topic("a", guarded, ids{1, 2, 4}, ids{2, 4, 1}, ids{1, 4, 2}))
	expect(t, textOfPlan(&config.Desired{}, before, after), "If a rack fails, up to 3 partitions refuse acks=all writes (1 without this plan)", `rack "a"`)
	expect(t, textOfPlan(&config.Desired{}, after, before))
	expect(t, textOfPlan(&config.Desired{}, after, after))
}

func TestMovingAWeakTopicIsNoFinding(t *testing.T) {
	d := &config.Desired{}
	expect(t, textOfPlan(d, cluster(topic("a", "", ids{1}, ids{2})), cluster(topic("a", "", ids{1}, ids{3}))))
	expect(t, textOfPlan(d, cluster(topic("a", "", ids{1, 2})), cluster(topic("a", "", ids{1}))), "only 1 (2 without this plan)", "1 partition goes offline (0 without")
}

func TestUsersOfADeletedTopic(t *testing.T) {
	fares := withWriteRate(topic("fares", "", ids{1, 2, 3}), 2000)
	fares.Partitions[0].Offsets = &state.Positions{Offsets: state.Offsets{Earliest: 10, Latest: 90}, Committed: map[string]int64{"audit": 90, "billing": 0}}
	d := &config.Desired{Principals: []config.Principal{{Name: "User:meter", ACLs: []state.ACL{acl("User:meter", state.OpWrite, "fa*")}}}}
	deletion := plans.Change{Topic: "fares", Action: plans.Delete, MaxBytes: new(int64)}
	f := only(t, "deleted_topic_in_use", findingsOfChanges(d, cluster(fares), cluster(), deletion))
	expect(t, f.Detail, "2.0 kB/s", `"billing" (80 records behind), "audit"`, `Allowed to write: "User:meter"`)
	equal(t, each(findingsOfChanges(&config.Desired{}, cluster(withWriteRate(topic("fares", "", ids{1, 2, 3}), 0)), cluster(), deletion), code), "topic_deleted")
}

// acl returns an ACL that allows an operation on a topic. A name such as "fa*" is a prefix.
func acl(principal string, op state.Operation, name string) state.ACL {
	a := state.ACL{Principal: principal, Resource: state.Resource{Kind: state.OnTopic, Name: name}, Operation: op, Host: state.Wildcard}
	if name != state.Wildcard {
		a.Name, a.Prefixed = strings.CutSuffix(name, "*")
	}
	return a
}

func deny(a state.ACL) state.ACL {
	a.Deny = true
	return a
}

func TestGrantsThatCannotWork(t *testing.T) {
	fromOneHost := deny(acl("User:app", state.OpRead, "fares"))
	fromOneHost.Host = "10.0.0.1"
	for name, test := range map[string]struct {
		grant state.ACL
		live  []state.ACL
		want  []string
	}{
		"works":             {grant: acl("User:app", state.OpRead, "fares")},
		"no topic":          {grant: acl("User:app", state.OpRead, "fraes"), want: []string{`topic "fraes"`}},
		"can create it":     {grant: acl("User:app", state.OpAll, "later")},
		"prefix":            {grant: acl("User:app", state.OpRead, "later*")},
		"spaces":            {grant: acl("User:cn = a b , OU=ops, O=lab", state.OpRead, "fares"), want: []string{`"User:CN=a b,OU=ops,O=lab"`}},
		"escaped comma":     {grant: acl(`User:CN=a,O=x\, C=y`, state.OpRead, "fares")},
		"type":              {grant: acl("user:app", state.OpRead, "fares"), want: []string{`"User:app"`}},
		"case":              {acl("User:App", state.OpRead, "fares"), []state.ACL{acl("User:app", state.OpRead, "fares")}, []string{`mean "User:app"`}},
		"denied":            {acl("User:app", state.OpRead, "fares"), []state.ACL{deny(acl("User:*", state.OpAll, "f*"))}, []string{"DENY wins"}},
		"another operation": {grant: acl("User:app", state.OpRead, "fares"), live: []state.ACL{deny(acl("User:app", state.OpWrite, "fares"))}},
		"an exception":      {grant: acl("User:app", state.OpRead, "f*"), live: []state.ACL{deny(acl("User:app", state.OpRead, "fares"))}},
		"one host":          {grant: acl("User:app", state.OpRead, "fares"), live: []state.ACL{fromOneHost}},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topic("fares", "", ids{1, 2, 3}))
			s.Access = &state.Access{Authorizer: true, ACLs: test.live}
			d := &config.Desired{Principals: []config.Principal{{Name: test.grant.Principal, ACLs: []state.ACL{test.grant}}}}
			expect(t, textOfPlan(d, s, s), test.want...)
		})
	}
}

func TestRemovingADenyWidensAccess(t *testing.T) {
	before, after := cluster(), cluster()
	before.Access = &state.Access{Authorizer: true, ACLs: []state.ACL{deny(acl("User:app", state.OpRead, "fares"))}}
	after.Access = &state.Access{Authorizer: true}
	expect(t, textOfPlan(&config.Desired{}, before, after), `"User:app" gets wider access: DENY Read`)
}

func TestABrokerThatIsDownIsNamedOnlyInItsScope(t *testing.T) {
	s := cluster(topic("a", "", ids{1, 2, 3}), topic("b", "", ids{2, 3, 4}))
	s.Brokers[3].Alive = false
	for name, want := range map[string]int{"a": 0, "b": 1} {
		change := findings.Change{Live: s, Without: s, With: s, InScope: plans.Only(plans.TopicAddress(name)).Has}
		if got := findings.Compare(&config.Desired{}, change); len(got) != want {
			t.Errorf("topic %s has the findings %+v, want %d", name, got, want)
		}
	}
}

func TestADrainingBrokerCanBeDownOnlyOnceItIsEmpty(t *testing.T) {
	d := &config.Desired{Brokers: []config.Broker{{ID: 4, Drain: true}}}
	s := cluster(topic("a", "", ids{2, 3, 4}))
	s.Brokers[3].Alive = false
	expect(t, diagnosed(d, s, findings.BrokerDown), "Broker 4 is down")
	s.Topics[0] = topic("a", "", ids{1, 2, 3})
	expect(t, diagnosed(d, s, findings.BrokerDown))
}

func TestABrokerLeadsNothingOnlyIfThatIsDeclared(t *testing.T) {
	s := cluster(topic("a", "", slices.Repeat([]ids{{1, 4}, {2, 4}, {3, 4}}, 3)...))
	expect(t, diagnosed(&config.Desired{}, s, "leaders_away"), "Broker 4 is not the preferred leader of any partition")
	expect(t, diagnosed(&config.Desired{Brokers: []config.Broker{{ID: 4, NoLeaders: true}}}, s, "leaders_away"))
}

func TestAFailureDoesNotStopWritesThatAlreadyFail(t *testing.T) {
	s := cluster(topic("a", "min.insync.replicas 3", ids{1, 2, 3}, ids{1, 2, 3}))
	s.Topics[0].Partitions[0].ISR = ids{1, 2}
	expect(t, diagnosed(&config.Desired{}, s, "broker_failure"), "up to 1 partition refuses")
}

func TestANewReplicaDoesNotPutItsPartitionAtTheMinISR(t *testing.T) {
	s := cluster(topic("a", "min.insync.replicas 2", ids{1, 2, 3}))
	p := &s.Topics[0].Partitions[0]
	p.ISR = ids{1, 2}
	expect(t, diagnosed(&config.Desired{}, s, findings.AtMinISR), "1 partition is at")
	p.Adding = ids{3}
	expect(t, diagnosed(&config.Desired{}, s, findings.AtMinISR))
}

func TestThreeReplicasAreExpectedFromThreeBrokersOn(t *testing.T) {
	d := &config.Desired{}
	s := cluster(topic("a", "", ids{1, 2}))
	s.Brokers = s.Brokers[:3]
	expect(t, diagnosed(d, s, "few_replicas"), "fewer than three replicas")
	s.Brokers = s.Brokers[:2]
	expect(t, diagnosed(d, s, "few_replicas"))
}

func TestTheMostSeriousFindingsComeFirst(t *testing.T) {
	s := down(cluster(topicWith("min.insync.replicas 3", state.Partition{Replicas: ids{1, 4}, ISR: ids{1}, Leader: 1})), 4)
	s.MinISRCapped = new(false)
	s.Brokers[0].LogDirs[0].Usable = state.KnownSize(0)
	found := besidesWeakTopics(findings.Diagnose(&config.Desired{}, s))
	equal(t, each(found, code), "broker_down; under_min_isr; under_replicated; log_dir_nearly_full; broker_failure; rf_below_min_isr")
	equal(t, each(findingsOfPlan(&config.Desired{}, s, s), code), "broker_down; rf_below_min_isr")

	var severities []diag.Severity
	for _, d := range findings.Diagnostics(found) {
		severities = append(severities, d.Severity)
	}
	equal(t, severities, append([]diag.Severity{diag.SeverityError, diag.SeverityError}, slices.Repeat([]diag.Severity{diag.SeverityWarning}, 4)...))
	equal(t, findings.Diagnostics(nil), []diag.Diagnostic{})
}

func TestAWarningHasAllOfItsFinding(t *testing.T) {
	f := findings.Finding{Code: "broker_down", Address: "topic.a", Source: line(7), Summary: "summary", Detail: "detail"}
	want := diag.Diagnostic{Severity: diag.SeverityWarning, Code: "broker_down", Summary: "summary", Detail: "detail", Address: "topic.a", Topic: "a", File: "main.hcl", Line: 7}
	equal(t, f.Warning(), want)
	f.Address, want.Address, want.Topic = "broker.1", "broker.1", ""
	equal(t, f.Warning(), want)
}

func TestAFindingConcernsItsAddressAndItsTopics(t *testing.T) {
	f := findings.Finding{Address: "topic.a", Partitions: []state.TopicPartition{{Topic: "b"}, {Topic: "c"}}}
	for at, want := range map[plans.Address]bool{"topic.a": true, "topic.c": true, "topic.d": false} {
		equal(t, f.Concerns(plans.Only(at).Has), want)
	}
}

func TestAPlanIsComparedWithTheEndOfMovesInFlight(t *testing.T) {
	live, weak := cluster(topic("a", "", ids{1, 2})), cluster(topic("a", "", ids{1}))
	change := findings.Change{Live: live, Without: weak, With: weak, InScope: plans.Scope{}.Has}
	equal(t, each(findings.Compare(&config.Desired{}, change), code), "")
	change.Live, change.Without = weak, live
	equal(t, each(findings.Compare(&config.Desired{}, change), code), "broker_failure; few_replicas")
}

func TestOutsideItsScopeAPlanShowsOnlyWhatItBreaks(t *testing.T) {
	before, after := down(cluster(), 3), down(cluster(), 3, 4)
	change := findings.Change{Live: before, Without: before, With: after, InScope: plans.Only("topic.a").Has}
	equal(t, each(findings.Compare(&config.Desired{}, change), summary), "Broker 4 is down")
}

func TestAHostedClusterGetsNoAdviceAboutPlacement(t *testing.T) {
	s := cluster(topic("a", "min.insync.replicas 2", slices.Repeat([]ids{{1, 2}}, 2001)...))
	s.Topics[0].Partitions[0].Leader = 2
	d := &config.Desired{}
	equal(t, each(findings.Diagnose(d, s), code), "leader_not_preferred; broker_failure; few_replicas; min_isr_equals_rf; broker_load; leaders_away")
	d.Cluster.Hosted = true
	equal(t, each(findings.Diagnose(d, s), code), "few_replicas; min_isr_equals_rf")
}

func TestAnOldFindingDoesNotHideANewOneWithItsCode(t *testing.T) {
	nothing := plans.Only("topic.other").Has
	anew := func(d *config.Desired, live, without, with *state.Snapshot, code string) {
		t.Helper()
		only(t, code, findings.Compare(d, findings.Change{Live: live, Without: without, With: with, InScope: nothing}))
	}
	twoFailed := withFailedDisk(cluster())
	twoFailed.Brokers[3].LogDirs[0].Offline = true
	anew(declaring(), cluster(), withFailedDisk(cluster()), twoFailed, findings.LogDirFailed)

	a := topic("a", "", ids{4})
	anew(declaring(config.Broker{ID: 4, Dead: true}), cluster(), down(cluster(a), 4), down(cluster(topic("_schemas", "", ids{4}), a), 4), "partitions_lost")

	read, write := acl("User:a", state.OpRead, "fares"), acl("User:a", state.OpWrite, "fares")
	one, both := clusterWithACLs(deny(read)), clusterWithACLs(deny(read), deny(write))
	anew(granting(config.Desired{}, read, write), one, one, both, "grant_denied")
	anew(declaring(), both, one, clusterWithACLs(), "wide_access")
}

func TestARiskIsAWarningWithTheSummaryAndTheDetail(t *testing.T) {
	f := findings.Finding{Code: "topic_deleted", Summary: "Deletes all records", Detail: "This cannot be undone."}
	equal(t, f.Warning().Message(), "Deletes all records. This cannot be undone.")
}

// findingsOutsideThePlan returns the findings of a plan whose only target is another topic.
func findingsOutsideThePlan(d *config.Desired, before, after *state.Snapshot) []findings.Finding {
	return findings.Compare(d, findings.Change{Live: before, Without: before, With: after, InScope: plans.Only("topic.other").Has})
}
