package merge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

var (
	appQuota       = state.Entity{Block: state.Quotas.Block, Name: "User:app"}
	brokerDefaults = state.Entity{Block: state.BrokerDefaults.Block}
)

const (
	absentApp = "absent_principal \"User:app\" {}\n"
	denyApp   = "principal \"User:app\" {\n deny {\n resources = [\"topic:t1\"]\n operations = [\"Write\"]\n }\n}\n"
)

// withQuota returns HCL that limits the producers of User:app to a number of MB/s.
func withQuota(rate int) string {
	return fmt.Sprintf("quota \"User:app\" { producer_byte_rate = \"%dMB/s\" }\n", rate)
}

// withDefaults returns a broker_defaults block with the entries of a config map, and further attributes.
func withDefaults(entries string, attributes ...string) string {
	return "broker_defaults {\n config = { " + entries + " }\n" + strings.Join(attributes, "\n") + "\n}\n"
}

// clusterWithValues returns a snapshot in which one entity has the given values, and no other has any.
func clusterWithValues(e state.Entity, values map[string]string) *state.Snapshot {
	live := cluster("")
	live.Values = map[string]*state.ValueSet{appQuota.Block: {}, brokerDefaults.Block: {}}
	live.Values[e.Block].Entities = map[string]map[string]string{e.Name: values}
	return live
}

func clusterWithQuota(rate int) *state.Snapshot {
	return clusterWithValues(appQuota, map[string]string{"producer_byte_rate": fmt.Sprint(rate * 1_000_000)})
}

func TestTheVerdictOfAPlainValue(t *testing.T) {
	const written, name = "quota.User:app value producer_byte_rate", `quota "User:app": producer_byte_rate: `
	const conflict = "Conflict: " + name + "it is 3.0 MB/s, not 1.0 MB/s as expected."
	const empty, threads, retention = `quota "User:app" {}`, `"num.io.threads" = 8`, `"log.retention.ms" = 1000`
	quotas := func(set state.ValueSet) *state.Snapshot {
		return &state.Snapshot{Values: map[string]*state.ValueSet{appQuota.Block: &set}}
	}
	defaults := clusterWithValues(brokerDefaults, map[string]string{"num.io.threads": "8", "log.retention.ms": "1000"})
	for name, test := range map[string]struct {
		base, head string
		live       *state.Snapshot
		want       string
	}{
		"it is new":                    {"", withQuota(2), quotas(state.ValueSet{}), written},
		"a new block keeps it":         {"", withQuota(2), clusterWithQuota(3), `Conflict: quota "User:app": producer_byte_rate: it is already set to 3.0 MB/s.`},
		"it is as expected":            {withQuota(1), withQuota(2), clusterWithQuota(1), written},
		"it is the target":             {withQuota(1), withQuota(2), clusterWithQuota(2), ""},
		"it was changed by hand":       {withQuota(1), withQuota(2), clusterWithQuota(3), conflict},
		"it was removed by hand":       {withQuota(1), withQuota(2), quotas(state.ValueSet{}), "Conflict: " + name + "it is unset, not 1.0 MB/s as expected."},
		"it is new, but set by hand":   {empty, withQuota(2), clusterWithQuota(3), "Conflict: " + name + "it is 3.0 MB/s, not unset as expected."},
		"it is removed from its block": {withQuota(1), empty, clusterWithQuota(1), written},
		"it is removed with its block": {withQuota(1), "", clusterWithQuota(1), written},
		"it is removed already":        {withQuota(1), "", quotas(state.ValueSet{}), ""},
		"its block is removed after a change by hand": {
			withQuota(1), "", clusterWithQuota(3), conflict + " It stays, and is no longer managed. To overwrite it, first declare its block again, empty.",
		},
		"it is spelled differently": {
			`quota "User:app" { request_percentage = 10 }`, `quota "User:app" { request_percentage = 20 }`,
			clusterWithValues(appQuota, map[string]string{"request_percentage": "20.0"}), "",
		},
		"quotas were not read":         {"", withQuota(2), cluster(""), "Pending: " + name + "the quotas cannot be read."},
		"a removal waits for them":     {withQuota(1), "", quotas(state.ValueSet{Unreadable: "denied"}), "Pending: " + name + "the quotas cannot be read."},
		"so it does without a read":    {withQuota(1), "", cluster(""), "Pending: " + name + "the quotas cannot be read."},
		"quotas are not offered":       {"", withQuota(2), quotas(state.ValueSet{NotOffered: true}), "Pending: " + name + "the cluster does not offer quotas."},
		"then a removal is done":       {withQuota(1), "", quotas(state.ValueSet{NotOffered: true}), ""},
		"a default of topics is reset": {withDefaults(retention), withDefaults(""), defaults, "broker_defaults value log.retention.ms"},
		"another default stays":        {withDefaults(threads), withDefaults(""), defaults, ""},
		"defaults outlive their block": {withDefaults(retention), "", defaults, ""},
		"consent writes nothing":       {withDefaults(retention), withDefaults(retention, "allow_data_loss = true"), defaults, ""},
	} {
		expectEqual(t, name, outcome(decide(t, test.base, test.head, test.live, acceptAll)), test.want)
	}
}

