package realkafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"testing"

	"ballast/test/slow"
)

// minJava is the oldest Java on which the brokers of Kafka 4 run.
const minJava = 17

// Require marks a test as slow, and skips it if Java 17 or Maven is missing, or if Kafka's jars cannot be fetched.
// With CI=true, it fails the test in these cases.
func Require(t testing.TB) {
	t.Helper()
	slow.Test(t, "starts Apache Kafka")
	err := checkOnce()
	if err == nil {
		return
	}
	if os.Getenv("CI") == "true" {
		t.Fatalf("NOT TESTED ON A REAL CLUSTER: %v", err)
	}
	t.Skipf("NOT TESTED ON A REAL CLUSTER: %v", err)
}

var checkOnce = sync.OnceValue(checkMachine)

// javaVersion captures the major version in the output of `java -version`. Java 8 calls itself 1.8.
var javaVersion = regexp.MustCompile(`version "(?:1\.)?(\d+)`)

// checkMachine returns why this machine cannot run Kafka, or nil.
func checkMachine() error {
	out, err := exec.Command("java", "-version").CombinedOutput()
	version := javaVersion.FindSubmatch(out)
	if err != nil || version == nil {
		return fmt.Errorf("java is not installed. Install Java %d and Maven", minJava)
	}
	if major, _ := strconv.Atoi(string(version[1])); major < minJava {
		return fmt.Errorf("java has version %d. Install Java %d or later", major, minJava)
	}
	if _, err := exec.LookPath("mvn"); err != nil {
		return errors.New("mvn is not installed. Install Maven, which fetches Kafka")
	}
	_, err = Jars(context.Background(), Options{}.withDefaults().release())
	return err
}
