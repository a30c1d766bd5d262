package realkafka

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The command line tools of Kafka that tests use, as classes.
const (
	TopicCommand    = "org.apache.kafka.tools.TopicCommand"
	ReassignCommand = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"
	LogDirsCommand  = "org.apache.kafka.tools.LogDirsCommand"
	ElectionCommand = "org.apache.kafka.tools.LeaderElectionCommand"
	ConfigCommand   = "org.apache.kafka.tools.ConfigCommand"
)

// oldTools are the names of the same tools before a version.
var oldTools = map[string]struct{ before, class string }{
	TopicCommand:    {"3", "kafka.admin.TopicCommand"},
	ReassignCommand: {"3", "kafka.admin.ReassignPartitionsCommand"},
	LogDirsCommand:  {"3", "kafka.admin.LogDirsCommand"},
	ElectionCommand: {"3", "kafka.admin.LeaderElectionCommand"},
	ConfigCommand:   {"4.4", "kafka.admin.ConfigCommand"},
}

// toolFlags keep a tool's JVM small and its log off the output.
var toolFlags = []string{
	"-Xmx128m",
	"-XX:+UseSerialGC",
	"-XX:TieredStopAtLevel=1",
	"-Xshare:auto",
	"-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
}

// Tool runs one of Kafka's command line tools, e.g.
//
//	c.Tool(realkafka.TopicCommand, "--bootstrap-server", c.Address(1), "--describe")
//
// and returns what it prints, with its errors. On a busy machine the tools give up
// before the brokers answer, so it runs them up to three times.
func (c *Cluster) Tool(class string, args ...string) (string, error) {
	if old := oldTools[class]; c.Options.Version < old.before {
		class = old.class
	}
	for try := 1; ; try++ {
		out, err := c.network[ControllerID].runTool(c.jars, class, args...)
		if err == nil || try == 3 || !strings.Contains(out, "TimeoutException") {
			return out, err
		}
	}
}

// RunTool runs a tool from a directory of jars. Its arguments name the cluster.
func RunTool(jars, class string, args ...string) (string, error) {
	return namespace(0).runTool(jars, class, args...)
}

func (ns namespace) runTool(jars, class string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	out, err := ns.java(ctx, jars, toolFlags, class, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w", class, strings.Join(args, " "), cmp.Or(ctx.Err(), err))
	}
	return string(out), err
}

// Application returns a command that runs a Java source file with Kafka's clients and Kafka Streams,
// until ctx ends. Streams must keep its state in memory.
func (c *Cluster) Application(ctx context.Context, source string, args ...string) (*exec.Cmd, error) {
	release := c.Options.release()
	streams, err := cachedJars(ctx, release+"-streams", fmt.Sprintf(streamsJar, release))
	if err != nil {
		return nil, err
	}
	classPath := filepath.Join(c.jars, "*") + string(filepath.ListSeparator) + filepath.Join(streams, "*")
	return c.Command(ctx, "java", slices.Concat(toolFlags, []string{"-Xmx256m", "-cp", classPath, source}, args)...), nil
}
