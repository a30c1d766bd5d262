package render

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/schollz/progressbar/v3"

	"ballast/apply"
)

// Wait waits for a length of time, and shows the activity that needs the time, such as "Measuring traffic". It returns
// the error of ctx if ctx ends first.
//
// With o.Bar, it draws a progress bar. Otherwise it writes one line, unless o.JSON or o.Quiet is set.
func Wait(ctx context.Context, w io.Writer, activity string, length time.Duration, o EventOptions) error {
	const frame = 200 * time.Millisecond
	text := fmt.Sprintf("%s for %s", activity, formatSeconds(int64(length.Seconds())))
	if !o.Bar {
		if !o.JSON && !o.Quiet {
			fmt.Fprintln(w, text+".")
		}
		return apply.WallClock{}.Sleep(ctx, length)
	}
	bar := progressbar.NewOptions64(length.Milliseconds(),
		progressbar.OptionSetWriter(w),
		progressbar.OptionSetDescription(text),
		progressbar.OptionSetWidth(clampBarWidth(o.LineWidth()/4)),
		progressbar.OptionClearOnFinish(),
	)
	defer bar.Close()
	for start := time.Now(); time.Since(start) < length; {
		_ = bar.Set64(time.Since(start).Milliseconds())
		if err := (apply.WallClock{}).Sleep(ctx, frame); err != nil {
			return err
		}
	}
	return nil
}
