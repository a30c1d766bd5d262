package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/wait"
	"ballast/state"
)

// documentedRight is a row of the table of rights in docs/operations.md.
type documentedRight struct {
	command, operation, kind, name string
}

func (r documentedRight) String() string {
	return fmt.Sprintf("%s on %s %s for %s", r.operation, r.kind, r.name, r.command)
}

func documentedRights(t *testing.T) (rights []documentedRight) {
	doc, err := os.ReadFile("../../docs/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	row := regexp.MustCompile(`(?m)^\| (plan|apply|journal) \| (\w+) \| (topic|group|cluster)(?: (\S+))? \|`)
	for _, m := range row.FindAllStringSubmatch(string(doc), -1) {
		rights = append(rights, documentedRight{m[1], m[2], m[3], m[4]})
	}
	return rights
}

// acl returns the right as an ACL of ballast's user.
func (r documentedRight) acl(s *story) *kadm.ACLBuilder {
	s.Helper()
	op, err := kmsg.ParseACLOperation(r.operation)
	if err != nil {
		s.Fatal(err)
	}
	b := kadm.NewACLs().Allow("User:me").AllowHosts("*").Operations(op).ResourcePatternType(kadm.ACLPatternLiteral)
	switch r.kind {
	case "topic":
		return b.Topics(r.name)
	case "group":
		return b.Groups(r.name)
	}
	return b.Clusters()
}

// TestTheDocumentedRightsAreEnoughAndNeededOnRealKafka runs plan, apply and drift over TLS and
// SCRAM with exactly the rights of docs/operations.md, and with each missing in turn.
func TestTheDocumentedRightsAreEnoughAndNeededOnRealKafka(t *testing.T) {
	s := newSecureStory(t, true)
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	grant := func(r documentedRight) {
		t.Helper()
		if done, err := admin.CreateACLs(t.Context(), r.acl(s)); err != nil || done[0].Err != nil {
			t.Fatal(r, done, err)
		}
	}
	revoke := func(r documentedRight) {
		t.Helper()
		if done, err := admin.DeleteACLs(t.Context(), r.acl(s)); err != nil || len(done) != 1 || len(done[0].Deleted) != 1 {
			t.Fatal(r, done, err)
		}
	}
	errs, err := s.client.CreateTopics(t.Context(), []state.NewTopic{
		{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}}}, {Name: "retired", Assignments: [][]state.BrokerID{{3}}},
	})
	if err != nil || errs[0] != nil || errs[1] != nil {
		t.Fatal(errs, err)
	}
	s.fill("orders", 2, 1_000_000)
	s.put("main.hcl", secureCluster(s)+`
topic "orders" {
  partitions          = 3
  replication_factor  = 2
  min_insync_replicas = 1
}
topic "payments" {
  partitions         = 2
  replication_factor = 3
}
absent_topic "retired" {}
`)

	// says runs a command until its output has all words: brokers learn of ACLs one
	// after another.
	says := func(r documentedRight, exit int, command []string, words ...string) {
		t.Helper()
		var out string
		defer func() { t.Logf("without %v:\n%s", r, out) }()
		wait.Until(s, fmt.Sprintf("%v is missed without %v", command, r), func() bool {
			cmd, text := s.command(command...)
			cmd.Run()
			out = text.String()
			for _, w := range words {
				if !strings.Contains(out, w) {
					return false
				}
			}
			return cmd.ProcessState.ExitCode() == exit
		})
	}
	rights := documentedRights(t)
	of := func(command string) (list []documentedRight) {
		for _, r := range rights {
			if r.command == command {
				list = append(list, r)
			}
		}
		return list
	}
	for _, r := range of("plan") {
		grant(r)
	}
	wait.Until(s, "plan reads everything", func() bool {
		cmd, out := s.command("plan")
		cmd.Run()
		return cmd.ProcessState.ExitCode() == exitDone && !strings.Contains(out.String(), "needs ")
	})
	for _, r := range of("plan") {
		revoke(r)
		exit := exitError
		if r.kind == "cluster" && r.operation == "DescribeConfigs" {
			exit = exitDone // with a warning
		}
		says(r, exit, []string{"plan"}, "needs "+r.operation)
		grant(r)
	}
	for _, command := range []string{"apply", "journal"} {
		for _, r := range of(command) {
			grant(r)
		}
	}
	for _, r := range of("apply") {
		revoke(r)
		says(r, exitError, []string{"apply", "-auto-approve"}, "Nothing was written", "--operation "+r.operation+" --"+r.kind)
		grant(r)
	}
	if snap, err := s.client.Snapshot(t.Context()); err != nil || len(snap.Topic("orders").Partitions) != 2 || snap.Topic("payments") != nil || snap.Topic("retired") == nil {
		t.Fatalf("a refused apply has written: %v", err)
	}
	for _, r := range of("journal") {
		revoke(r)
		says(r, exitError, []string{"apply", "-auto-approve"}, "ballast-journal")
		grant(r)
	}
	wait.Until(s, "apply has all its rights", func() bool {
		cmd, out := s.command("apply", "-auto-approve")
		cmd.Run()
		t.Log(out)
		return cmd.ProcessState.ExitCode() == exitDone
	})
	s.ballast(exitDone, "drift")
	s.checkNothingLeft()
}
