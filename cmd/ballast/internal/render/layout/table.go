package layout

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"ballast/internal/phrase"

	"github.com/mattn/go-runewidth"
)

// Column is a column of a table.
type Column struct {
	Head string
	// Left aligns the cells to the left instead of the right.
	Left bool
	// dropRank is set by Optional. It is 0 for a column that is always shown.
	dropRank int
}

// Left returns a column that is aligned to the left.
func Left(head string) Column { return Column{Head: head, Left: true} }

// Right returns a column that is aligned to the right.
func Right(head string) Column { return Column{Head: head} }

// Optional returns a column that is hidden if the table is too wide. Columns with higher ranks are hidden
// first.
func (c Column) Optional(rank int) Column {
	c.dropRank = rank
	return c
}

// Table is a table for a terminal or a web page. Cells are escaped when they are written, unless they are Raw.
type Table struct {
	Columns []Column
	Rows    [][]any
}

// NewTable returns a table without rows.
func NewTable(columns ...Column) Table { return Table{Columns: columns} }

// Add adds a row with a cell for each column.
func (t *Table) Add(cells ...any) { t.Rows = append(t.Rows, cells) }

// AddColumn adds a column to a table that has one row per item. The function cell returns the column's value
// for an item.
func AddColumn[T any](t *Table, items []T, c Column, cell func(T) any) {
	if t.Rows == nil {
		t.Rows = make([][]any, len(items))
	}
	t.Columns = append(t.Columns, c)
	for i, item := range items {
		t.Rows[i] = append(t.Rows[i], cell(item))
	}
}

// Table writes a table in aligned columns. It hides optional columns that do not fit, and names them below
// the table. If no column has a Head, it writes no header line.
func (t *Writer) Table(indent string, table Table) {
	cells := make([][]string, len(table.Rows))
	widths := make([]int, len(table.Columns))
	heads := make([]string, len(table.Columns))
	for i, c := range table.Columns {
		heads[i] = c.Head
		widths[i] = Width(c.Head)
	}
	for r, row := range table.Rows {
		cells[r] = make([]string, len(row))
		for i, cell := range row {
			cells[r][i] = FormatEscaped(phrase.OneLine, "%v", []any{cell})
			widths[i] = max(widths[i], Width(cells[r][i]))
		}
	}
	maxWidth := t.LineWidth() - len(indent)
	if t.Full {
		maxWidth = math.MaxInt
	}
	shown, hidden := fitColumns(table.Columns, widths, maxWidth)
	line := func(row []string) string {
		var b strings.Builder
		for position, i := range shown {
			if position > 0 {
				b.WriteString("  ")
			}
			padding := strings.Repeat(" ", widths[i]-Width(row[i]))
			if table.Columns[i].Left {
				b.WriteString(row[i] + padding)
			} else {
				b.WriteString(padding + row[i])
			}
		}
		return strings.TrimRight(b.String(), " ")
	}
	if hasHeads := strings.Join(heads, "") != ""; hasHeads {
		t.Line("%s%s", indent, t.Paint(Bold, line(heads)))
	}
	for _, row := range cells {
		lastColumn := shown[len(shown)-1]
		t.row(indent+line(row), row[lastColumn])
	}
	if len(hidden) > 0 {
		names := strings.Join(slices.Compact(hidden), ", ")
		t.Line("%s%s", indent, t.Paint(Dim, "hidden columns: "+names+"; use -full to see all"))
	}
}

// row writes a line of a table. On a terminal that is too narrow, its last cell wraps within its column.
func (t *Writer) row(line, lastCell string) {
	const minRoomToWrap = 20
	beforeLastCell := strings.TrimSuffix(line, lastCell)
	roomForLastCell := t.LineWidth() - Width(beforeLastCell)
	isPipe := t.Width <= 0
	fits := isPipe || Width(line) <= t.LineWidth()
	if fits || roomForLastCell < minRoomToWrap {
		t.Line("%s", Raw(line))
		return
	}
	cellStyle := Style(ansiSequence.FindString(lastCell)) // The first colour in the cell, or Plain.
	indent := strings.Repeat(" ", Width(beforeLastCell))
	t.Painted(cellStyle, Raw(beforeLastCell), indent, Uncoloured(lastCell))
}

// fitColumns returns the indexes of the columns that fit into a width, and the heads of the others.
func fitColumns(columns []Column, widths []int, maxWidth int) (shown []int, hidden []string) {
	const gap = 2
	total := -gap // The last column has no gap after it.
	for i := range columns {
		shown = append(shown, i)
		total += widths[i] + gap
	}
	byDropRank := func(a, b int) int { return cmp.Compare(columns[a].dropRank, columns[b].dropRank) }
	for total > maxWidth {
		toHide := slices.MaxFunc(shown, byDropRank)
		isOptional := columns[toHide].dropRank != 0
		if !isOptional {
			break
		}
		shown = slices.DeleteFunc(shown, func(i int) bool { return i == toHide })
		total -= widths[toHide] + gap
	}
	for i, c := range columns {
		if !slices.Contains(shown, i) {
			hidden = append(hidden, c.Head)
		}
	}
	return shown, hidden
}

// Uncoloured removes the ANSI sequences that Paint adds.
func Uncoloured(text string) string { return ansiSequence.ReplaceAllString(text, "") }

var ansiSequence = regexp.MustCompile("\x1b\\[[0-9;]*m")

// Width returns how many columns text takes on a terminal.
func Width(text string) int {
	if strings.Contains(text, "\x1b") {
		text = Uncoloured(text)
	}
	return runewidth.StringWidth(text)
}

// TitledTable is a table with a heading.
type TitledTable struct {
	Title string
	Table Table
}

// Tables writes tables with their titles. It shows only the first rows of a long table.
func (t *Writer) Tables(list []TitledTable) {
	for _, titled := range list {
		rows := len(titled.Table.Rows)
		shown := t.ShownCount(rows, FoldBrokers)
		titled.Table.Rows = titled.Table.Rows[:shown]
		t.Line("%s:", titled.Title)
		t.Table("  ", titled.Table)
		t.Folded("  ", rows-shown, "row")
		t.Blank()
	}
}

// WithRows returns the tables that are not empty. It modifies list.
func WithRows(list ...TitledTable) []TitledTable {
	return slices.DeleteFunc(list, func(titled TitledTable) bool { return len(titled.Table.Rows) == 0 })
}

// Fact is a figure with its label.
type Fact struct{ Label, Text string }

// Facts writes each fact on a line of its own, after its label.
func (t *Writer) Facts(list []Fact) {
	for _, f := range list {
		t.Wrapped(fmt.Sprintf("%-10s", f.Label+":"), f.Text)
	}
	if len(list) > 0 {
		t.Blank()
	}
}
