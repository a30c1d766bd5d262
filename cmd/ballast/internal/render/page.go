package render

import (
	"bufio"
	"cmp"

	"ballast/cmd/ballast/internal/render/layout"

	_ "embed"
	"encoding/json"
	"errors"
	"html/template"
	"io"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/plans"
	"ballast/report/status"
	"ballast/state"
)

//go:embed html/page.html
var pageHTML string

//go:embed html/page.css
var pageStyle template.CSS

//go:embed html/page.js
var pageScript template.JS

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{
	"tone":  severityClass,
	"word":  noticeWord,
	"split": strings.Split,
}).Parse(pageHTML))

// page is a web page that needs no network and no other file. The template
// writes what matters most. The script draws the cluster and the topics, as many
// as fit on a screen.
type page struct {
	Cluster string
	Taken   string // when the cluster was read
	Verdict string
	Tone    string // the CSS class of the verdict
	Summary string
	Heading string        // stands above the picture
	Tiles   []layout.Fact // at the top
	Facts   []layout.Fact // at the end
	Footer  string

	BrokersNote string // stands below the table of brokers
	Notices     []diag.Diagnostic
	Access      layout.Table // changed ACLs
	Brokers     layout.Table // without rows, the page has no picture
	Tables      []layout.TitledTable
	Progress    *status.Progress

	Style        template.CSS
	Script, Data template.JS
}

// write writes the page with what its script draws. JSON escapes <, > and &, so no name
// can end a script.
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

// pageData is what the script draws.
type pageData struct {
	Sides   [2]string    `json:"sides"` // titles of the two states of the brokers
	Brokers []pageBroker `json:"brokers"`
	Flows   []*flow      `json:"flows"`
	Topics  []pageTopic  `json:"topics"`
	Words   []string     `json:"words"` // descriptions of partitions, each stored once

	words   map[string]int // index of Words
	brokers map[state.BrokerID]*pageBroker
	flows   map[flow]*flow // the keys have no amounts
}

// newPageData begins with the brokers, by site and rack.
func newPageData(before, after string, brokers []pageBroker) *pageData {
	slices.SortFunc(brokers, func(a, b pageBroker) int {
		return cmp.Or(strings.Compare(a.Site, b.Site), strings.Compare(a.Rack, b.Rack), cmp.Compare(a.ID, b.ID))
	})
	d := &pageData{
		Sides:   [2]string{before, after},
		Brokers: state.NotNil(brokers),
		Flows:   []*flow{},
		Topics:  []pageTopic{},
		Words:   []string{},
		words:   map[string]int{},
		brokers: map[state.BrokerID]*pageBroker{},
		flows:   map[flow]*flow{},
	}
	for i := range brokers {
		d.brokers[brokers[i].ID] = &brokers[i]
	}
	return d
}

// intern returns the index of a description in Words, and adds it if it is new.
func (d *pageData) intern(words string) int {
	if _, ok := d.words[words]; !ok {
		d.words[words] = len(d.Words)
		d.Words = append(d.Words, words)
	}
	return d.words[words]
}

// figures are bytes, replicas and leaders.
type figures [3]int64

// The indexes of figures, as in the measures of page.js.
const (
	bytesAt = iota
	replicasAt
	leadersAt
)

func loadOf(l plans.Load) figures { return figures{l.Bytes, int64(l.Replicas), int64(l.Leaders)} }

type pageBroker struct {
	ID      state.BrokerID `json:"id"`
	Rack    string         `json:"rack"`
	Site    string         `json:"site,omitempty"`
	State   string         `json:"state,omitempty"` // "" if it is simply alive
	Before  figures        `json:"before"`
	Peak    figures        `json:"peak"`
	After   figures        `json:"after"`
	Created figures        `json:"created"` // the part of After that new partitions cause

	Usage map[string][]reading `json:"usage"` // by the head of a measure: now, and for a plan also afterwards
}

// reading is the value of a measure, nil if unknown, and how to write it.
type reading struct {
	Value *float64 `json:"value"`
	Text  string   `json:"text"`
}

