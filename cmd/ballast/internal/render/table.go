package render

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// column is a column of a table.
type column struct {
	Head     string
	Left     bool // align to the left
	dropRank int  // 0 if the column is always shown
}

func left(head string) column  { return column{Head: head, Left: true} }
func right(head string) column { return column{Head: head} }

// optional lets a narrow terminal drop the column. The column with the highest rank goes first.
func (c column) optional(rank int) column {
	c.dropRank = rank
	return c
}

// table is a table for a terminal or, by the template "table", for a web page. Its
// cells are strings, which are escaped when they are written, or raw.
type table struct {
	Columns []column
	Rows    [][]any
}

func newTable(columns ...column) table { return table{Columns: columns} }

func (t *table) add(cells ...any) { t.Rows = append(t.Rows, cells) }

// addColumn adds a column to a table that has a row for each item.
func addColumn[T any](t *table, items []T, c column, cell func(T) any) {
	if t.Rows == nil {
		t.Rows = make([][]any, len(items))
	}
	t.Columns = append(t.Columns, c)
	for i, item := range items {
		t.Rows[i] = append(t.Rows[i], cell(item))
	}
}

// table writes a table in aligned columns. Columns that do not fit are named
// below it. A table without heads has no line for them.
func (t *text) table(indent string, x table) {
	cells := make([][]string, len(x.Rows))
	widths := make([]int, len(x.Columns))
	heads := make([]string, len(x.Columns))
	for i, c := range x.Columns {
		heads[i] = c.Head
		widths[i] = width(c.Head)
	}
	for r, row := range x.Rows {
		cells[r] = make([]string, len(row))
		for i, cell := range row {
			cells[r][i] = formatEscaped(oneLine, "%v", []any{cell})
			widths[i] = max(widths[i], width(cells[r][i]))
		}
	}
	maxWidth := t.width() - len(indent)
	if t.Full {
		maxWidth = math.MaxInt
	}
	shown, hidden := fitColumns(x.Columns, widths, maxWidth)
	line := func(row []string) string {
		var b strings.Builder
		for n, i := range shown {
			if n > 0 {
				b.WriteString("  ")
			}
			gap := strings.Repeat(" ", widths[i]-width(row[i]))
			if x.Columns[i].Left {
				b.WriteString(row[i] + gap)
			} else {
				b.WriteString(gap + row[i])
			}
		}
		return strings.TrimRight(b.String(), " ")
	}
	if strings.Join(heads, "") != "" {
		t.line("%s%s", indent, t.paint(bold, line(heads)))
	}
	for _, row := range cells {
		t.line("%s%s", indent, raw(line(row)))
	}
	if len(hidden) > 0 {
		t.line("%s%s", indent, t.paint(dim, "hidden columns: "+strings.Join(slices.Compact(hidden), ", ")+"; -full shows all"))
	}
}

// fitColumns returns the indexes of the columns that fit into a width, and the heads of the others.
func fitColumns(columns []column, widths []int, maxWidth int) (shown []int, hidden []string) {
	const gap = 2
	total := -gap
	for i := range columns {
		shown = append(shown, i)
		total += widths[i] + gap
	}
	for total > maxWidth {
		next := slices.MaxFunc(shown, func(a, b int) int { return cmp.Compare(columns[a].dropRank, columns[b].dropRank) })
		if columns[next].dropRank == 0 {
			break
		}
		shown = slices.DeleteFunc(shown, func(i int) bool { return i == next })
		total -= widths[next] + gap
	}
	for i, c := range columns {
		if !slices.Contains(shown, i) {
			hidden = append(hidden, c.Head)
		}
	}
	return shown, hidden
}

// uncoloured removes the sequences that paint writes.
var uncoloured = strings.NewReplacer(
	string(bold),
	"",
	string(dim),
	"",
	string(red),
	"",
	string(green),
	"",
	string(yellow),
	"",
	string(boldRed),
	"",
	reset,
	"",
)

// width returns how many columns text takes on a terminal.
func width(text string) int {
	if strings.Contains(text, "\x1b") {
		text = uncoloured.Replace(text)
	}
	return runewidth.StringWidth(text)
}

// titledTable is a table with a heading.
type titledTable struct {
	Title string
	Table table
}

// tables writes tables with their titles. Of a long one it writes the first rows.
func (t *text) tables(list []titledTable) {
	for _, x := range list {
		rows := len(x.Table.Rows)
		shown := t.shownCount(rows, foldBrokers)
		x.Table.Rows = x.Table.Rows[:shown]
		t.line("%s:", x.Title)
		t.table("  ", x.Table)
		t.folded("  ", rows-shown, "row")
		t.blank()
	}
}

func withRows(list ...titledTable) []titledTable {
	return slices.DeleteFunc(list, func(x titledTable) bool { return len(x.Table.Rows) == 0 })
}
