package render

import (
	"bufio"
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"html/template"
	"io"
	"regexp"
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

//go:embed html/page.html
var pageHTML string

//go:embed html/page.css
var pageStyle template.CSS

//go:embed html/page.js
var pageScript template.JS

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{
	"tone":      severityClass,
	"word":      noticeLabel,
	"codes":     codeSuffix,
	"split":     strings.Split,
	"keepUnits": keepUnits,
}).Parse(pageHTML))

var figureAndUnit = regexp.MustCompile(`(\d) ([kMGTPE]?B\b|%|(?:second|minute|hour|day|replica|leader)s?\b)`)

// keepUnits joins each figure and its unit with a no-break space, so that "3.6 GB" stays on one line.
func keepUnits(text string) string { return figureAndUnit.ReplaceAllString(text, "$1\u00a0$2") }

// page is the input of the template html/page.html. The result is one web page
// that needs no network and no other file. The template writes the text and the tables. The script
// html/page.js draws the brokers and the topics from pageData.
type page struct {
	Cluster string
	// Taken is the time at which the cluster was read.
	Taken   string
	Verdict string
	// Tone is the CSS class of the verdict.
	Tone    string
	Summary string
	// Facts are the figures at the end of the page.
	Facts  []layout.Fact
	Footer string

	// BrokersNote is shown below the table of brokers.
	BrokersNote string
	Notices     []diag.Diagnostic
	// Access has the changed ACLs.
	Access layout.Table
	// Brokers is the table of brokers. If it has no rows, the page also omits the drawing of the brokers.
	Brokers layout.Table
	Tables  []layout.TitledTable

	Style        template.CSS
	Script, Data template.JS
}

// write writes the page, and embeds d as JSON for the script. The JSON encoder escapes <, > and &, so no topic
// name can end the script element.
func (p page) write(w io.Writer, d *pageData) error {
	data, err := json.Marshal(d)
	if err != nil {
		return err
	}
	p.Style = pageStyle
	p.Script = pageScript
	p.Data = template.JS(data)
	b := bufio.NewWriter(layout.Visible(w))
	return errors.Join(pageTemplate.Execute(b, p), b.Flush())
}

// pageData is the data from which html/page.js draws the picture.
type pageData struct {
	Brokers []pageBroker `json:"brokers"`
	Flows   []*flow      `json:"flows"`
	Topics  []pageTopic  `json:"topics"`
	// Words has the descriptions of partitions. Many partitions share one, so they refer to it by index.
	Words []string `json:"words"`

	// wordsIndex maps a description to its index in Words.
	wordsIndex map[string]int
	// brokers points to the entries of Brokers, so a change through this map shows in the JSON.
	brokers map[state.BrokerID]*pageBroker
	// flowIndex finds an entry of Flows. A key is a flow with only From, To and Copy set.
	flowIndex map[flow]*flow
}

// newPageData returns page data that has only the brokers, sorted by site and rack.
func newPageData(brokers []pageBroker) *pageData {
	slices.SortFunc(brokers, func(a, b pageBroker) int {
		return cmp.Or(strings.Compare(a.Site, b.Site), strings.Compare(a.Rack, b.Rack), cmp.Compare(a.ID, b.ID))
	})
	d := &pageData{
		Brokers:    state.NotNil(brokers),
		Flows:      []*flow{},
		Topics:     []pageTopic{},
		Words:      []string{},
		wordsIndex: map[string]int{},
		brokers:    map[state.BrokerID]*pageBroker{},
		flowIndex:  map[flow]*flow{},
	}
	for i := range brokers {
		d.brokers[brokers[i].ID] = &brokers[i]
	}
	return d
}

// intern returns the index of a description in Words, and adds it if it is new.
func (d *pageData) intern(words string) int {
	if _, ok := d.wordsIndex[words]; !ok {
		d.wordsIndex[words] = len(d.Words)
		d.Words = append(d.Words, words)
	}
	return d.wordsIndex[words]
}

// figures is an amount of load: bytes, replicas and leaders.
type figures [3]int64

// These are the indexes in figures. page.js expects this order.
const (
	bytesAt = iota
	replicasAt
	leadersAt
)

func loadOf(l plans.Load) figures { return figures{l.Bytes, int64(l.Replicas), int64(l.Leaders)} }

type pageBroker struct {
	ID     state.BrokerID `json:"id"`
	Rack   string         `json:"rack"`
	Site   string         `json:"site,omitempty"`
	Before figures        `json:"before"`
	Peak   figures        `json:"peak"`
	After  figures        `json:"after"`
	// Created is the part of After that comes from new partitions.
	Created figures `json:"created"`

	// Usage maps the title of a measure, such as "disk %", to two readings: before and after.
	Usage map[string][]reading `json:"usage"`
}

// reading is the value of a measure with its formatted text. Value is nil if it is unknown.
type reading struct {
	Value *float64 `json:"value"`
	Text  string   `json:"text"`
}

// usageOf returns the value of pageBroker.Usage, given a broker's usage before and after the plan.
func usageOf(before, after state.Usage) map[string][]reading {
	usage := map[string][]reading{}
	for _, m := range measures {
		usage[m.head] = []reading{
			{Value: m.value(before), Text: m.text(before)},
			{Value: m.value(after), Text: m.text(after)},
		}
	}
	return usage
}

