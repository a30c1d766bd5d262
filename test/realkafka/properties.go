package realkafka

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// sessionMillis is how long a dead broker counts as alive.
const sessionMillis = 6000

// properties returns the server properties of a node.
func (c *Cluster) properties(n *node) map[string]string {
	o := c.Options
	if o.ZooKeeper() && n.id == ControllerID {
		return map[string]string{
			"dataDir":            n.dir + "/data",
			"clientPort":         fmt.Sprint(n.port),
			"clientPortAddress":  n.host,
			"admin.enableServer": "false",
			"tickTime":           "1000",
		}
	}
	p := map[string]string{
		"log.dirs":                           n.dir + "/data",
		"listener.security.protocol.map":     "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
		"num.network.threads":                "2",
		"num.io.threads":                     "4",
		"num.replica.alter.log.dirs.threads": "1",
		"background.threads":                 "2",
		"log.cleaner.dedupe.buffer.size":     "10485760",
	}
	if !o.KafkaDefaults {
		maps.Copy(p, quickTestProperties(o))
	}
	if o.ZooKeeper() {
		p["broker.id"] = fmt.Sprint(n.id)
		p["zookeeper.connect"] = c.ControllerAddress()
	} else {
		p["node.id"] = fmt.Sprint(n.id)
		p["process.roles"] = "broker"
		var voters []string
		for _, id := range c.Controllers() {
			voters = append(voters, fmt.Sprintf("%d@%s", id, c.Address(id)))
		}
		p["controller.quorum.voters"] = strings.Join(voters, ",")
		p["controller.listener.names"] = "CONTROLLER"
	}
	if n.id >= ControllerID {
		p["process.roles"] = "controller"
		p["listeners"] = "CONTROLLER://" + n.address()
	} else {
		p["broker.rack"] = o.rack(n.id)
		p["listeners"] = "PLAINTEXT://" + n.address()
		maps.Copy(p, o.BrokerConfig)
		maps.Copy(p, diskProperties(n, o))
		if o.KDC != nil {
			maps.Copy(p, o.KDC.properties(n))
		}
		if o.Secure != nil {
			maps.Copy(p, o.Secure.properties(n))
		}
	}
	if c.proxy != nil {
		p["controller.quorum.voters"] = fmt.Sprintf("%d@%s", ControllerID, c.proxy.listener.Addr())
		if n.id == ControllerID {
			p["advertised.listeners"] = "CONTROLLER://" + c.proxy.listener.Addr().String()
		}
	}
	if o.Authorizer {
		p["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		if o.ZooKeeper() {
			p["authorizer.class.name"] = "kafka.security.authorizer.AclAuthorizer"
		}
		p["super.users"] = "User:ANONYMOUS" // These are the clients of the plain listener.
	}
	maps.Copy(p, o.Config)
	return p
}

// quickTestProperties returns the settings that make a cluster quick and predictable in tests.
func quickTestProperties(o Options) map[string]string {
	p := map[string]string{
		"auto.create.topics.enable":                "false",
		"auto.leader.rebalance.enable":             "false", // Leaders move only when a test asks for it.
		"group.initial.rebalance.delay.ms":         "0",
		"offsets.topic.replication.factor":         "1",
		"offsets.topic.num.partitions":             "4",
		"transaction.state.log.replication.factor": "1",
		"transaction.state.log.min.isr":            "1",
		"replica.lag.time.max.ms":                  "10000",
	}
	if o.ZooKeeper() {
		p["zookeeper.session.timeout.ms"] = fmt.Sprint(sessionMillis)
	} else {
		p["broker.session.timeout.ms"] = fmt.Sprint(sessionMillis)
		p["broker.heartbeat.interval.ms"] = "1000"
	}
	return p
}

// writeProperties writes a properties file.
func writeProperties(file string, p map[string]string) error {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(p)) {
		fmt.Fprintf(&b, "%s=%s\n", key, p[key])
	}
	return os.WriteFile(file, []byte(b.String()), 0o644)
}
