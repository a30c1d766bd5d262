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
	// line describes the current line, to notice "::" at its start.
	line lineStart
	// hashes counts the "#" characters of an unfinished marker. It is 1 after "#", and 2 after "##" or "##vso".
	hashes int
}

// lineStart describes the part of a line that has been written.
type lineStart int

const (
	onlySpaces     lineStart = iota // The line is empty or has only spaces.
	spacesAndColon                  // The line has one ":" after any spaces, so another ":" would begin a command.
	otherText                       // The line can no longer begin with "::".
)

// Write implements io.Writer.
func (f *commandFilter) Write(text []byte) (int, error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	var escaped []byte
	copied := 0 // text[:copied] has been added to escaped.
	for i, c := range text {
		if f.endsMarker(c) {
			escaped = append(escaped, text[copied:i]...)
			escaped = fmt.Appendf(escaped, `\u%04x`, c)
			copied = i + 1
		}
		f.advance(c)
	}
	if escaped == nil {
		return f.stream.Write(text)
	}
	if _, err := f.stream.Write(append(escaped, text[copied:]...)); err != nil {
		return 0, err
	}
	return len(text), nil
}

// endsMarker reports whether c would complete a marker if it were written next.
func (f *commandFilter) endsMarker(c byte) bool {
	endsColons := c == ':' && f.line == spacesAndColon
	endsHashes := c == '[' && f.hashes == 2
	return endsColons || endsHashes
}

// advance records that c was written.
func (f *commandFilter) advance(c byte) {
	couldBeSpace := c <= ' ' || c > unicode.MaxASCII // A byte above ASCII can be part of a Unicode space.
	switch {
	case c == '\n' || c == '\r':
		f.line = onlySpaces
	case f.line == onlySpaces && c == ':':
		f.line = spacesAndColon
	case f.line == onlySpaces && couldBeSpace:
		// The indentation continues.
	default:
		f.line = otherText
	}

	isLetterAfterHashes := f.hashes == 2 && 'a' <= c && c <= 'z' // As in "##vso[".
	switch {
	case c == '#':
		f.hashes = min(f.hashes+1, 2)
	case !isLetterAfterHashes:
		f.hashes = 0
	}
}
