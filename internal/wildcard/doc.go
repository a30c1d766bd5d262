// Package wildcard matches names against globs, in which * stands for any text and ? for one character.
package wildcard
