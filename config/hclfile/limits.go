package hclfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"ballast/config/diag"
	"ballast/config/internal/budget"
)

// Limits of a file. hcl parses by recursion and writes numbers digit by digit:
// without limits a small file could exhaust the stack or the memory.
const (
	MaxFileBytes = 4 << 20
	maxDepth     = 1000 // limits nested brackets and operators
	maxNameBytes = 1000 // limits an identifier, since hcl compares unknown ones with all names
)

// CheckLimits returns an error if a text is not safe to parse, or nil.
func CheckLimits(name string, src []byte) *diag.Diagnostic {
	refuse := func(code, summary, detail string, at hcl.Range) *diag.Diagnostic {
		d := diag.ErrorAt(code, summary, detail, at)
		return &d
	}
	if len(src) > MaxFileBytes {
		return refuse("file_too_large", "File too large",
			fmt.Sprintf("It has %d bytes; the limit is %d. Split it: all *.hcl files of a directory are one configuration.",
				len(src), MaxFileBytes), Start(name))
	}
	for i, line := range bytes.Split(src, []byte("\n")) {
		if !utf8.Valid(line) {
			return refuse("invalid_utf8", "Not UTF-8", "Save the file as UTF-8 text.", hcl.Range{Filename: name, Start: hcl.Pos{Line: i + 1}})
		}
	}
	var n nesting
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos) // the parser reports errors
	for _, t := range tokens {
		switch t.Type {
		case hclsyntax.TokenNumberLit, hclsyntax.TokenQuotedLit, hclsyntax.TokenStringLit:
			if budget.CheckText(string(t.Bytes)) != nil {
				return refuse("number_too_large", "Number too large",
					fmt.Sprintf("A number can have %d digits and an exponent of %d.", budget.MaxDigits, budget.MaxDigits), t.Range)
			}
		case hclsyntax.TokenIdent:
			if len(t.Bytes) > maxNameBytes {
				return refuse("syntax_error", "Name too long", fmt.Sprintf("A name can have %d bytes.", maxNameBytes), t.Range)
			}
		}
		n.add(t.Type)
		if n.depth > maxDepth {
			return refuse("too_deep", "Expression too deep",
				fmt.Sprintf("Brackets and operators can be nested %d levels deep. Use locals for parts of the expression.", maxDepth),
				t.Range)
		}
	}
	return nil
}

// nesting counts how deep the parser has to go: one level for each open bracket
// and for each operator since the last separator inside it.
type nesting struct {
	open  []bracket // around top
	top   bracket   // the innermost one
	depth int
}

type bracket struct {
	operators       int
	ignoresNewlines bool // as parentheses and lists do
}

func (n *nesting) add(t hclsyntax.TokenType) {
	switch t {
	case hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateControl:
		n.top.operators++ // an index or a call also nests the expression before it
		n.depth++
		n.push(bracket{ignoresNewlines: true})
	case hclsyntax.TokenTemplateInterp:
		n.push(bracket{ignoresNewlines: true})
	case hclsyntax.TokenOBrace, hclsyntax.TokenOQuote, hclsyntax.TokenOHeredoc:
		n.push(bracket{})
	case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen,
		hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc, hclsyntax.TokenTemplateSeqEnd:
		if last := len(n.open) - 1; last >= 0 {
			n.depth -= n.top.operators + 1
			n.top = n.open[last]
			n.open = n.open[:last]
		}
	case hclsyntax.TokenComma, hclsyntax.TokenNewline:
		if t == hclsyntax.TokenComma || !n.top.ignoresNewlines {
			n.depth -= n.top.operators
			n.top.operators = 0
		}
	case hclsyntax.TokenIdent, hclsyntax.TokenNumberLit, hclsyntax.TokenQuotedLit, hclsyntax.TokenStringLit,
		hclsyntax.TokenComment, hclsyntax.TokenEqual, hclsyntax.TokenEOF:
	default:
		n.top.operators++
		n.depth++
	}
}

func (n *nesting) push(b bracket) {
	n.open = append(n.open, n.top)
	n.top = b
	n.depth++
}
