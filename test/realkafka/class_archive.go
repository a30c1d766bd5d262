package realkafka

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A JVM starts with about half the processor time if it finds its classes in an archive (class data
// sharing, JEP 310). The first cluster of each Kafka version lists the classes that it loads, and
// writes the archive when it stops. A JVM ignores an archive that is missing or does not match its
// jars.

// classArchive returns the path of the archive for a directory of jars.
func classArchive(jars string) string { return jars + ".jsa" }

// classList is the file in which the node's JVM lists the classes that it loads.
func (n *node) classList() string { return filepath.Join(n.dir, "classes.txt") }

// writeClassArchive writes the archive from the class lists of the stopped nodes, unless it already
// exists. It ignores errors, since later clusters then only start more slowly. The caller must hold
// the cluster's lock.
func (c *Cluster) writeClassArchive() {
	archive := classArchive(c.jars)
	// A cluster without an id never ran, so its lists are incomplete.
	if _, err := os.Stat(archive); err == nil || c.id == "" {
		return
	}
	var classes strings.Builder
	for _, n := range []*node{c.nodes[1], c.nodes[ControllerID]} {
		list, _ := os.ReadFile(n.classList())
		for line := range strings.Lines(string(list)) {
			// Killing a node can cut off the last line of its list.
			if name, _, _ := strings.Cut(line, " id: "); strings.HasSuffix(line, "\n") {
				classes.WriteString(strings.TrimSpace(name) + "\n")
			}
		}
	}
	list := filepath.Join(c.dir, "classes.txt")
	dump := exec.Command("java", "-Xshare:dump", "-XX:+UseSerialGC", "-XX:SharedClassListFile="+list,
		"-XX:SharedArchiveFile="+archive+".new", "-cp", filepath.Join(c.jars, "*"))
	if os.WriteFile(list, []byte(classes.String()), 0o644) == nil && dump.Run() == nil {
		_ = os.Rename(archive+".new", archive)
	}
}
