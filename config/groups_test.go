package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
)

func groupBlock(name, key, value string) string {
	return fmt.Sprintf("group %q {\nconfig = { %q = %q }\n}\n", name, key, value)
}

func TestAGroupConfigIsSpeltAsKafkaShowsIt(t *testing.T) {
	for _, c := range []struct{ key, written, want string }{
		{"share.record.lock.duration.ms", "45s", "45000"},
		{"share.delivery.count.limit", "03", "3"},
		{"share.renew.acknowledge.enable", "TRUE", "true"},
		{"share.of.a.later.kafka", "False", "false"},
		{"streams.rack.aware.assignment.tags", "b, a", "b,a"},
		{"streams.rack.aware.assignment.tags", "01", "01"},
		{state.DeadLetterConfig, "007", "007"},
		{state.ShareStartConfig, "by_duration:PT1H", "by_duration:PT1H"},
	} {
		d := loadValid(t, groupBlock("app", c.key, c.written))
		assert.Equal(t, map[string]string{c.key: c.want}, d.ValueBlock(state.GroupEntity("app")).Values)
	}
}

func TestAnErrorInAGroupBlockBreaksOnlyItsTeam(t *testing.T) {
	const start = state.ShareStartConfig
	for want, text := range map[string]string{
		"invalid_name teams/a/main.hcl:1":         groupBlock("a.*", start, "latest"),
		"not_allowed_in_team teams/a/main.hcl:1":  groupBlock("b.other", start, "latest"),
		"not_allowed_in_team teams/a/main.hcl:2":  groupBlock("a.app", state.DeadLetterConfig, "b.dead"),
		"duplicate_block teams/a/main.hcl:1":      groupBlock("a.top", start, "latest"),
		"invalid_config_key teams/a/main.hcl:2":   groupBlock("a.app", strings.Repeat("k", 250), "1"),
		"invalid_config_value teams/a/main.hcl:2": groupBlock("a.app", "share.session.timeout.ms", "soon"),
		"invalid_config_value teams/a/main.hcl:3": "\n" + groupBlock("a.app", start, strings.Repeat("v", 1001)),
	} {
		l := Load(write(t, "main.hcl", twoTeams+groupBlock("a.top", start, "latest"),
			"teams/a/main.hcl", text, "teams/b/main.hcl", groupBlock("b.app", start, "latest")), Options{})
		assert.Equal(t, want, codesAt(l))
		assert.True(t, l.Desired.IsBrokenTeam("a"), want)
		assert.NotNil(t, l.Desired.ValueBlock(state.GroupEntity("b.app")), want)
	}
}
