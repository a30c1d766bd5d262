package config

import (
	"fmt"
	"regexp"
	"sync"

	"ballast/state"
)

// HabitKind is the place in which a word from another tool shows up.
type HabitKind int

// The kinds of habits.
const (
	HabitName  HabitKind = iota // of a block or an attribute
	HabitValue                  // of a duration or a size
	HabitFlag                   // without its dashes
	HabitCommand
)

// habits has what users of Terraform, topicctl and Kafka's own tools write, and what ballast
// has in its place. A pattern matches the whole word. The first match counts.
var habits = []struct {
	kind    HabitKind
	pattern string
	hint    string
}{
	{HabitName, `resource|kafka_topic`,
		`Declare a topic as: topic "NAME" { … }. To write the blocks of existing topics, run: ballast import`},
	{HabitName, `provider|terraform|bootstrap_servers`, `Declare the connection as: cluster "NAME" { bootstrap = ["HOST:PORT"] }`},
	{HabitName, `count`, `To declare several topics, use for_each: for_each = range(3) and name = "NAME-${each.key}"`},
	{HabitName, `replicas|replication|rf|replicationFactor`,
		`Set the number of replicas with replication_factor = 3. A replicas { … } block says where they go.`},
	{HabitName, `num_partitions|partitions?_count`, `Set the number of partitions with partitions = 6.`},
	{HabitName, `min_isr`, `Write min_insync_replicas = 2.`},
	{HabitName, `retention|configs?|settings`, `Kafka's topic configs go into a map: config = { "retention.ms" = "7d" }`},
	{HabitName, `policies`,
		`Write one block per rule: policy "NAME" { … }. To turn off a built-in policy, use builtin_policies { … }.`},
	{HabitName, `lifecycle|prevent_destroy`, `Remove it. ballast deletes a topic only if an absent_topic block names it.`},
	{HabitName, `balance_by`, useBalanceBlock},

	{HabitValue, `(?i)forever|infinite|infinity|unlimited|never|none`, `For a retention without a limit, write -1.`},
	{HabitValue, `[0-9]+ ?(w|weeks?|mo|months?|y|years?|days?)`,
		`The largest unit is d: write "7d" for a week, "30d" for a month and "365d" for a year.`},

	{HabitFlag, `dry-?run|validate-only`, "To see the changes without making them, run `ballast plan`."},
	{HabitFlag, `bootstrap-servers?|broker-list|broker-addr|zookeeper`,
		"Name the brokers with -bootstrap HOST:PORT, or in the cluster block."},
	{HabitFlag, `y|yes|skip-confirm`, "To skip the confirmation, use -auto-approve."},
	{HabitFlag, `execute`, "To make the changes, run `ballast apply`."},

	{HabitCommand, `diff|preview|dry-run`, "To compare the configuration with the cluster, run `ballast plan`."},
	{HabitCommand, `destroy|delete`, "To delete a topic, declare absent_topic \"NAME\" {} and run `ballast apply`."},
	{HabitCommand, `create|alter`, "Declare the topic in a *.hcl file and run `ballast apply`."},
	{HabitCommand, `rebalance`, "Declare a balance {} block and run `ballast apply`."},
	{HabitCommand, `export|bootstrap`, "To write the topics of a cluster as HCL, run `ballast import`."},
}

// habitPatterns are the compiled patterns of habits, in the same order.
var habitPatterns = sync.OnceValue(func() []*regexp.Regexp {
	patterns := make([]*regexp.Regexp, len(habits))
	for i, h := range habits {
		patterns[i] = regexp.MustCompile(`^(?:` + h.pattern + `)$`)
	}
	return patterns
})

// Hint returns sentences that say what to write in place of a word from another tool, or "".
func Hint(kind HabitKind, word string) string {
	for i, h := range habits {
		if h.kind == kind && habitPatterns()[i].MatchString(word) {
			return h.hint
		}
	}
	return ""
}

// withHint replaces hcl's message about an unknown attribute or block, if there is a better
// hint. path is that of the surrounding block, or "" at the top of a file.
func (l *loader) withHint(d Diagnostic, path string) Diagnostic {
	if d.Code != "unknown_attribute" && d.Code != "unknown_block" {
		return d
	}
	name := l.text(d.at)
	hasConfig := hasName(path, "config")
	key := SuggestKey(name)
	switch hint := Hint(HabitName, name); {
	case path == "defaults" && hasName("topic", name) && !hasName(path, name):
		d.Detail = fmt.Sprintf("Only topic blocks can set %s.", name)
	case hint != "":
		d.Detail = hint
	case hasConfig && key != "" && key != state.MinISRConfig:
		d.Detail = fmt.Sprintf("Kafka's topic configs go into a map: config = { %q = … }", key)
	}
	return d
}