func TestARemovedQuotaIsPlannedAsAnEmptyBlock(t *testing.T) {
	for head, want := range map[string]int{"": 0, withQuota(2): 1} {
		decide(t, withQuota(1), head, clusterWithQuota(1), func(d *config.Desired, scope plans.Scope) *plans.Plan {
			expectEqual(t, head, lists.Map(d.Values, func(b config.ValueBlock) int { return len(b.Values) }), []int{want})
			return acceptAll(d, scope)
		})
	}
}

func TestTheValuesOfABlockChangeTogetherOrNotAtAll(t *testing.T) {
	const head = "quota \"User:app\" {\n producer_byte_rate = \"1MB/s\"\n consumer_byte_rate = \"1MB/s\"\n}\n"
	d := decide(t, "", head+`quota "User:other" { request_percentage = 5 }`, clusterWithQuota(2), plannerRefusing("", "consumer"))
	expectEqual(t, "the keys", formatKeys(d.Plan.Scope.Keys), "quota.User:other value request_percentage")
}

func TestADefaultThatDeletesRecordsWaitsForConsent(t *testing.T) {
	for consent, want := range map[bool]string{
		true:  "broker_defaults value log.retention.ms",
		false: `Pending: broker_defaults: log.retention.ms: it deletes records, and its block does not have allow_data_loss = { "log.retention.ms" = null }.`,
	} {
		d := decide(t, "", withDefaults(`"log.retention.ms" = "1d"`), clusterWithValues(brokerDefaults, nil), func(_ *config.Desired, scope plans.Scope) *plans.Plan {
			change := plans.ValueChange{Entity: brokerDefaults, AllowDataLoss: consent, Values: []plans.ValueEdit{{StepConfig: plans.StepConfig{Name: "log.retention.ms"}, Losses: []plans.InheritedLoss{{}}}}}
			return &plans.Plan{Scope: scope, Values: slices.Repeat([]plans.ValueChange{change}, len(scope.Keys))}
		})
		expectEqual(t, "the outcome", outcome(d), want)
	}
}

func TestAValueThatThisVersionDoesNotKnowIsNotWritten(t *testing.T) {
	unknown := journal.OpenChange{Key: plans.ValueKey(appQuota, "future_rate"), Expected: []plans.OwnValue{`"1"`}}
	live := clusterWithValues(appQuota, map[string]string{"future_rate": "1"})
	expectEqual(t, "open", decide(t, "", "", live, acceptAll, unknown).Cursor.Open, nil)
}

func TestAnAbsentPrincipalWaitsOnlyForTheACLsToBeRead(t *testing.T) {
	const waits = `Pending: principal "User:app": the ACLs cannot be read.`
	for access, want := range map[*state.Access]string{{Authorizer: true}: "principal.User:app absent", nil: waits, {Unreadable: "denied"}: waits} {
		live := &state.Snapshot{Access: access}
		expectEqual(t, "added", outcome(decide(t, "", absentApp, live, acceptAll)), want)
		expectEqual(t, "removed", outcome(decide(t, absentApp, "", live, acceptAll)), "")
	}
}

func TestAnAbsentPrincipalLosesItsGrantsButNoDenial(t *testing.T) {
	const reads, wrong = `principal "User:app" { reads = ["t1"] }` + "\n", `principal "User:app" { reads = 1 }` + "\n"
	const revoked = "app absent, app Read t1"
	for name, test := range map[string]struct {
		commits []string
		want    string
	}{
		"without the block, a DENY goes":  {[]string{denyApp, ""}, "app DENY Write t1"},
		"with it, the DENY stays":         {[]string{denyApp + reads, absentApp}, revoked},
		"its team's folder breaks":        {[]string{"---\n" + reads, absentApp + "---\n{"}, revoked},
		"its block in that folder breaks": {[]string{"---\n" + reads, absentApp + "---\n" + wrong}, revoked},
		"its top block has errors":        {[]string{reads, absentApp + wrong}, revoked},
		"a DENY is added beside an error": {[]string{absentApp + "---\n", absentApp + denyApp + "---\n{"}, "app DENY Write t1"},
	} {
		written, waiting := decideOver(t, acceptAll, test.commits...)
		expectEqual(t, name+": written", written, test.want)
		expectEqual(t, name+": waiting", waiting, "")
	}
}

