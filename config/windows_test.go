package config

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func windowBlock(from, to, zone, days string) string {
	return fmt.Sprintf("window {\nfrom = %q\nto = %q\ntime_zone = %q\ndays = %s\n}\n", from, to, zone, days)
}

func TestWindowsFollowTheLocalClock(t *testing.T) {
	const berlin, newYork = "Europe/Berlin", "America/New_York"
	nights := windowBlock("22:00", "06:00", berlin, "null")
	weekends := windowBlock("00:00", "24:00", berlin, `["Sat", "Sun"]`)
	// All times are in UTC and in 2026. Berlin changes its clock on 29 March and on 25 October, and New York on 8 March.
	for name, test := range map[string]struct{ windows, at, open, next string }{
		"by day":            {nights, "01-05 12:00", "", "01-05 21:00 for 8h0m0s"},
		"at the opening":    {nights, "01-05 21:00", "01-05 21:00 for 8h0m0s", "01-06 21:00 for 8h0m0s"},
		"after midnight":    {nights, "01-06 04:59", "01-05 21:00 for 8h0m0s", "01-06 21:00 for 8h0m0s"},
		"at the close":      {nights, "01-06 05:00", "", "01-06 21:00 for 8h0m0s"},
		"the short night":   {nights, "03-28 12:00", "", "03-28 21:00 for 7h0m0s"},
		"the long night":    {nights, "10-24 12:00", "", "10-24 20:00 for 9h0m0s"},
		"joined":            {nights + weekends, "01-11 12:00", "01-09 21:00 for 56h0m0s", "01-12 21:00 for 8h0m0s"},
		"the opening day":   {windowBlock("22:00", "06:00", "UTC", `["Mon"]`), "01-06 07:00", "", "01-12 22:00 for 8h0m0s"},
		"skipped":           {windowBlock("02:15", "02:45", berlin, "null"), "03-28 12:00", "", "03-29 01:00 for 30m0s"},
		"skipped, westward": {windowBlock("02:30", "04:00", newYork, "null"), "03-07 12:00", "", "03-08 07:00 for 1h0m0s"},
		"repeated":          {windowBlock("02:15", "02:45", berlin, "null"), "10-25 00:20", "10-25 00:15 for 30m0s", "10-26 01:15 for 30m0s"},
		"without a gap":     {nights + windowBlock("06:00", "22:00", berlin, "null"), "03-28 12:00", "", ""},
		"none":              {"", "01-05 12:00", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			at, err := time.Parse("2006-01-02 15:04", "2026-"+test.at)
			require.NoError(t, err)
			describe := func(p Period) string {
				if p.IsZero() {
					return ""
				}
				return fmt.Sprint(p.Opens.UTC().Format("01-02 15:04"), " for ", p.Closes.Sub(p.Opens))
			}
			open, next := loadValid(t, "apply {\n"+test.windows+"}").Apply.Windows.Around(at)
			assert.Equal(t, test.open, describe(open))
			assert.Equal(t, test.next, describe(next))
		})
	}
}

func TestAnInvalidWindowGetsOneErrorWithItsLine(t *testing.T) {
	for name, test := range map[string]struct {
		window string
		line   int
	}{
		"no time":             {windowBlock("10pm", "06:00", "UTC", "null"), 3},
		"opens at 24:00":      {windowBlock("24:00", "06:00", "UTC", "null"), 3},
		"after 24:00":         {windowBlock("22:00", "24:01", "UTC", "null"), 4},
		"no length":           {windowBlock("22:00", "22:00", "UTC", "null"), 4},
		"an unknown zone":     {windowBlock("22:00", "06:00", "Europe/Bonn", "null"), 5},
		"an empty zone":       {windowBlock("22:00", "06:00", "", "null"), 5},
		"the machine's zone":  {windowBlock("22:00", "06:00", "Local", "null"), 5},
		"the machine's file":  {windowBlock("22:00", "06:00", "localtime", "null"), 5},
		"an unknown day":      {windowBlock("22:00", "06:00", "UTC", `["Monday"]`), 6},
		"no day":              {windowBlock("22:00", "06:00", "UTC", `[]`), 6},
		"null":                {"window {\nfrom = null\nto = \"06:00\"\ntime_zone = \"UTC\"\n}\n", 3},
		"a missing attribute": {"window {\nfrom = \"22:00\"\nto = \"06:00\"\n}\n", 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, "apply {\n"+test.window+"}")
			require.Len(t, l.Diagnostics, 1)
			assert.Equal(t, test.line, l.Diagnostics[0].Line)
		})
	}
}

func TestWindowsAreSavedOnlyIfDeclared(t *testing.T) {
	without, err := json.Marshal(DefaultApply())
	require.NoError(t, err)
	assert.NotContains(t, string(without), "window", "the digests of other configurations would change")

	const saved = `[{"days":["Sat"],"from":"00:30","to":"24:00","time_zone":"Asia/Tokyo"}]`
	var windows Windows
	require.NoError(t, json.Unmarshal([]byte(saved), &windows))
	again, err := json.Marshal(windows)
	require.NoError(t, err)
	assert.JSONEq(t, saved, string(again))
}