func usageOf(states ...state.Usage) map[string][]reading {
	usage := map[string][]reading{}
	for _, m := range measures {
		for _, u := range states {
			usage[m.head] = append(usage[m.head], reading{Value: m.value(u), Text: m.text(u)})
		}
	}
	return usage
}

// flow is what goes from one broker to another. A copy also stays on the first.
type flow struct {
	From state.BrokerID `json:"from"`
	To   state.BrokerID `json:"to"`
	Copy bool           `json:"copy"`
	N    figures        `json:"n"`
}

type pageTopic struct {
	Name       string          `json:"name"`
	Action     plans.Action    `json:"action"`
	Words      string          `json:"words"`
	Loss       bool            `json:"loss,omitempty"`
	Notices    []topicNotice   `json:"notices,omitempty"`
	Values     [][2]string     `json:"values,omitempty"`     // name, before and after
	Partitions []pagePartition `json:"partitions,omitempty"` // those that change
}

type topicNotice struct {
	Loss bool   `json:"loss"`
	Text string `json:"text"`
}

// pagePartition is a partition's number, its replicas before and after, and the
// index of its words.
type pagePartition struct {
	id            int32
	before, after []state.BrokerID
	words         int
}

// MarshalJSON writes an array: there can be 200,000 of them.
func (p pagePartition) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{p.id, state.NotNil(p.before), state.NotNil(p.after), p.words})
}

// addAssignment adds what a partition moves. A new replica takes the place of one that goes, or is
// a copy of the leader's. Preferred leaders go from one broker to another.
func (d *pageData) addAssignment(a plans.Assignment) {
	if len(a.Before) == 0 {
		for i, b := range a.After {
			if at := d.brokers[b]; at != nil {
				at.Created[replicasAt]++
				if i == 0 {
					at.Created[leadersAt]++
				}
			}
		}
		return
	}
	leader := a.LeaderBefore
	if leader == state.NoLeader {
		leader = a.Before[0]
	}
	added := state.Without(a.After, a.Before)
	removed := state.Without(a.Before, a.After)
	replaces := d.replacements(added, removed)
	for _, to := range added {
		n := figures{replicasAt: 1}
		if a.Bytes != nil {
			n[bytesAt] = *a.Bytes / int64(len(added))
		}
		if from, ok := replaces[to]; ok {
			d.addFlow(flow{From: from, To: to}, n)
		} else {
			d.addFlow(flow{From: leader, To: to, Copy: true}, n)
		}
	}
	if a.Before[0] != a.After[0] {
		d.addFlow(flow{From: a.Before[0], To: a.After[0]}, figures{leadersAt: 1})
	}
}

// replacements returns the removed replica that each added one replaces. It pairs brokers of the same
// rack first, and then of the same site. So the picture shows no change of either that does not happen.
func (d *pageData) replacements(added, removed []state.BrokerID) map[state.BrokerID]state.BrokerID {
	rack := func(id state.BrokerID) string { return valueOr(d.brokers[id], pageBroker{}).Rack }
	site := func(id state.BrokerID) string { return valueOr(d.brokers[id], pageBroker{}).Site }
	anywhere := func(state.BrokerID) string { return "" }
	pairs := map[state.BrokerID]state.BrokerID{}
	unpaired := slices.Clone(removed)
	for _, place := range []func(state.BrokerID) string{rack, site, anywhere} {
		for _, to := range added {
			i := slices.IndexFunc(unpaired, func(from state.BrokerID) bool { return place(from) == place(to) })
			if _, paired := pairs[to]; !paired && i >= 0 {
				pairs[to] = unpaired[i]
				unpaired = slices.Delete(unpaired, i, i+1)
			}
		}
	}
	return pairs
}

func (d *pageData) addFlow(ends flow, n figures) {
	if d.brokers[ends.From] == nil || d.brokers[ends.To] == nil {
		return
	}
	f := d.flows[ends]
	if f == nil {
		f = &flow{From: ends.From, To: ends.To, Copy: ends.Copy}
		d.flows[ends] = f
		d.Flows = append(d.Flows, f)
	}
	for i := range n {
		f.N[i] += n[i]
	}
}
