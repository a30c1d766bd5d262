package busytest

import (
	"bytes"
	"fmt"
	"math"
)

// These are the edges of the plot in pixels. Its vertical axis is logarithmic, from 10 ms to 10 s.
const left, right, top, bottom = 70.0, 700.0, 50.0, 260.0

// draw returns an SVG picture of the median write delay in two runs.
func draw(gate, fixed *clients) []byte {
	curves := []struct {
		label, color string
		medians      []float64
	}{
		{`max_write_delay = "none"`, "#c2410c", fixed.medians()},
		{"default settings", "#1d4ed8", gate.medians()},
	}
	before := int(calmBefore.Seconds())
	seconds := max(len(curves[0].medians), len(curves[1].medians))
	x := func(second int) float64 { return left + (right-left)*float64(second)/float64(seconds) }
	y := func(ms float64) float64 { return bottom - (bottom-top)*(math.Log10(min(max(ms, 10), 10_000))-1)/3 }

	var svg bytes.Buffer
	text := func(x, y float64, anchor, color, words string) {
		fmt.Fprintf(&svg, `<text x="%.0f" y="%.0f" text-anchor="%s" fill="%s">%s</text>`+"\n", x, y, anchor, color, words)
	}
	svg.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 310" font-family="sans-serif" font-size="13">` + "\n")
	svg.WriteString(`<rect width="720" height="310" fill="white"/>` + "\n")
	text(left, 25, "start", "black", "Median time of a write with acks=all while a broker is drained")
	for i, label := range []string{"10 ms", "100 ms", "1 s", "10 s"} {
		at := y(math.Pow10(i + 1))
		fmt.Fprintf(&svg, `<path d="M%.0f %.0fH%.0f" stroke="#ddd"/>`+"\n", left, at, right)
		text(left-8, at+4, "end", "#555", label)
	}
	for second := before; second <= seconds; second += 10 * (1 + seconds/150) {
		text(x(second), bottom+18, "middle", "#555", fmt.Sprint(second-before))
	}
	text((left+right)/2, bottom+40, "middle", "#555", "seconds since the first move")
	for i, c := range curves {
		fmt.Fprintf(&svg, `<polyline fill="none" stroke="%s" stroke-width="2" points="`, c.color)
		for second, ms := range c.medians {
			fmt.Fprintf(&svg, "%.0f,%.0f ", x(second), y(ms))
		}
		svg.WriteString(`"/>` + "\n")
		text(right, top+18*float64(i+1), "end", c.color, fmt.Sprintf("%s: done in %d s", c.label, len(c.medians)-before))
	}
	svg.WriteString("</svg>\n")
	return svg.Bytes()
}
