// Package realkafka starts a real Apache Kafka cluster for tests: one node for
// the cluster's metadata (a KRaft controller, or ZooKeeper) and some brokers in
// racks. Each is a JVM of its own on loopback, or behind a limited link (links.go).
// It also runs Kafka's own command line tools.
//
// It needs Java 17 and Maven, which downloads Kafka's jars once into a cache
// outside the repository. If one of them is missing, tests are skipped; with
// CI=true they fail. All processes end with the test, even if it is killed. One
// cluster runs at a time per machine; further tests wait.
//
// Read options.go first (what can be started), then cluster.go.
package realkafka
