package main

import (
	"os"

	"golang.org/x/term"

	"ballast/cmd/ballast/internal/render/layout"
)

// This file finds out whether an input or output stream is a terminal, and what that terminal can show.

// fileOf returns the file behind a stream, or nil.
func fileOf(stream any) *os.File {
	if filter, ok := stream.(*commandFilter); ok {
		stream = filter.stream
	}
	f, _ := stream.(*os.File)
	return f
}

// isTerminal reports whether a stream is a terminal.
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
		return layout.DefaultWidth
	}
	return width
}

// usesColor reports whether to use colours on a stream. It must be a terminal, TERM must not be "dumb", and
// NO_COLOR must not be set (see no-color.org).
func usesColor(stream any) bool {
	return isTerminal(stream) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
