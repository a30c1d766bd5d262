package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/habits"
	"ballast/internal/phrase"
)

// ClusterBalance is the balance block: it evens out the load of the brokers.
type ClusterBalance struct {
	// By has the measures to balance, sorted. Nil means every measure for which figures are known.
	By []Measure
	// Tolerance is how far a broker's load can be from its fair share of the total, as a fraction: 0.1 is 10 %.
	Tolerance float64
	// MaxCopy is how many bytes one plan can copy for the sake of balance. Nil means no limit. With 0, only
	// leaders change.
	MaxCopy *int64
	Source  diag.Source `json:"-"`
}

// Measure is a kind of load that the balance block evens out.
type Measure string

// These are the measures that can be listed in the attribute "by".
const (
	ByDisk     Measure = "disk"     // bytes stored, in proportion to the disk's capacity
	ByNetwork  Measure = "network"  // bytes per second in and out
	ByReplicas Measure = "replicas" // number of replicas
	ByLeaders  Measure = "leaders"  // number of preferred leaders
)

// DefaultTolerance is the tolerance of a balance block that declares none.
const DefaultTolerance = 0.1

// Uses reports whether the block asks for a measure. It is false for a nil block.
func (b *ClusterBalance) Uses(m Measure) bool {
	return b != nil && (b.By == nil || slices.Contains(b.By, m))
}

// readBalance reads the balance block. It returns nil if there is none, or if it has errors.
func (l *loader) readBalance() *ClusterBalance {
	b := l.openSingle("balance") // b is an empty block if none is declared.
	// Each call of read keeps the default if its attribute is missing, and sets b.failed if the attribute is invalid.
	out := &ClusterBalance{Tolerance: DefaultTolerance, Source: sourceOf(b.at)}
	read(b, "by", &out.By, asMeasures)
	read(b, "tolerance", &out.Tolerance, asTolerance)
	var maxCopy int64
	read(b, "max_copy", &maxCopy, asBytes)
	if b.isSet("max_copy") {
		out.MaxCopy = &maxCopy
	}
	if !b.exists() || *b.failed {
		return nil
	}
	return out
}

// asMeasures accepts a list of measures that is not empty.
func asMeasures(v cty.Value) ([]Measure, error) {
	names, err := asList[string](cty.String, `a list such as ["disk", "network"]`)(v)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, errors.New("the list is empty; leave it out to balance every measure")
	}
	var out []Measure
	for _, name := range names {
		measure, err := asOneOf(ByDisk, ByNetwork, ByReplicas, ByLeaders)(cty.StringVal(name))
		if err != nil {
			return nil, fmt.Errorf("%s is not a measure: %w", phrase.Quote(name), err)
		}
		out = append(out, measure)
	}
	slices.Sort(out)
	return out, nil
}

// asTolerance accepts a percentage such as "10%", and returns it as a fraction.
func asTolerance(v cty.Value) (float64, error) {
	text, _ := asText(v)
	number, hasPercentSign := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	inRange := percent >= 1 && percent <= 100
	if !hasPercentSign || err != nil || !inRange {
		return 0, errors.New(`use a percentage from "1%" to "100%"`)
	}
	return percent / 100, nil
}

// asBalance accepts the balance attribute of a topic's replicas or leaders. That attribute concerns only the one
// topic. Somebody who writes "cluster" there wants the top-level balance block, so the error points to that block.
func asBalance(v cty.Value) (Balance, error) {
	if word, _ := asText(v); word == "cluster" {
		return "", errors.New(`use "keep" or "topic". ` + habits.UseBalanceBlock)
	}
	return asOneOf(BalanceKeep, BalanceTopic)(v)
}
