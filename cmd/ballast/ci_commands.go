package main

import (
	"fmt"
	"io"
	"sync"
	"unicode"
)

// CI systems execute commands that they find in a job's log. In GitHub Actions, a line that begins with "::"
// is a command. GitHub Actions, Azure Pipelines and TeamCity also react to markers such as "##[" or "##vso["
// anywhere in a line. Messages quote text from teams' files, so all output passes through a writer that
// escapes these markers.

// withoutCICommands returns a writer that escapes the markers of CI commands.
func withoutCICommands(stream io.Writer) io.Writer { return &commandFilter{stream: stream} }

// commandFilter replaces the last character of each marker with its \uXXXX escape, which does not change the
// meaning of JSON. It keeps state between writes, because a marker can be split over two of them.
type commandFilter struct {
	stream io.Writer
	mutex  sync.Mutex
	// colons is 0 while the line has only spaces, and 1 if exactly one colon has followed them. Otherwise it
	// is -1.
	colons int
	// hashes counts consecutive "#" characters, up to 2. It stays at 2 while only lowercase letters follow.
	hashes int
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
