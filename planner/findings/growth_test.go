package findings

import (
	"math"
	"testing"
	"time"

	"ballast/state"
)

var (
	unlimited  = math.Inf(1)
	unmeasured = state.Rate{}
)

func TestTheGrowthOfAPartitionOf900Bytes(t *testing.T) {
	seconds := func(n float64) retention { return retention{seconds: n, bytes: unlimited} }
	bytes := func(n float64) retention { return retention{seconds: unlimited, bytes: n} }
	forever := seconds(unlimited)
	for name, test := range map[string]struct {
		rate     state.Rate
		was, now retention
		want     growth
	}{
		"measured, up to its age":      {state.KnownRate(10), seconds(100), seconds(100), growth{bytes: 100, rate: 10}},
		"measured, up to its size":     {state.KnownRate(10), forever, bytes(2000), growth{bytes: 1100, rate: 10}},
		"measured, for a year":         {state.KnownRate(2), forever, forever, growth{bytes: 2 * 365 * 86400, rate: 2}},
		"measured, at its limit":       {state.KnownRate(9), seconds(100), seconds(100), growth{}},
		"measured, one byte more":      {state.KnownRate(9), forever, bytes(901), growth{bytes: 1, rate: 9}},
		"idle":                         {state.KnownRate(0), forever, forever, growth{}},
		"a quiet hour frees nothing":   {state.KnownRate(1), seconds(100), seconds(200), growth{}},
		"quiet, and half the age":      {state.KnownRate(1), seconds(100), seconds(50), growth{bytes: -450}},
		"busy, and half the age":       {state.KnownRate(16), seconds(100), seconds(50), growth{bytes: -100}},
		"quiet, and a first age":       {state.KnownRate(1), forever, seconds(50), growth{}},
		"quiet, and a lower size":      {state.KnownRate(1), seconds(100), retention{100, 300}, growth{bytes: -600}},
		"quiet, and both are lower":    {state.KnownRate(1), seconds(100), retention{50, 300}, growth{bytes: -600}},
		"quiet, and keeping nothing":   {state.KnownRate(1), seconds(0), seconds(0), growth{}},
		"unchanged":                    {unmeasured, bytes(500), bytes(500), growth{}},
		"twice the age":                {unmeasured, seconds(100), seconds(200), growth{bytes: 900, rate: 9, isGuess: true}},
		"twice the age of one second":  {unmeasured, seconds(1), seconds(2), growth{bytes: 900, rate: 900, isGuess: true}},
		"twice the age, up to a size":  {unmeasured, seconds(100), retention{200, 1000}, growth{bytes: 100, rate: 9, isGuess: true}},
		"twice the age, the same size": {unmeasured, retention{100, 1000}, retention{200, 1000}, growth{bytes: 100, rate: 9, isGuess: true}},
		"no age any more":              {unmeasured, seconds(100), forever, growth{bytes: 9 * 365 * 86400, rate: 9, isGuess: true}},
		"half the age":                 {unmeasured, seconds(100), seconds(50), growth{bytes: -450}},
		"an age after none at all":     {unmeasured, seconds(0), seconds(50), growth{}},
		"a size that it had reached":   {unmeasured, bytes(1000), bytes(5000), growth{bytes: 4100, isGuess: true}},
		"a size that it had not":       {unmeasured, bytes(1001), bytes(5000), growth{}},
		"no size any more":             {unmeasured, bytes(1000), forever, growth{}},
		"a lower size":                 {unmeasured, bytes(1000), bytes(300), growth{bytes: -600}},
	} {
		p := &state.Partition{Size: state.KnownSize(900), WriteRate: test.rate}
		if got := growthOf(p, test.was, test.now); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestABurstCountsOnlyIfItImpliesMoreThanTheLogHolds(t *testing.T) {
	fromSize := growth{bytes: 900, rate: 9, isGuess: true}
	for rate, want := range map[int64]growth{1: fromSize, 9: fromSize, 10: {bytes: 1000, rate: 10, isUncertain: true}} {
		p := &state.Partition{Size: state.KnownSize(900), WriteRate: state.KnownRate(rate), TrafficPeriod: time.Second}
		p.Offsets = &state.Positions{Offsets: state.Offsets{Earliest: 5, Latest: 9}}
		if got := growthOf(p, retention{100, unlimited}, retention{200, unlimited}); got != want {
			t.Errorf("%d B/s: got %+v, want %+v", rate, got, want)
		}
	}
}

func TestNothingIsForecastWithoutASize(t *testing.T) {
	for _, p := range []state.Partition{{WriteRate: state.KnownRate(10)}, {Size: state.KnownSize(0)}} {
		if got := growthOf(&p, retention{100, 0}, retention{200, 1000}); got != (growth{}) {
			t.Errorf("%+v: got %+v", p, got)
		}
	}
}

func TestANewPartitionAddsBytesOnlyBesideFullOnes(t *testing.T) {
	for name, test := range map[string]struct {
		rate state.Rate
		// was and now are the values of retention.bytes before and after the plan.
		was, now float64
		want     growth
	}{
		"measured":  {state.KnownRate(1), 1000, 2000, growth{bytes: 2000, rate: 1}},
		"guessed":   {unmeasured, 1000, 2000, growth{bytes: 2000, isGuess: true}},
		"idle":      {state.KnownRate(0), 1000, 2000, growth{}},
		"not full":  {unmeasured, 1001, 1000, growth{}},
		"unlimited": {unmeasured, 1000, unlimited, growth{}},
	} {
		sibling := &state.Partition{Size: state.KnownSize(900), WriteRate: test.rate}
		if got := growthOfNew(sibling, retention{100, test.was}, retention{100, test.now}); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestTimesAreRoundedToTheirLargestUnit(t *testing.T) {
	const hour, day = 3600, 86400
	for seconds, want := range map[int]string{
		2*hour - 1: "119 minutes", 2 * hour: "2 hours", 5*hour/2 - 1: "2 hours", 5 * hour / 2: "3 hours",
		2*day - 1: "48 hours", 2 * day: "2 days", 5*day/2 - 1: "2 days", 5 * day / 2: "3 days",
	} {
		if got := timeWords(seconds); got != want {
			t.Errorf("%d seconds: got %s, want %s", seconds, got, want)
		}
	}
}

func TestANewTopicIsGuessedToReachOnlyASizeThatIsMeantForIt(t *testing.T) {
	full := growth{bytes: 1000, isGuess: true}
	for name, test := range map[string]struct {
		own    string
		limits retention
		want   growth
	}{
		"its own size":              {state.RetentionBytes, retention{100, 1000}, full},
		"its own local size":        {state.LocalRetentionBytes, retention{100, 1000}, full},
		"only a default size":       {state.CleanupPolicy, retention{unlimited, 1000}, full},
		"a default size and an age": {state.RetentionMs, retention{100, 1000}, growth{}},
		"no size":                   {state.RetentionBytes, retention{100, unlimited}, growth{}},
	} {
		topic := &state.Topic{Config: map[string]state.ConfigValue{test.own: {Source: state.SourceTopic}}}
		if got := growthOfNewTopic(topic, test.limits); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
