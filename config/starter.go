package config

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config/hclfile"
	"ballast/internal/lists"
)

// Starter returns the text of the first configuration, which `ballast init` writes. The configuration is valid
// and declares no topic, so its plan changes nothing.
//
//   - c fills the cluster block. A missing name, address or id is replaced by an example.
//   - brokers is the number of brokers, or 0 if that is unknown.
//   - hasGroups says whether the cluster supports consumer groups. Without them, the journal is local.
func Starter(c Cluster, brokers int, hasGroups bool) []byte {
	id := "# cluster_id = \"…\" # refuse any other cluster"
	if c.ClusterID != "" {
		id = "cluster_id = " + QuoteHCL(c.ClusterID) + " # refuse any other cluster"
	}
	journal := starterJournal
	if !hasGroups {
		journal = "# The backend \"kafka\" lets all machines share one lock, but needs consumer groups.\n" +
			"journal {\nbackend = \"local\"\n}"
	}
	placeholders := strings.NewReplacer(
		"NAME", QuoteHCL(cmp.Or(c.Name, "main")),
		"CONNECTION", starterConnection(c),
		"CLUSTER_ID", id,
		"JOURNAL", journal,
		"DEFAULTS", starterDefaults(c, brokers),
	)
	out, _ := hclfile.Format("cluster.hcl", []byte(placeholders.Replace(starter)))
	return out
}

// starterConnection returns the lines of the cluster block that say how to reach the cluster, and whether it is hosted.
func starterConnection(c Cluster) string {
	var lines []string
	switch {
	case len(c.Bootstrap) > 0:
		lines = append(lines, "bootstrap = ["+strings.Join(lists.Map(c.Bootstrap, QuoteHCL), ", ")+"]")
	case c.PropertiesFile == "": // Neither an address nor a file with addresses is known, so write an example.
		lines = append(lines, `bootstrap = ["localhost:9092"]`)
	}
	if c.PropertiesFile != "" {
		lines = append(lines, "properties_file = "+QuoteHCL(c.PropertiesFile))
	}
	if c.Hosted {
		lines = append(lines, "place_replicas = false")
	}
	return strings.Join(lines, "\n")
}

// QuoteHCL returns a text as a string literal of HCL.
func QuoteHCL(s string) string { return hclfile.ValueText(cty.StringVal(s)) }

// StarterReplication returns a replication factor and a min ISR with which a cluster accepts new topics and
// writes to them. The min ISR is 0 if topics should not set one. The number of brokers is 0 if it is unknown.
func StarterReplication(c Cluster, brokers int) (factor, minISR int) {
	const usual = 3
	switch {
	case c.Hosted:
		// Ignore the number of brokers, because some services list one broker in place of many. Set no min ISR,
		// because some services refuse it.
		return usual, 0
	case brokers == 0 || brokers >= usual:
		return usual, usual - 1
	}
	return brokers, 0
}

// starterDefaults returns a defaults block with the values of StarterReplication.
func starterDefaults(c Cluster, brokers int) string {
	factor, minISR := StarterReplication(c, brokers)
	comment := "# Settings for all topics."
	values := fmt.Sprintf("replication_factor = %d", factor)
	if minISR > 0 {
		values += fmt.Sprintf("\nmin_insync_replicas = %d", minISR)
	} else if !c.Hosted { // The cluster has fewer than three brokers.
		comment += " With three brokers, use 3 replicas and min_insync_replicas = 2."
	}
	return comment + "\ndefaults {\n" + values + "\n}"
}

const starterJournal = `# Each apply records its work in the topic "ballast-journal", so any machine can continue it.
journal {
  backend = "kafka"
}`

const starter = `# ballast reads all *.hcl files in this directory as one configuration.
#
#   ballast help topic  explain a block
#   ballast validate    check the files without a cluster
#   ballast plan        show what would change
#   ballast apply       make the changes
#
# Topics that are not declared stay as they are.

cluster NAME {
  CONNECTION
  CLUSTER_ID
}

JOURNAL

DEFAULTS

# To declare a topic, uncomment this block.
#
# topic "orders" {
#   partitions = 12
#
#   config = {
#     "retention.ms" = "7d"
#   }
# }

# Move all replicas away from a broker:
#
# broker "6" { drain = true }

# Delete a topic if it is empty:
#
# absent_topic "orders-old" {}

# These are the defaults of apply.
apply {
  throttle             = "50MB/s" # replication per broker
  max_moves_per_broker = 5        # replicas copied to or from one broker at the same time
}
`
