package busytest

import (
	"bytes"
	"fmt"
	"math"
	"time"
)

// These are the edges of the plot in pixels. Its vertical axis is logarithmic, from 10 ms to 10 s.
const left, right, top, bottom = 70.0, 700.0, 80.0, 330.0

// series is a tool, as the legend names and colors it.
type series struct{ name, color string }

var (
	ofKafka   = series{"kafka-reassign-partitions, by throttle", "#c2410c"}
	ofBallast = series{"ballast, by max_write_delay", "#1d4ed8"}
)

// point is one drain: how long it took, and how long the writes took meanwhile.
type point struct {
	series
	setting  string
	seconds  float64
	p50, p99 time.Duration
}

// draw returns an SVG picture of the time of each drain against the latency of its writes.
func draw(points []point) []byte {
	longest := 0.0
	for _, p := range points {
		longest = max(longest, p.seconds)
	}
	lastTick := 10 * math.Ceil(1.15*longest/10) // This leaves room for the last label.
	x := func(seconds float64) float64 { return left + (right-left)*seconds/lastTick }
	y := func(ms float64) float64 { return bottom - (bottom-top)*(math.Log10(min(max(ms, 10), 10_000))-1)/3 }

	var svg bytes.Buffer
	text := func(x, y float64, anchor, color, words string) {
		fmt.Fprintf(&svg, `<text x="%.0f" y="%.0f" text-anchor="%s" fill="%s">%s</text>`+"\n", x, y, anchor, color, words)
	}
	dot := func(x, y float64, color, fill string) {
		fmt.Fprintf(&svg, `<circle cx="%.0f" cy="%.0f" r="5" stroke="%s" stroke-width="2" fill="%s"/>`+"\n",
			x, y, color, fill)
	}
	svg.WriteString(
		`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 380" font-family="sans-serif" font-size="13">` + "\n")
	svg.WriteString(`<rect width="720" height="380" fill="white"/>` + "\n")
	text(left, 25, "start", "black", "Time of a write with acks=all while a broker is drained")
	for i, s := range []series{ofKafka, ofBallast} {
		text(left+270*float64(i), 52, "start", s.color, s.name)
	}
	dot(right-120, 48, "#555", "#555")
	text(right-110, 52, "start", "#555", "median")
	dot(right-45, 48, "#555", "white")
	text(right-35, 52, "start", "#555", "p99")
	for i, label := range []string{"10 ms", "100 ms", "1 s", "10 s"} {
		at := y(math.Pow10(i + 1))
		fmt.Fprintf(&svg, `<path d="M%.0f %.0fH%.0f" stroke="#ddd"/>`+"\n", left, at, right)
		text(left-8, at+4, "end", "#555", label)
	}
	for seconds := 0.0; seconds <= lastTick; seconds += 10 * math.Ceil(lastTick/150) {
		text(x(seconds), bottom+18, "middle", "#555", fmt.Sprint(seconds))
	}
	text((left+right)/2, bottom+40, "middle", "#555", "seconds that the drain takes")
	for _, p := range points {
		at, median, slowest := x(p.seconds), y(millis(p.p50)), y(millis(p.p99))
		fmt.Fprintf(&svg, `<path d="M%.0f %.0fV%.0f" stroke="%s"/>`+"\n", at, median, slowest, p.color)
		dot(at, median, p.color, p.color)
		dot(at, slowest, p.color, "white")
		if p.series == ofKafka { // The labels of the two tools must not overlap.
			text(at, slowest-11, "middle", p.color, p.setting)
		} else {
			text(at+10, median+4, "start", p.color, p.setting)
		}
	}
	svg.WriteString("</svg>\n")
	return svg.Bytes()
}
