package main

import (
	"fmt"
	"io"
	"sync"
	"unicode"
)

// CI systems run commands that they find in a job's log: GitHub Actions a line that begins with ::,
// and it, Azure Pipelines and TeamCity a text such as ##[ or ##vso[ anywhere. Messages quote what
// teams write, so all output passes through a writer that escapes these.

// withoutCICommands returns a writer that escapes such commands.
func withoutCICommands(stream io.Writer) io.Writer { return &commandFilter{stream: stream} }

// commandFilter replaces the last character of such a marker by \uXXXX, which keeps JSON as it is.
type commandFilter struct {
	stream io.Writer
	mutex  sync.Mutex
	colons int // since the line began with nothing but space; -1 after any other text
	hashes int // in a row, or 2 if only letters have followed two or more
}

// Write implements io.Writer.
func (f *commandFilter) Write(text []byte) (int, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	var escaped []byte
	copied := 0
	for i, c := range text {
		if f.endsMarker(c) {
			escaped = fmt.Appendf(append(escaped, text[copied:i]...), `\u%04x`, c)
			copied = i + 1
		}
	}
	if escaped == nil {
		return f.stream.Write(text)
	}
	if _, err := f.stream.Write(append(escaped, text[copied:]...)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// endsMarker takes the next byte, and reports whether it completes a marker.
func (f *commandFilter) endsMarker(c byte) bool {
	ends := (c == ':' && f.colons == 1) || (c == '[' && f.hashes == 2)
	couldBeSpace := c <= ' ' || c > unicode.MaxASCII
	switch {
	case c == '\n' || c == '\r':
		f.colons = 0
	case f.colons == 0 && c == ':':
		f.colons = 1
	case f.colons != 0 || !couldBeSpace:
		f.colons = -1
	}
	switch {
	case c == '#':
		f.hashes = min(f.hashes+1, 2)
	case f.hashes < 2 || c < 'a' || c > 'z':
		f.hashes = 0
	}
	return ends
}
