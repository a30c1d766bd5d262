package render

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/inventory"
	"ballast/findings"
	"ballast/internal/phrase"
)

// Topics writes the topics of a cluster, or their sums by team.
func Topics(w io.Writer, r *inventory.Report, o Options) error {
	return write(w, o, func(t *text) {
		rows, notes := o.topicTable(r.Topics)
		if r.Teams != nil {
			rows, notes = teamTable(r.Teams), nil
		}
		if len(r.Topics) > 0 {
			wide := *t
			wide.Full = t.Full || t.Width <= 0 // a pipe gets all columns
			wide.table("", rows)
			t.blank()
		}
		sum := inventory.Sum(r.Topics)
		if len(r.Topics) > 0 && !slices.ContainsFunc(r.Topics, func(t inventory.Topic) bool { return t.Writes != nil }) {
			notes = append(notes, "Traffic is unknown; -traffic measures it.")
		}
		for _, note := range append(notes, nonEmpty(countIfAny("Left out: %s whose traffic is unknown.", r.Unmeasured, "topic"))...) {
			t.wrapped("", note)
		}
		line := phrase.Count(len(r.Topics), "topic") + ", " + phrase.Count(sum.Partitions, "partition")
		if sum.Bytes != nil {
			line += ", " + sizeWords(sum.Bytes) + " (" + sizeWords(sum.StoredBytes) + " with all replicas)"
		}
		t.paragraph(bold, line+".")
	})
}

// topicTable returns a row for each topic, without the columns that say nothing. Principals that can
// use all of several topics are in the notes instead.
func (o Options) topicTable(list []inventory.Topic) (t table, notes []string) {
	type row = inventory.Topic
	add := func(c column, shown func(row) bool, cell func(row) any) {
		if shown == nil || slices.ContainsFunc(list, shown) {
			addColumn(&t, list, c, cell)
		}
	}
	add(left("topic"), nil, func(r row) any { return quoteIfNeeded(r.Name) })
	add(left("team").optional(1), func(r row) bool { return r.Team != "" }, func(r row) any { return quoteIfNeeded(r.Team) })
	add(right("partitions").optional(2), nil, func(r row) any { return r.Partitions })
	add(right("replicas").optional(3), nil, func(r row) any { return r.ReplicationFactor })
	add(right("size"), nil, func(r row) any { return sizeWords(r.Bytes) })
	add(right("writes"), func(r row) bool { return r.Writes != nil }, func(r row) any { return rateOrUnknown(r.Writes) })
	add(right("reads"), func(r row) bool { return r.Reads != nil }, func(r row) any { return rateOrUnknown(r.Reads) })
	add(left("groups").optional(4), func(r row) bool { return r.Groups != nil }, func(r row) any {
		return cellOf(o, r.Groups, func(g findings.Group) string { return g.Name })
	})
	addPrincipals := func(c column, verb string, of func(row) []string) {
		common := commonPrincipals(list, of)
		if len(common) > 0 {
			notes = append(notes, "These can "+verb+" all listed topics: "+o.list(common))
		}
		add(c, func(r row) bool { return of(r) != nil }, func(r row) any {
			others := slices.DeleteFunc(slices.Clone(of(r)), func(p string) bool { return slices.Contains(common, p) })
			if len(others) == 0 && len(common) > 0 {
				return "see below"
			}
			return cellOf(o, others, func(p string) string { return strings.TrimPrefix(p, "User:") })
		})
	}
	addPrincipals(left("writers").optional(5), "write", func(r row) []string { return r.Writers })
	addPrincipals(left("readers").optional(6), "read", func(r row) []string { return r.Readers })
	return t, notes
}

func commonPrincipals(list []inventory.Topic, of func(inventory.Topic) []string) []string {
	if len(list) < 2 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(of(list[0])), func(p string) bool {
		return slices.ContainsFunc(list, func(t inventory.Topic) bool { return !slices.Contains(of(t), p) })
	})
}

// cellOf returns a list for a cell. A nil list is unknown.
func cellOf[T any](o Options, list []T, name func(T) string) string {
	if list == nil {
		return "unknown"
	}
	return cmp.Or(phrase.Fold(list, o.shownCount(len(list), 1), name), "-")
}

func rateOrUnknown(bytes *int64) string {
	if bytes == nil {
		return "unknown"
	}
	return perSecond(*bytes)
}

func teamTable(list []inventory.Team) (t table) {
	type row = inventory.Team
	addColumn(&t, list, left("team"), func(r row) any { return quoteIfNeeded(r.Name) })
	addColumn(&t, list, right("topics"), func(r row) any { return r.Topics })
	addColumn(&t, list, right("partitions").optional(1), func(r row) any { return r.Partitions })
	addColumn(&t, list, right("size"), func(r row) any { return sizeWords(r.Bytes) })
	addColumn(&t, list, right("with replicas").optional(2), func(r row) any { return sizeWords(r.StoredBytes) })
	if slices.ContainsFunc(list, func(r row) bool { return r.Writes != nil }) {
		addColumn(&t, list, right("writes"), func(r row) any { return rateOrUnknown(r.Writes) })
		addColumn(&t, list, right("reads"), func(r row) any { return rateOrUnknown(r.Reads) })
	}
	return t
}
