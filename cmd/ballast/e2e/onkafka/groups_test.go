package onkafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const fromEarliest = `"share.auto.offset.reset" = "earliest"`

// aQueueIsDeclared applies the guide's queue as a user that first lacks the permissions on its group.
func aQueueIsDeclared(t *testing.T, s *story) {
	queue := e2etest.GuideBlock(t, `group "pay.workers"`)
	asUser := strings.Replace(secureCluster(s), `"kafka"`, `"local"`, 1)
	allow := func(resources, operation string) string {
		return hcltext.Block("allow", "resources = ["+resources+"]", fmt.Sprintf("operations = [%q]", operation))
	}
	permit := func(more string) {
		s.put("main.hcl", s.asSuperUser()+hcltext.Block(`principal "User:me"`,
			allow(`"cluster", "topic:*"`, "All"), allow(`"group:*"`, "Describe"), more, "allow_cluster_lockout = true"))
		s.ballast(exitDone, "apply", "-auto-approve")
	}
	configs := func() string {
		return s.tool(realkafka.ConfigCommand, "--describe", "--entity-type", "groups", "--entity-name", "pay.workers")
	}

	permit("")
	s.put("main.hcl", asUser+queue)
	assert.Contains(t, s.ballast(exitPartWay, "apply", "-auto-approve"), `needs AlterConfigs on group "pay.workers"`)
	assert.Contains(t, s.ballast(exitChanges, "plan", "-detailed-exitcode"), `Read on group "pay.workers"`)

	permit(allow(`"group:pay.workers"`, "AlterConfigs"))
	s.put("main.hcl", asUser+queue)
	assert.Contains(t, s.ballast(exitDone, "apply", "-auto-approve"), `Set configs of group "pay.workers"`)
	assert.Contains(t, configs(), "share.auto.offset.reset=earliest")
	s.ballast(exitDone, "drift")

	s.put("main.hcl", asUser+strings.Replace(queue, `"earliest"`, `"first"`, 1))
	assert.Contains(t, s.ballast(exitError, "plan"), `group "pay.workers": share.auto.offset.reset`)
	s.put("main.hcl", asUser+strings.Replace(queue, `= "dlq.pay.jobs"`, `= "pay.jobs"`, 1))
	assert.Contains(t, s.ballast(exitDone, "plan"), state.DeadLetterPrefixConfig)

	permit("")
	s.put("main.hcl", asUser+queue)
	assert.Contains(t, s.ballast(exitError, "plan"), `needs DescribeConfigs on group "pay.workers"`)

	s.put("main.hcl", s.asSuperUser()+`group "pay.workers" {}`)
	assert.Contains(t, s.ballast(exitDone, "apply", "-auto-approve"), `Reset configs of group "pay.workers"`)
	wait.Until(t, "the configs are reset", func() bool { return !strings.Contains(configs(), "earliest") })
}

// asSuperUser returns a cluster block for the plain listener.
func (s *story) asSuperUser() string {
	return fmt.Sprintf("cluster \"real\" { bootstrap = [%q] }\njournal { backend = \"local\" }\n", s.kafka.Bootstrap()[0])
}

// refusesAGroupBlock needs a cluster that is older than Kafka 4.1.
func (s *story) refusesAGroupBlock() {
	s.put("main.hcl", s.asSuperUser()+hcltext.Group("pay.workers", fromEarliest))
	out := s.ballast(exitError, "apply", "-auto-approve")
	assert.Contains(s, out, "The cluster does not offer group configs")
	assert.Contains(s, out, "They need Kafka 4.1")
}
