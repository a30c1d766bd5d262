package realkafka

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A JVM needs about half the processor time to start if it finds its classes in an archive (class
// data sharing, JEP 310). The first cluster of each version lists the classes that it loads, and
// writes the archive when it ends. A JVM ignores an archive that is missing or does not fit.

// classArchive returns the path of the archive for a directory of jars.
func classArchive(jars string) string { return jars + ".jsa" }

// classList is the file in which the node's JVM lists the classes that it loads.
func (n *node) classList() string { return filepath.Join(n.dir, "classes.txt") }

// writeClassArchive writes the archive from the lists of nodes that have ended, unless it exists.
// If that fails, later clusters only start more slowly. The caller holds the cluster's lock.
func (c *Cluster) writeClassArchive() {
	archive := classArchive(c.jars)
	if _, err := os.Stat(archive); err == nil || c.id == "" { // without an id, the cluster never ran
		return
	}
	var classes strings.Builder
	for _, n := range []*node{c.nodes[1], c.nodes[ControllerID]} {
		list, _ := os.ReadFile(n.classList())
		for line := range strings.Lines(string(list)) {
			if name, _, _ := strings.Cut(line, " id: "); strings.HasSuffix(line, "\n") { // a kill can cut the last line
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
