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
	// overflows and ownWidth are set by Overflowing.
	overflows bool
	ownWidth  int
}

// Left returns a column that is aligned to the left.
func Left(head string) Column { return Column{Head: head, Left: true} }

// Right returns a column that is aligned to the right.
func Right(head string) Column { return Column{Head: head} }

// Optional returns a column that is hidden if the table is too wide. Columns with higher ranks are hidden
// first. The rank must be at least 1.
func (c Column) Optional(rank int) Column {
	c.dropRank = rank
	return c
}

// Overflowing returns a first column whose long cells hide no other column. If the table is too wide, a terminal shows
// such a cell on a line of its own, above the rest of its row. A cell of up to ownWidth always stays in its row.
func (c Column) Overflowing(ownWidth int) Column {
	c.overflows, c.ownWidth = true, ownWidth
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

// format returns the heads, the escaped cells, and the width of each column.
func (t *Table) format() (heads []string, cells [][]string, widths []int) {
	for _, c := range t.Columns {
		heads, widths = append(heads, c.Head), append(widths, Width(c.Head))
	}
	cells = make([][]string, len(t.Rows))
	for r, row := range t.Rows {
		cells[r] = make([]string, len(row))
		for i, cell := range row {
			cells[r][i] = FormatEscaped(phrase.OneLine, "%v", []any{cell})
			widths[i] = max(widths[i], Width(cells[r][i]))
		}
	}
	return heads, cells, widths
}

// Table writes a table in aligned columns. It hides optional columns that do not fit, and names them below
// the table. If no column has a Head, it writes no header line.
func (t *Writer) Table(indent string, table Table) {
	heads, cells, widths := table.format()
	maxWidth := t.LineWidth() - len(indent)
	if t.Full {
		maxWidth = math.MaxInt
	}
	fitting := withoutOverflow(table.Columns, cells, widths, maxWidth)
	shown, hidden := fitColumns(table.Columns, fitting, maxWidth)
	if isTerminal := t.Width > 0; isTerminal { // In a pipe, each row stays one line, so that grep finds it.
		widths = fitting
	}
	if hasHeads := strings.Join(heads, "") != ""; hasHeads {
		t.Line("%s%s", indent, t.Paint(Bold, alignCells(heads, table.Columns, widths, shown)))
	}
	for _, row := range cells {
		if Width(row[0]) > widths[0] {
			t.Line("%s%s", indent, Raw(row[0]))
			row[0] = ""
		}
		lastColumn := shown[len(shown)-1]
		t.writeRow(indent+alignCells(row, table.Columns, widths, shown), row[lastColumn])
	}
	if len(hidden) > 0 {
		// Columns can share a head, such as "peak" for both replicas and bytes. Compact avoids "peak, peak".
		names := strings.Join(slices.Compact(hidden), ", ")
		t.Line("%s%s", indent, t.Paint(Dim, "hidden columns: "+names+"; use -full to see all"))
	}
}

const columnGap = "  "

// withoutOverflow returns the widths that the columns have without the cells that overflow. See Column.Overflowing.
func withoutOverflow(columns []Column, cells [][]string, widths []int, maxWidth int) []int {
	if len(columns) == 0 || !columns[0].overflows {
		return widths
	}
	room := maxWidth
	for _, width := range widths[1:] {
		room -= len(columnGap) + width
	}
	first := Width(columns[0].Head)
	for _, row := range cells {
		if width := Width(row[0]); width <= max(room, columns[0].ownWidth) {
			first = max(first, width)
		}
	}
	return append([]int{first}, widths[1:]...)
}

// alignCells pads the cells of a row to the widths of their columns, and joins them into a line. The argument shown
// has the indexes of the columns to include.
func alignCells(row []string, columns []Column, widths, shown []int) string {
	var padded []string
	for _, i := range shown {
		padding := strings.Repeat(" ", widths[i]-Width(row[i]))
		if columns[i].Left {
			padded = append(padded, row[i]+padding)
		} else {
			padded = append(padded, padding+row[i])
		}
	}
	return strings.TrimRight(strings.Join(padded, columnGap), " ")
}

// writeRow writes an aligned line of a table. The line ends with lastCell. On a terminal that is too narrow, the last
// cell wraps within its column, so that the other columns stay aligned.
func (t *Writer) writeRow(line, lastCell string) {
	isPipe := t.Width <= 0
	if isPipe || Width(line) <= t.LineWidth() {
		t.Line("%s", Raw(line))
		return
	}
	const minRoomToWrap = 20
	otherCells := strings.TrimSuffix(line, lastCell)
	roomForLastCell := t.LineWidth() - Width(otherCells)
	if roomForLastCell < minRoomToWrap {
		t.Line("%s", Raw(line)) // This gives up the alignment: Line wraps the whole row like a sentence.
		return
	}
	// Painted takes plain text, and colours each wrapped line. So the cell's first colour is used for the whole cell.
	colour := Style(ansiSequence.FindString(lastCell))
	indent := strings.Repeat(" ", Width(otherCells))
	t.Painted(colour, Raw(otherCells), indent, Uncoloured(lastCell))
}

// fitColumns hides optional columns until the table fits into maxWidth, or until no optional column is left. It returns
// the indexes of the shown columns, and the heads of the hidden ones.
func fitColumns(columns []Column, widths []int, maxWidth int) (shown []int, hidden []string) {
	total := -len(columnGap) // The last column has no gap after it.
	var optional []int
	for i, c := range columns {
		total += widths[i] + len(columnGap)
		if c.dropRank > 0 {
			optional = append(optional, i)
		}
	}
	// Among columns of equal rank, the leftmost is hidden first.
	slices.SortStableFunc(optional, func(a, b int) int { return cmp.Compare(columns[b].dropRank, columns[a].dropRank) })
	isHidden := make([]bool, len(columns))
	for _, i := range optional {
		if total <= maxWidth {
			break
		}
		isHidden[i] = true
		total -= widths[i] + len(columnGap)
	}
	for i, c := range columns {
		if isHidden[i] {
			hidden = append(hidden, c.Head)
		} else {
			shown = append(shown, i)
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
