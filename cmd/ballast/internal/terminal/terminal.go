package terminal

import (
	"os"

	"golang.org/x/term"

	"ballast/cmd/ballast/internal/render/layout"
)

// fileOf returns the file behind a stream, or nil.
func fileOf(stream any) *os.File {
	if filter, ok := stream.(*commandFilter); ok {
		stream = filter.stream
	}
	f, _ := stream.(*os.File)
	return f
}

// Is reports whether a stream is a terminal.
func Is(stream any) bool {
	f := fileOf(stream)
	return f != nil && term.IsTerminal(int(f.Fd()))
}

// Width returns the columns of a terminal, or 0 for another kind of stream.
func Width(stream any) int {
	if !Is(stream) {
		return 0
	}
	width, _, err := term.GetSize(int(fileOf(stream).Fd()))
	if err != nil || width <= 0 {
		return layout.DefaultWidth
	}
	return width
}

// UsesColor reports whether to colour a stream: a terminal that is not dumb, unless
// NO_COLOR is set (no-color.org).
func UsesColor(stream any) bool {
	return Is(stream) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
