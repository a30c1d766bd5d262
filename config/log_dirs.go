package config

import (
	"cmp"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
)

// LogDir is a log_dir block of a broker.
type LogDir struct {
	// Path must be exactly as the broker reports it.
	Path string
	// Drain asks to move all replicas out of the log dir.
	Drain bool
	// Dead means that the log dir has failed permanently, so its replicas are rebuilt on other brokers.
	Dead   bool
	Source diag.Source `json:"-"`
}

// LogDirs are the log_dir blocks of a broker, sorted by path.
type LogDirs []LogDir

// At returns the block for a path, or the zero value if there is none.
func (dirs LogDirs) At(path string) LogDir {
	for _, d := range dirs {
		if d.Path == path {
			return d
		}
	}
	return LogDir{}
}

// Empties reports whether the log dir must end up empty.
func (d LogDir) Empties() bool { return d.Drain || d.Dead }

// readLogDirs reads the log_dir blocks of a broker block, and sorts them by path.
func readLogDirs(broker *block) LogDirs {
	var dirs []LogDir
	firstByPath := map[string]*block{}
	// For a broker without log_dir blocks, innerBlocks returns one empty placeholder, which has no label.
	for _, b := range broker.innerBlocks("log_dir") {
		dir := LogDir{Source: sourceOf(b.at)}
		// The attributes are read first, so that invalid values are reported even if the labels are wrong.
		read(b, "drain", &dir.Drain, asBool)
		read(b, "dead", &dir.Dead, asBool)
		if len(b.labels) != 1 {
			continue // Either b is the placeholder, or checkNames has reported the wrong number of labels.
		}
		dir.Path = b.labels[0]
		if earlier := firstByPath[dir.Path]; earlier != nil {
			b.loader.add(duplicateError("log_dir "+phrase.Quote(dir.Path), "duplicate_log_dir", earlier.at, b.at))
			continue
		}
		firstByPath[dir.Path] = b
		dirs = append(dirs, dir)
	}
	slices.SortFunc(dirs, func(a, b LogDir) int { return cmp.Compare(a.Path, b.Path) })
	return dirs
}

// HasDeadPart reports whether the broker, or one of its log dirs, is declared dead.
func (b Broker) HasDeadPart() bool {
	return b.Dead || slices.ContainsFunc(b.LogDirs, func(d LogDir) bool { return d.Dead })
}
