package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"ballast/cmd/ballast/internal/failure"
	"ballast/cmd/ballast/internal/render"
	"ballast/config/hclfile"
	"ballast/internal/phrase"
)

// fileOf returns the file behind a stream, or nil.
func fileOf(stream any) *os.File {
	if filter, ok := stream.(*commandFilter); ok {
		stream = filter.stream
	}
	f, _ := stream.(*os.File)
	return f
}

func isTerminal(stream any) bool {
	f := fileOf(stream)
	return f != nil && term.IsTerminal(int(f.Fd()))
}

// terminalWidth returns the columns of a terminal, or 0 for another kind of stream.
func terminalWidth(stream any) int {
	if !isTerminal(stream) {
		return 0
	}
	width, _, err := term.GetSize(int(fileOf(stream).Fd()))
	if err != nil || width <= 0 {
		return render.DefaultWidth
	}
	return width
}

// usesColor reports whether to colour a stream: a terminal that is not dumb, unless
// NO_COLOR is set (no-color.org).
func usesColor(stream any) bool {
	return isTerminal(stream) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// textOptions returns the options for documents on standard output.
func textOptions(c *cli.Context) render.Options { return streamOptions(c, c.App.Writer) }

func streamOptions(c *cli.Context, stream io.Writer) render.Options {
	return render.Options{
		Width:            terminalWidth(stream),
		Color:            usesColor(stream),
		Full:             c.Bool("full"),
		Quiet:            c.Bool("quiet"),
		CompleteCommands: func(advice string) string { return completeCommands(c.App, advice) },
	}
}

// diagnosticOptions returns the options for diagnostics on standard error.
func diagnosticOptions(c *cli.Context) hclfile.PrintOptions {
	o := streamOptions(c, c.App.ErrWriter)
	return hclfile.PrintOptions{Color: o.Color, Width: cmp.Or(o.Width, render.DefaultWidth)}
}

// eventOptions returns the options for a run's events on standard error.
func eventOptions(c *cli.Context) render.EventOptions {
	isJSON := c.String("log-format") == formatJSON
	return render.EventOptions{
		Options: streamOptions(c, c.App.ErrWriter),
		Bar:     isTerminal(c.App.ErrWriter) && !isJSON,
		JSON:    isJSON,
	}
}

// confirm asks whether to write to a cluster. Anything but "yes" is an error.
func confirm(c *cli.Context, question string) error {
	yes, err := ask(c, question)
	if err == nil && !yes {
		err = fail("Declined", "Nothing was written.")
	}
	return err
}

// ask asks a question on the terminal and reports whether the answer is "yes".
func ask(c *cli.Context, question string) (bool, error) {
	if !isTerminal(c.App.Reader) {
		instead := "-auto-approve"
		if findFlag(c.Command, "changed") != nil {
			instead += ", or -changed to apply what was merged"
		}
		return false, fail("`ballast "+c.Command.Name+"` needs confirmation, but has no terminal",
			"To go ahead without asking, add %s.", instead)
	}
	fmt.Fprintf(c.App.ErrWriter, "%s\n  Enter \"yes\" to continue: ", phrase.Safe(question))
	defer fmt.Fprintln(c.App.ErrWriter)
	answered := make(chan bool, 1)
	go func() {
		var answer string
		_, err := fmt.Fscanln(c.App.Reader, &answer)
		answered <- err == nil && answer == "yes"
	}()
	select {
	case yes := <-answered:
		return yes, nil
	case <-c.Done():
		return false, failure.Interrupted()
	}
}

// printDocument prints a document as text, or as JSON if the flags ask for that.
func printDocument[T any](c *cli.Context, document T, text func(io.Writer, T, render.Options) error) error {
	if formatOf(c) == formatJSON {
		return printJSON(c, document)
	}
	return text(c.App.Writer, document, textOptions(c))
}

// printJSON prints a document on standard output.
func printJSON(c *cli.Context, document any) error {
	e := json.NewEncoder(render.Visible(c.App.Writer))
	e.SetIndent("", "  ")
	return e.Encode(document)
}