// flow is the load that goes from one broker to another. If Copy is true, the first broker keeps its replicas.
type flow struct {
	From state.BrokerID `json:"from"`
	To   state.BrokerID `json:"to"`
	Copy bool           `json:"copy"`
	N    figures        `json:"n"`
}

type pageTopic struct {
	Name    string        `json:"name"`
	Action  plans.Action  `json:"action"`
	Words   string        `json:"words"`
	Loss    bool          `json:"loss,omitempty"`
	Notices []topicNotice `json:"notices,omitempty"`
	// Values has the name of each changed setting, and a text with its old and new value.
	Values [][2]string `json:"values,omitempty"`
	// Partitions has only the partitions that change.
	Partitions []pagePartition `json:"partitions,omitempty"`
}

type topicNotice struct {
	Loss bool   `json:"loss"`
	Text string `json:"text"`
}

// pagePartition is a partition's number, its replicas before and after, and the index of its description in
// pageData.Words.
type pagePartition struct {
	id            int32
	before, after []state.BrokerID
	words         int
}

// MarshalJSON writes an array instead of an object to save space, since a page can have 200,000 partitions.
func (p pagePartition) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{p.id, state.NotNil(p.before), state.NotNil(p.after), p.words})
}

// addAssignment adds the flows for the change of one partition. An added replica flows from the replica that
// it replaces, or else is a copy from the leader. A change of the preferred leader is a flow, too.
func (d *pageData) addAssignment(a plans.Assignment) {
	if len(a.Before) == 0 {
		d.addNewPartition(a.After)
		return
	}
	leader := a.LeaderBefore
	if leader == state.NoLeader {
		leader = a.Before[0] // A flow needs a broker to start from, so use the preferred leader.
	}
	added := state.Without(a.After, a.Before)
	removed := state.Without(a.Before, a.After)
	replaces := d.replacements(added, removed)
	for _, to := range added {
		var load figures
		load[replicasAt] = 1
		if a.Bytes != nil {
			load[bytesAt] = *a.Bytes / int64(len(added)) // a.Bytes is the total of all copies.
		}
		if from, ok := replaces[to]; ok {
			d.addFlow(flow{From: from, To: to}, load)
		} else {
			d.addFlow(flow{From: leader, To: to, Copy: true}, load)
		}
	}
	preferredBefore, preferredAfter := a.Before[0], a.After[0]
	if preferredBefore != preferredAfter {
		var load figures
		load[leadersAt] = 1
		d.addFlow(flow{From: preferredBefore, To: preferredAfter}, load)
	}
}

// addNewPartition counts a new partition in the Created load of its brokers. The first replica is the leader.
func (d *pageData) addNewPartition(replicas []state.BrokerID) {
	for i, b := range replicas {
		if broker := d.brokers[b]; broker != nil {
			broker.Created[replicasAt]++
			if i == 0 {
				broker.Created[leadersAt]++
			}
		}
	}
}

// replacements pairs added replicas with the removed ones that they replace. The result maps the added broker to the
// removed one. If more replicas are added than removed, some added brokers have no entry.
//
// It pairs brokers of the same rack first, then those of the same site, and then any. Otherwise the picture would show
// needless moves between racks or sites. For example, if brokers 1 and 4 share a rack, then [1 2] -> [3 4] pairs
// 4 with 1, and 3 with 2.
func (d *pageData) replacements(added, removed []state.BrokerID) map[state.BrokerID]state.BrokerID {
	broker := func(id state.BrokerID) pageBroker { return valueOr(d.brokers[id], pageBroker{}) }
	sameRack := func(a, b state.BrokerID) bool { return broker(a).Rack == broker(b).Rack }
	sameSite := func(a, b state.BrokerID) bool { return broker(a).Site == broker(b).Site }
	anyTwo := func(_, _ state.BrokerID) bool { return true }
	pairs := map[state.BrokerID]state.BrokerID{}
	unpaired := slices.Clone(removed)
	for _, canPair := range []func(a, b state.BrokerID) bool{sameRack, sameSite, anyTwo} {
		for _, to := range added {
			if _, paired := pairs[to]; paired {
				continue
			}
			if i := slices.IndexFunc(unpaired, func(from state.BrokerID) bool { return canPair(from, to) }); i >= 0 {
				pairs[to] = unpaired[i]
				unpaired = slices.Delete(unpaired, i, i+1)
			}
		}
	}
	return pairs
}

// addFlow adds load to a flow, which it creates if necessary. The key has only From, To and Copy set.
// If the page does not show one of the two brokers, the flow cannot be drawn, and addFlow does nothing.
func (d *pageData) addFlow(key flow, load figures) {
	if d.brokers[key.From] == nil || d.brokers[key.To] == nil {
		return
	}
	f := d.flowIndex[key]
	if f == nil {
		f = &flow{From: key.From, To: key.To, Copy: key.Copy}
		d.flowIndex[key] = f
		d.Flows = append(d.Flows, f)
	}
	for i := range load {
		f.N[i] += load[i]
	}
}
