package render

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/dustin/go-humanize"

	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file says how much a plan deletes. Days can pass between a review and its merge, so the texts have dates, and
// never say "now".

// recentReading returns the time at which a plan has read the cluster, or the zero time if that is more than a day
// from now. The measures of a plan hold only for a day.
func recentReading(p *plans.Plan) time.Time {
	takenAt, err := time.Parse(time.RFC3339Nano, p.Cluster.TakenAt)
	if err != nil || time.Since(takenAt).Abs() > state.Day {
		return time.Time{}
	}
	return takenAt
}

// addLoss adds the row that names the records which an edit deletes, and a row with their amount if that is known.
func (o *object) addLoss(records string, stake plans.Stake) {
	o.explain(losing, "deletes "+records+irreversible)
	if o.readAt.IsZero() { // Of an old reading, only the size is still worth showing.
		if stake.Kind == plans.StakeAll || stake.HeldBytes == 0 {
			return
		}
		stake = plans.Stake{Kind: plans.StakeUnknownPart, HeldBytes: stake.HeldBytes}
	}
	if stake.Kind != "" {
		o.stakes = append(o.stakes, stake)
		o.rows = append(o.rows, row{section: ordinary, text: "at stake: " + stakeWords(stake, o.readAt), isFigure: true})
	}
}

// stakeWords returns a text such as "up to 298 million of 376 million records (about 298 GB)".
func stakeWords(s plans.Stake, readAt time.Time) string {
	switch s.Kind {
	case plans.StakeNone:
		return "no record " + dateWords(s.NotBefore, readAt)
	case plans.StakeBySize:
		return fmt.Sprintf("up to %s of %s (about %s)", phrase.Bytes(s.Bytes), phrase.Bytes(s.HeldBytes), records(s.Records))
	case plans.StakeUnknownPart:
		return "an unknown part of " + phrase.Bytes(s.HeldBytes)
	case plans.StakeAll:
		return "up to " + records(s.Records) + sizeSuffix(s.Bytes)
	case plans.StakeByAge:
	}
	words := "up to " + roundedUp(s.Records) + " of " + records(s.HeldRecords)
	if s.Bytes > 0 {
		words += " (about " + phrase.Bytes(s.Bytes) + ")"
	}
	return words
}

// dateWords returns "before 2027-01-09". If notBefore is zero, it names the day of the reading: "on 2027-01-04".
func dateWords(notBefore, readAt time.Time) string {
	if notBefore.IsZero() {
		return "on " + readAt.UTC().Format(time.DateOnly)
	}
	return "before " + notBefore.UTC().Format(time.DateOnly)
}

func records(n int64) string {
	if n == 1 {
		return "1 record"
	}
	return roundedUp(n) + " records"
}

// roundedUp formats a count, from a million on with three digits: "298 million". An upper bound remains one.
func roundedUp(n int64) string {
	if n < 1e6 {
		return humanize.Comma(n)
	}
	step := math.Pow10(len(fmt.Sprint(n)) - 3)
	millions := math.Ceil(float64(n)/step) * step / 1e6
	if millions < 1000 {
		return humanize.Ftoa(millions) + " million"
	}
	return humanize.Commaf(millions/1000) + " billion"
}

// lossTitle names a plan's loss of records. It adds the amount only if every part of the loss is measured.
func lossTitle(p *plans.Plan, objects []*object) string {
	const unmeasured = "deletes data"
	var bytes int64
	var notBefore time.Time
	isUpperBound, hasDates := true, true
	for _, o := range objects {
		if len(o.stakes) < countRows([]*object{o}, losing) {
			return unmeasured
		}
		var most int64 // Two limits of a topic delete the same records.
		for _, s := range o.stakes {
			if s.Kind != plans.StakeNone && s.Bytes == 0 {
				return unmeasured
			}
			most = max(most, s.Bytes)
			isUpperBound = isUpperBound && (s.Kind == plans.StakeBySize || s.Kind == plans.StakeNone)
			hasDates = hasDates && !s.NotBefore.IsZero()
			if notBefore = cmp.Or(notBefore, s.NotBefore); s.NotBefore.Before(notBefore) {
				notBefore = s.NotBefore
			}
		}
		bytes += most
	}
	switch {
	case bytes > 0 && isUpperBound:
		return "deletes data (up to " + phrase.Bytes(bytes) + ")"
	case bytes > 0:
		return "deletes data (about " + phrase.Bytes(bytes) + ")"
	case !hasDates:
		notBefore = time.Time{}
	}
	return "can delete data (none " + dateWords(notBefore, recentReading(p)) + ")"
}
