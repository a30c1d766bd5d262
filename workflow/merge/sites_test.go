package merge

import (
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// sitesOf expands a short form such as "east:e1,e2 west:w1" into site blocks with those racks.
func sitesOf(short string) (hcl string) {
	for site := range strings.FieldsSeq(short) {
		name, racks, _ := strings.Cut(site, ":")
		hcl += `site "` + name + `" { racks = ["` + strings.ReplaceAll(racks, ",", `", "`) + "\"] }\n"
	}
	return hcl
}

func TestWhichChangesOfSitesAMergeFollows(t *testing.T) {
	const (
		two     = "east:e1,e2 west:w1"
		plain   = `topic "a" {}`
		ledEast = "topic \"a\" {\n leaders { sites = [\"east\"] }\n replicas { rack_spread = \"keep\" }\n}\n"
	)
	rules := func(text string) string { return "topic \"a\" {\n replicas { " + text + " }\n}\n" }
	live := cluster("")
	for i, rack := range []string{"e1", "e2", "w1"} {
		live.Brokers = append(live.Brokers, state.Broker{ID: state.BrokerID(i + 1), Rack: rack, Alive: true})
	}
	for name, test := range map[string]struct{ before, after, topic, planned, codes string }{
		"sites are introduced":            {"", two, plain, "topic.a replicas", ""},
		"sites are removed":               {two, "", plain, "topic.a replicas", ""},
		"a rack changes its site":         {two, "east:e1 west:e2,w1", plain, "topic.a replicas", ""},
		"racks are listed in a new order": {two, "west:w1 east:e2,e1", plain, "", ""},
		"a new rack":                      {"east:e1 west:w1", two, plain, "", "racks_added"},
		"a new site":                      {two, two + " north:n1", plain, "", "racks_added"},
		"an empty rack is removed":        {two + ",w2", two, plain, "", ""},
		"a rack with brokers is removed":  {two, "east:e1 west:w1", plain, "", "rack_without_site"},
		"one that is not in the snapshot": {"", two + ",w2", plain, "topic.a replicas", "racks_not_reviewed"},
		"distinct racks":                  {"", two, rules(`rack_spread = "distinct"`), "topic.a replicas", ""},
		"a topic that keeps its racks":    {"", two, rules(`rack_spread = "keep"`), "", ""},
		"a topic that ignores racks":      {"", two, rules(`rack_spread = "none"`), "", ""},
		"exact numbers per rack":          {"", two, rules(`per_rack = { e1 = 2 }`), "", ""},
		"a preferred site":                {two, "east:e1 west:e2,w1", ledEast, "topic.a leaders", ""},
		"sites that do not change":        {"east:e1 west:w1", "east:e1 west:w1", plain, "", ""},
		"a hosted cluster":                {two, "east:e1 west:w1", plain + "\ncluster \"c\" { place_replicas = false }", "", ""},
	} {
		base, head := sitesOf(test.before)+test.topic, sitesOf(test.after)+test.topic
		p := review(t, base, head, live)
		expectEqual(t, name+": the review", formatKeys(p.Scope.Keys), test.planned)
		expectEqual(t, name+": the merge", formatKeys(decide(t, base, head, live, acceptAll).Plan.Scope.Keys), test.planned)
		expectEqual(t, name, strings.Join(lists.Map(p.Diagnostics, func(d diag.Diagnostic) string { return d.Code }), " "), test.codes)
		expectEqual(t, name+": it fails", p.Errored, test.codes == "rack_without_site")
	}
}

func TestNewSitesCanCopyNothingInAClusterWithoutTopics(t *testing.T) {
	expectEqual(t, "warnings", len(review(t, "", sitesOf("east:e1 west:w1"), &state.Snapshot{}).Diagnostics), 0)
}

func TestAReviewShowsARackWithoutASiteOnce(t *testing.T) {
	const missing = `Rack "e2" does not belong to any site`
	live := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Rack: "e2", Alive: true}}}
	for planned, want := range map[string][]string{missing: {missing}, "Another error": {"Another error", missing}} {
		p := pullRequest(t, sitesOf("east:e1,e2 west:w1"), sitesOf("east:e1 west:w1"), live).Review(func(*config.Desired, plans.Scope) *plans.Plan {
			return &plans.Plan{Diagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Summary: planned}}}
		})
		expectEqual(t, planned, lists.Map(p.Diagnostics, func(d diag.Diagnostic) string { return d.Summary }), want)
	}
}
