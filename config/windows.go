package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // A container often has no zone files.

	"github.com/zclconf/go-cty/cty"

	"ballast/internal/phrase"
)

// Windows are the window blocks of the apply block: the hours in which copies can start.
type Windows []Window

// Window is one window block. It ends on the next day if To is before From.
type Window struct {
	// Days has the days on which the window opens, such as "Mon". It is nil for all days.
	Days []string `json:"days,omitempty"`
	// From and To are times of day, such as "22:00".
	From     string   `json:"from"`
	To       string   `json:"to"`
	TimeZone TimeZone `json:"time_zone"`
}

// TimeZone is a zone of the IANA database.
type TimeZone struct{ *time.Location }

// MarshalText returns the zone's name.
func (z TimeZone) MarshalText() ([]byte, error) { return []byte(z.String()), nil }

// UnmarshalText refuses the names whose meaning depends on the machine, such as "Local" and "localtime".
func (z *TimeZone) UnmarshalText(text []byte) (err error) {
	name := string(text)
	z.Location, err = time.LoadLocation(name)
	if err != nil || name == "Local" || name == strings.ToLower(name) {
		return fmt.Errorf(`%s is not a time zone. Use a name such as "Europe/Berlin" or "UTC"`, phrase.Quote(name))
	}
	return nil
}

// readWindows returns the valid window blocks of the apply block.
func readWindows(apply *block) (windows Windows) {
	for _, b := range apply.innerBlocks("window") {
		b.useOwnLines()
		var w Window
		read(b, "days", &w.Days, asEach(parseDay))
		read(b, "from", &w.From, asTimeOfDay)
		read(b, "to", &w.To, asTimeOfDay)
		read(b, "time_zone", &w.TimeZone, asTimeZone)
		for _, name := range []string{"from", "to", "time_zone"} {
			if a := b.attribute(name); a != nil && !b.isSet(name) {
				b.failValue(a, errors.New("it is required, and cannot be null"))
			}
		}
		switch {
		case w.From == "" || w.To == "" || w.TimeZone.Location == nil: // The block is missing, or has an error.
		case w.From == "24:00":
			b.failValue(b.attribute("from"), errors.New(`"24:00" only ends a day. Use "00:00"`))
		case w.From == w.To:
			b.failValue(b.attribute("to"), errors.New(`it equals from. For a whole day, use "00:00" and "24:00"`))
		default:
			windows = append(windows, w)
		}
	}
	return windows
}

func parseDay(text string) (string, error) {
	return asOneOf("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")(cty.StringVal(text))
}

var timeOfDay = regexp.MustCompile(`^(([01]\d|2[0-3]):[0-5]\d|24:00)$`)

func asTimeOfDay(v cty.Value) (string, error) {
	if text, err := asText(v); err == nil && timeOfDay.MatchString(text) {
		return text, nil
	}
	return "", errors.New(`use a time of day from "00:00" to "24:00", such as "06:30"`)
}

func asTimeZone(v cty.Value) (zone TimeZone, err error) {
	name, err := asText(v)
	if err == nil {
		err = zone.UnmarshalText([]byte(name))
	}
	return zone, err
}

// Period is a time during which a window is open. Its times are in the zone of that window.
type Period struct{ Opens, Closes time.Time }

// IsZero reports whether there is no such period.
func (p Period) IsZero() bool { return p.Opens.IsZero() }

// Around returns the period that is open at t, if any, and the first that opens after t. Windows that touch or overlap
// give one period. Both results are zero if copies can start at any time, also because the windows leave no gap.
func (ws Windows) Around(t time.Time) (open, next Period) {
	const days = 8 // The windows repeat each week.
	var all []Period
	for _, w := range ws {
		for day := -days; day <= 2*days; day++ {
			all = append(all, w.periodOn(t.In(w.TimeZone.Location), day))
		}
	}
	for _, p := range joined(slices.DeleteFunc(all, Period.IsZero)) {
		if p.Opens.After(t) && p.Opens.Before(t.AddDate(0, 0, days)) {
			return open, p
		}
		if !t.Before(p.Opens) && t.Before(p.Closes) {
			open = p
		}
	}
	return Period{}, Period{}
}

// joined sorts periods, and makes one of those that touch or overlap.
func joined(periods []Period) (out []Period) {
	slices.SortStableFunc(periods, func(a, b Period) int { return a.Opens.Compare(b.Opens) })
	for _, p := range periods {
		if last := len(out) - 1; last < 0 || p.Opens.After(out[last].Closes) {
			out = append(out, p)
		} else if p.Closes.After(out[last].Closes) {
			out[last].Closes = p.Closes
		}
	}
	return out
}

// periodOn returns the period that opens some days after the date of today, or the zero Period.
func (w Window) periodOn(today time.Time, daysLater int) Period {
	sinceMidnight := func(clock string) time.Duration {
		d, _ := time.ParseDuration(strings.Replace(clock, ":", "h", 1) + "m") // asTimeOfDay has checked it.
		return d
	}
	from := time.Date(today.Year(), today.Month(), today.Day()+daysLater, 0, 0, 0, 0, time.UTC).Add(sinceMidnight(w.From))
	if w.Days != nil && !slices.Contains(w.Days, from.Format("Mon")) {
		return Period{}
	}
	length := sinceMidnight(w.To) - sinceMidnight(w.From)
	if length < 0 {
		length += 24 * time.Hour
	}
	p := Period{Opens: w.TimeZone.reaches(from), Closes: w.TimeZone.reaches(from.Add(length))}
	if isSkipped := !p.Closes.After(p.Opens); isSkipped { // A change of the clock must not cost a night.
		p.Closes = p.Opens.Add(length)
	}
	return p
}

// reaches returns when the zone's clock first shows a date and time, or jumps over it. The argument is that reading,
// labelled as UTC. time.Date would leave open which moment it takes for a time that is skipped or repeated.
func (z TimeZone) reaches(reading time.Time) time.Time {
	withOffsetOf := func(t time.Time) time.Time {
		_, offset := t.Zone()
		return reading.Add(-time.Duration(offset) * time.Second).In(z.Location)
	}
	dayBefore := reading.AddDate(0, 0, -1).In(z.Location)
	_, change := dayBefore.ZoneBounds()
	if at := withOffsetOf(dayBefore); change.IsZero() || at.Before(change) {
		return at
	}
	if at := withOffsetOf(change); at.After(change) {
		return at
	}
	return change
}
