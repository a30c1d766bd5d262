package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// realKafkaAttribute is the test attribute that package realkafka sets on every test that
// gets a cluster.
const realKafkaAttribute = "real-kafka"

// event is a line of `go test -json`, see `go doc cmd/test2json`.
type event struct {
	Action  string
	Package string
	Test    string // "" if the event is about the package
	Key     string // an attribute's name
	Output  string
}

// results are the outcomes of packages, by import path.
type results map[string]*packageResult

type packageResult struct {
	failed      bool
	ranAllTests bool // false after a panic, a timeout or a build error
	raced       bool
	passed      int
	skips       []skip
	failures    []string            // tests and subtests
	onKafka     []string            // tests and subtests that got a real cluster
	output      map[string][]string // the output of each test that has not passed
}

// readResults reads the events of `go test -json`, and prints what plain `go test` prints.
func readResults(events io.Reader, out io.Writer) (results, error) {
	all := results{}
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return nil, fmt.Errorf("reading the output of go test: %w", err)
		}
		if all[e.Package] == nil {
			all[e.Package] = &packageResult{output: map[string][]string{}}
		}
		p := all[e.Package]
		p.raced = p.raced || strings.Contains(e.Output, "WARNING: DATA RACE")
		if e.Test == "" {
			p.addPackageEvent(e, out)
		} else {
			p.addTestEvent(e)
		}
	}
	return all, nil
}

func (p *packageResult) addPackageEvent(e event, out io.Writer) {
	switch {
	case e.Output == "PASS\n" || e.Output == "FAIL\n":
		p.ranAllTests = true
	case e.Action == "fail":
		p.failed = true
		for _, test := range slices.Sorted(maps.Keys(p.output)) {
			fmt.Fprint(out, strings.Join(p.output[test], ""))
		}
	default:
		fmt.Fprint(out, e.Output)
	}
}

func (p *packageResult) addTestEvent(e event) {
	switch e.Action {
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			p.output[e.Test] = append(p.output[e.Test], e.Output)
		}
	case "attr":
		if e.Key == realKafkaAttribute {
			p.onKafka = append(p.onKafka, e.Test)
		}
	case "fail":
		p.failures = append(p.failures, e.Test)
	case "pass":
		p.passed++
		delete(p.output, e.Test)
	case "skip":
		p.skips = append(p.skips, skip{e.Test, p.output[e.Test]})
		delete(p.output, e.Test)
	}
}

// retry names top-level tests of one package.
type retry struct {
	pkg   string
	tests []string
}

// retries returns the failed tests if all of them can be retried, and otherwise nothing.
func (all results) retries() []retry {
	var list []retry
	for _, pkg := range slices.Sorted(maps.Keys(all)) {
		p := all[pkg]
		if !p.failed {
			continue
		}
		if !p.failedOnlyOnKafka() {
			return nil
		}
		isSubtest := func(test string) bool { return strings.Contains(test, "/") }
		list = append(list, retry{pkg, slices.DeleteFunc(slices.Clone(p.failures), isSubtest)})
	}
	return list
}

func (p *packageResult) failedOnlyOnKafka() bool {
	if !p.ranAllTests || p.raced || len(p.failures) == 0 {
		return false
	}
	for _, test := range p.failures {
		isSubtest := func(other string) bool { return strings.HasPrefix(other, test+"/") }
		ownsCluster := func(owner string) bool { return strings.HasPrefix(test+"/", owner+"/") }
		if !slices.ContainsFunc(p.failures, isSubtest) && !slices.ContainsFunc(p.onKafka, ownsCluster) {
			return false
		}
	}
	return true
}
