// Package units reads and formats sizes, rates and durations, as they are written in files and in flags.
package units
