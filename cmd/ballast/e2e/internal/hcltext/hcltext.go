// Package hcltext writes pieces of configuration for the end-to-end tests, on the sandbox and on real Kafka.
package hcltext

import (
	"fmt"
	"strings"
	"time"

	"ballast/state"
)

// Block returns a block that contains the given lines.
func Block(header string, lines ...string) string {
	return header + " {\n" + strings.Join(lines, "\n") + "\n}\n"
}

// Topic returns a topic block that contains the given lines.
func Topic(name string, lines ...string) string {
	return fmt.Sprintf(`
		topic %q {
			%s
		}
	`, name, strings.Join(lines, "\n"))
}

// NewTopic returns a topic block with two partitions and the given replication factor.
func NewTopic(name string, replicas int) string {
	return fmt.Sprintf(`
		topic %q {
			partitions = 2
			replication_factor = %d
		}
	`, name, replicas)
}

// Retention returns the line of a topic block that sets retention.ms.
func Retention(value string) string { return fmt.Sprintf(`config = { "retention.ms" = %q }`, value) }

// ConsentTo returns the line of a topic block that allows the loss of data at that retention.
func ConsentTo(value string) string {
	return fmt.Sprintf(`allow_data_loss = { "retention.ms" = %q }`, value)
}

// Defaults returns a broker_defaults block that sets the min ISR and the retention.
func Defaults(minISR int, retention string) string {
	return fmt.Sprintf(`broker_defaults {
		config = { "min.insync.replicas" = %d, "log.retention.ms" = %q }
	}
	`, minISR, retention)
}

// DefaultsWith returns a broker_defaults block with the given configs and lines. It always declares min ISR,
// because the embedded cluster has a default for it that cannot be reset.
func DefaultsWith(configs string, lines ...string) string {
	if !strings.Contains(configs, state.MinISRConfig) {
		configs += "\n\"min.insync.replicas\" = 1"
	}
	return fmt.Sprintf(`
		broker_defaults {
			config = {
				%s
			}
			%s
		}
	`, configs, strings.Join(lines, "\n"))
}

// Quota returns a quota block that limits the producers of User:app.
func Quota(rate string) string {
	return fmt.Sprintf("quota \"User:app\" { producer_byte_rate = %q }\n", rate)
}

// Group returns a group block with the given configs.
func Group(name string, configs ...string) string {
	return fmt.Sprintf("group %q {\nconfig = {\n%s\n}\n}\n", name, strings.Join(configs, "\n"))
}

// Rule returns a principal block with one rule. kind is "allow" or "deny".
func Rule(user, kind, operation, resource string) string {
	return fmt.Sprintf("principal \"User:%s\" {\n%s {\nresources = [%q]\noperations = [%q]\n}\n}\n",
		user, kind, resource, operation)
}

// Login returns the scram_credential block of a user, with the given password_version and lines.
func Login(user, version string, lines ...string) string {
	return Block(`scram_credential "User:`+user+`"`, append(lines, "password_version = "+version)...)
}

// OnlyUnused returns a policy against deleting topics that are in use. exempt is an HCL list of topic names.
func OnlyUnused(exempt string) string {
	return `
		policy "delete only unused topics" {
			condition     = !contains(change.risks, "deleted_topic_in_use") || contains(` + exempt + `, topic.name)
			error_message = "It may be in use."
		}
	`
}

// Window returns a window block that opens and closes after the given delays.
func Window(opens, closes time.Duration) string {
	at := func(d time.Duration) string { return time.Now().UTC().Add(d).Format("15:04") }
	return fmt.Sprintf("window {\nfrom = %q\nto = %q\ntime_zone = \"UTC\"\n}\n", at(opens), at(closes))
}