func TestAReviewShowsWhatADefaultDeletes(t *testing.T) {
	const consent = "allow_data_loss = true"
	const day = `records older than 1 day in topic "a"`
	days := func(n int) string { return fmt.Sprintf(`"log.retention.ms" = "%dd"`, n) }
	for name, test := range map[string]struct {
		base, head string
		// liveDays is the default retention in the snapshot.
		liveDays int
		// want has each listed key with its loss.
		want           string
		planned, fails bool
	}{
		"a shorter retention":      {withDefaults(days(7)), withDefaults(days(1)), 7, "log.retention.ms: " + day, true, true},
		"with consent":             {withDefaults(days(7)), withDefaults(days(1), consent), 7, "log.retention.ms: " + day + "; allow_data_loss: ", true, false},
		"a longer one":             {withDefaults(days(1)), withDefaults(days(7)), 1, "log.retention.ms: ", true, false},
		"the snapshot is too old":  {withDefaults(days(7)), withDefaults(days(1)), 1, "log.retention.ms: " + day, false, true},
		"it was raised by hand":    {withDefaults(days(1)), withDefaults(days(2)), 7, "log.retention.ms: ", false, false},
		"a new block":              {"", withDefaults(days(1)), 7, "log.retention.ms: ", false, true},
		"a new, longer one":        {"", withDefaults(days(7)), 1, "log.retention.ms: ", true, false},
		"a removed block":          {withDefaults(days(7)), "", 7, "log.retention.ms: ", false, false},
		"a reset":                  {withDefaults(days(7)), withDefaults(""), 7, `log.retention.ms: an unknown number of records in topic "a"`, true, true},
		"consent to a pending one": {withDefaults(days(1)), withDefaults(days(1), consent), 7, "allow_data_loss: " + day, false, false},
		"consent to none":          {withDefaults(days(7)), withDefaults(days(7), consent), 7, "allow_data_loss: ", false, false},
		"consent beside a harmless pending one": {
			withDefaults(days(1) + `, "num.io.threads" = 8`), withDefaults(days(1)+`, "num.io.threads" = 8`, consent), 7, "allow_data_loss: " + day, false, false,
		},
		"consent is withdrawn": {withDefaults(days(1), consent), withDefaults(days(1)), 7, "allow_data_loss: ", false, false},
		"a harmless key beside a pending loss": {
			withDefaults(days(1)), withDefaults(days(1) + `, "num.io.threads" = 8`), 7, "num.io.threads: ", true, false,
		},
		"a harmless key beside a new loss": {
			withDefaults(days(7)), withDefaults(days(1) + `, "num.io.threads" = 8`), 7, "log.retention.ms: " + day + "; num.io.threads: ", true, true,
		},
		"a harmless key that conflicts": {
			withDefaults(days(7) + `, "num.io.threads" = 4`), withDefaults(days(7) + `, "num.io.threads" = 8`), 7, "num.io.threads: ", true, false,
		},
	} {
		retention := fmt.Sprint(test.liveDays * 86_400_000)
		live := clusterWithValues(brokerDefaults, map[string]string{"log.retention.ms": retention})
		live.Topics[0].Config[state.RetentionMs] = state.ConfigValue{Value: retention, Source: state.SourceCluster}
		live.Topics[0].Config[state.CleanupPolicy] = state.ConfigValue{Value: "delete", Source: state.SourceDefault}
		p := review(t, test.base, test.head, live)
		listed := lists.Map(p.Review.Keys, func(k plans.KeyChange) string { return k.Item + ": " + k.Loss })
		expectEqual(t, name, strings.Join(listed, "; "), test.want)
		expectEqual(t, name+": planned", len(p.Scope.Keys) > 0, test.planned)
		isLoss := func(d diag.Diagnostic) bool { return d.Code == "data_loss" && d.Address == "broker_defaults" }
		expectEqual(t, name+": fails", slices.ContainsFunc(p.Diagnostics, isLoss), test.fails)
	}
}

