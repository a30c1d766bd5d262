package hclfile

import (
	"bytes"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// hcl's lexer is slow, and the parser runs it again. Most files are plain: they have only names, whole numbers, strings
// without escapes or templates, # comments, and brackets. This file finds their depth without that lexer.
// FuzzDepthOfPlainText checks that both agree.

// maxPlainWord is far below the limits on names and numbers.
const maxPlainWord = 100

// plainPunctuation has the token of each character that is one by itself.
var plainPunctuation = [256]hclsyntax.TokenType{
	'{': hclsyntax.TokenOBrace, '}': hclsyntax.TokenCBrace, '[': hclsyntax.TokenOBrack, ']': hclsyntax.TokenCBrack,
	'(': hclsyntax.TokenOParen, ')': hclsyntax.TokenCParen, ',': hclsyntax.TokenComma, '\n': hclsyntax.TokenNewline,
	'=': hclsyntax.TokenEqual, '.': hclsyntax.TokenDot,
}

// depthOfPlainText returns the greatest depth of a text's nesting, if the text is plain. A text that is nested
// deeper than maxDepth is not plain.
func depthOfPlainText(src []byte) (depth int, isPlain bool) {
	var n nesting
	for src = bytes.TrimLeft(src, " \t"); len(src) > 0; src = bytes.TrimLeft(src, " \t") {
		token := plainToken(src)
		// After a number or another dot, a dot can be part of a longer token.
		if len(token.Bytes) == 0 || (token.Type == hclsyntax.TokenDot && n.previous != hclsyntax.TokenIdent) {
			return 0, false
		}
		n.add(token)
		if depth = max(depth, n.depth); depth > maxDepth {
			return depth, false
		}
		if token.Type == hclsyntax.TokenOQuote {
			n.add(hclsyntax.Token{Type: hclsyntax.TokenCQuote})
		}
		src = src[len(token.Bytes):]
	}
	return depth, true
}

// plainToken returns the first token of a text, or one without bytes if it is not plain. A TokenOQuote stands for the
// whole string.
func plainToken(src []byte) hclsyntax.Token {
	switch first := src[0]; {
	case first == '#':
		comment, _, _ := bytes.Cut(src, []byte("\n"))
		return hclsyntax.Token{Type: hclsyntax.TokenComment, Bytes: comment}
	case first == '"':
		if end := 1 + bytes.IndexAny(src[1:], "\"\\$%\r\n"); end > 0 && src[end] == '"' {
			return hclsyntax.Token{Type: hclsyntax.TokenOQuote, Bytes: src[:end+1]}
		}
	case plainPunctuation[first] != 0 && !bytes.HasPrefix(src, []byte("==")):
		return hclsyntax.Token{Type: plainPunctuation[first], Bytes: src[:1]}
	default:
		return plainWord(src)
	}
	return hclsyntax.Token{}
}

// plainWord is plainToken for a name or a whole number.
func plainWord(src []byte) hclsyntax.Token {
	word := leadingWord(src)
	afterDigits := bytes.TrimLeft(word, "0123456789")
	switch {
	case len(word) > maxPlainWord:
	case len(afterDigits) == 0:
		return hclsyntax.Token{Type: hclsyntax.TokenNumberLit, Bytes: word}
	case len(afterDigits) == len(word):
		return hclsyntax.Token{Type: hclsyntax.TokenIdent, Bytes: word}
	}
	return hclsyntax.Token{}
}

// leadingWord returns the ASCII letters, digits and underscores with which a text begins.
func leadingWord(src []byte) []byte {
	for i, c := range src {
		if c != '_' && (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
			return src[:i]
		}
	}
	return src
}