func TestAReviewShowsWhatEachAllowedDefaultDeletesInLaterTopics(t *testing.T) {
	const week, day = `"log.retention.ms" = "7d"`, `"log.retention.ms" = "1d"`
	const large, small = `, "log.retention.bytes" = "2GB"`, `, "log.retention.bytes" = "1GB"`
	const loss = "records older than 1 day in any topic that is newer than the snapshot"
	for name, test := range map[string]struct {
		base, head string
		isShown    bool
	}{
		"another default deletes records now": {
			withDefaults(week + large), withDefaults(day+small, "allow_data_loss = true"), true,
		},
		"the consent names the pending value": {
			withDefaults(day), withDefaults(day, "allow_data_loss = {"+day+"}"), true,
		},
		"the consent names another value": {
			withDefaults(day), withDefaults(day, "allow_data_loss = {"+week+"}"), false,
		},
	} {
		live := clusterWithValues(brokerDefaults, map[string]string{
			"log.retention.ms": "604800000", "log.retention.bytes": "2000000000",
		})
		configs := live.Topics[0].Config // The topic inherits only the limit of its size.
		configs[state.RetentionMs] = state.ConfigValue{Value: "604800000", Source: state.SourceTopic}
		configs["retention.bytes"] = state.ConfigValue{Value: "2000000000", Source: state.SourceCluster}
		configs[state.CleanupPolicy] = state.ConfigValue{Value: "delete", Source: state.SourceDefault}
		keys := review(t, test.base, test.head, live).Review.Keys
		losses := lists.Map(keys, func(k plans.KeyChange) string { return k.Loss })
		if slices.Contains(losses, loss) != test.isShown {
			t.Errorf("%s: got the losses %q, want %q among them: %t", name, losses, loss, test.isShown)
		}
	}
}

func TestAReviewShowsThatAQuotaGoesWithItsBlock(t *testing.T) {
	p := review(t, withQuota(1), "", cluster(""))
	key := plans.ValueKey(appQuota, "producer_byte_rate")
	expectEqual(t, "listed", p.Review.Keys, []plans.KeyChange{{Key: key, Before: "1.0 MB/s", After: "unset"}})
	expectEqual(t, "planned", p.Scope.Keys, []plans.Key{key})
}

func TestAReviewPlansADefaultRetentionThatCannotBeRead(t *testing.T) {
	p := review(t, withDefaults(`"log.retention.ms" = "1d"`), withDefaults(`"log.retention.ms" = "7d"`), cluster(""))
	expectEqual(t, "planned", formatKeys(p.Scope.Keys), "broker_defaults value log.retention.ms")
}

func TestAReviewShowsWithdrawnConsent(t *testing.T) {
	pr := pullRequest(t, withDefaults("", "allow_data_loss = true"), withDefaults(""), cluster(""))
	expectEqual(t, "listed", lists.Map(pr.Review(acceptAll).Review.Keys, func(k plans.KeyChange) string { return k.Item }), []string{allowDataLoss})
}

func TestThePlannerFindsARemovedQuotaAmongOthers(t *testing.T) {
	const other = `quota "User:other" { request_percentage = 5 }`
	decide(t, withQuota(1)+other, other, clusterWithQuota(1), func(d *config.Desired, scope plans.Scope) *plans.Plan {
		expectEqual(t, "the block", d.ValueBlock(appQuota), &config.ValueBlock{Entity: appQuota})
		return acceptAll(d, scope)
	})
}

func TestANewDefaultIsComparedWithTheLiveOneForATopicWithUnknownConfigs(t *testing.T) {
	for retention, loses := range map[string]bool{"1d": true, "7d": false} {
		live := clusterWithValues(brokerDefaults, map[string]string{"log.retention.ms": "604800000"})
		live.Topics[0].Config = nil
		p := review(t, "", withDefaults(`"log.retention.ms" = "`+retention+`"`), live)
		expectEqual(t, retention, p.Errored, loses)
	}
}

func TestAnAbsentPrincipalCanKeepQuotasThatAreUnreadable(t *testing.T) {
	for name, test := range map[string]struct {
		quotas        state.ValueSet
		hosted, keeps bool
	}{
		"there are none":        {},
		"the read fails":        {quotas: state.ValueSet{Unreadable: "timeout"}, keeps: true},
		"a right is missing":    {quotas: state.ValueSet{Unreadable: "no", Denied: true}, keeps: true},
		"a service denies them": {quotas: state.ValueSet{Unreadable: "no", Denied: true}, hosted: true},
		"they are not offered":  {quotas: state.ValueSet{Unreadable: "no", NotOffered: true}},
	} {
		v := versionOf(t, `absent_principal "User:app" {}`, config.Part{})
		v.Desired.Cluster.Hosted = test.hosted
		live := &state.Snapshot{Access: &state.Access{}, Values: map[string]*state.ValueSet{"quota": &test.quotas}}
		expectEqual(t, name, keepsAccess(plans.AbsentKey("User:app"), declare(Versions{v}), nil, live), test.keeps)
	}
}
