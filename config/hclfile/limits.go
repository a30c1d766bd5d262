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

// The hcl library parses by recursion, and writes numbers digit by digit. Without these limits, a small file
// could exhaust the stack or the memory.
const (
	// MaxFileBytes limits the size of a file.
	MaxFileBytes = 4 << 20
	// maxDepth limits how deeply brackets and operators are nested.
	maxDepth = 1000
	// maxNameBytes limits an identifier, because hcl compares an unknown one with every name that it knows.
	maxNameBytes = 1000
)

// CheckLimits returns an error if a text is not safe to parse, or nil.
func CheckLimits(name string, src []byte) *diag.Diagnostic {
	refuse := func(code diag.Code, summary, detail string, at hcl.Range) *diag.Diagnostic {
		d := diag.ErrorAt(code, summary, detail, at)
		return &d
	}
	if len(src) > MaxFileBytes {
		return refuse("file_too_large", "File too large",
			fmt.Sprintf("It has %d bytes; the limit is %d. Split it: all *.hcl files of a directory are one configuration.",
				len(src), MaxFileBytes), Start(name))
	}
	if _, isPlain := depthOfPlainText(src); isPlain && utf8.Valid(src) {
		return nil
	}
	for i, line := range bytes.Split(src, []byte("\n")) {
		if !utf8.Valid(line) {
			at := hcl.Range{Filename: name, Start: hcl.Pos{Line: i + 1}}
			return refuse("invalid_utf8", "Not UTF-8", "Save the file as UTF-8 text.", at)
		}
	}
	var n nesting
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos) // The parser reports syntax errors later.
	for _, t := range tokens {
		switch t.Type {
		case hclsyntax.TokenNumberLit:
			if budget.IsHugeNumber(string(t.Bytes)) {
				return refuse("number_too_large", "Number too large",
					fmt.Sprintf("A number can have %d digits and an exponent of %d.", budget.MaxDigits, budget.MaxDigits), t.Range)
			}
		case hclsyntax.TokenIdent:
			if len(t.Bytes) > maxNameBytes {
				return refuse("syntax_error", "Name too long", fmt.Sprintf("A name can have %d bytes.", maxNameBytes), t.Range)
			}
		}
		n.add(t)
		if n.depth > maxDepth {
			detail := fmt.Sprintf("Brackets and operators can be nested %d levels deep. "+
				"Use locals for parts of the expression.", maxDepth)
			return refuse("too_deep", "Expression too deep", detail, t.Range)
		}
	}
	return nil
}

// nesting estimates from tokens how deeply the parser will recurse. The depth is the sum of two counts:
//   - The open brackets. Quotes, heredocs and "${" count as brackets too.
//   - The operators in the expressions that have not ended yet. An expression ends at a comma, at its closing
//     bracket, and in some brackets at a line break.
//
// For example, the depth in { x = a + b + c } reaches 3: one brace and two operators.
type nesting struct {
	// innermost is the last bracket that is not closed yet. Outside of all brackets, it stands for the file.
	innermost bracket
	// outer has the brackets around the innermost one.
	outer []bracket
	depth int
	// previous is the last token that was neither a comment nor a line break. It serves to recognize "{ for".
	previous hclsyntax.TokenType
}

type bracket struct {
	// operators counts the operators of the current expression in this bracket.
	operators int
	// ignoresNewlines means that a line break does not end an expression, as within parentheses and lists.
	ignoresNewlines bool
}

// add updates the depth for the next token of the file.
func (n *nesting) add(token hclsyntax.Token) {
	t := token.Type
	if t == hclsyntax.TokenComment && bytes.HasSuffix(token.Bytes, []byte("\n")) {
		t = hclsyntax.TokenNewline // A # or // comment includes its line break.
	}
	// A line break ends an item of an object, but means nothing in { for k, v in … }. There, "for" follows the
	// brace, with at most comments and line breaks in between.
	beginsForExpression := n.previous == hclsyntax.TokenOBrace && string(token.Bytes) == "for"
	if beginsForExpression {
		n.innermost.ignoresNewlines = true
	}
	if t != hclsyntax.TokenComment && t != hclsyntax.TokenNewline {
		n.previous = t
	}
	switch t {
	case hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateControl:
		// The chain a[0][1][2] gets deeper with each index, although only one bracket is open at a time. So such a
		// bracket also counts as an operator of the expression around it. That level remains after the bracket closes.
		n.addOperator()
		n.push(bracket{ignoresNewlines: true})
	case hclsyntax.TokenTemplateInterp:
		n.push(bracket{ignoresNewlines: true})
	case hclsyntax.TokenOBrace, hclsyntax.TokenOQuote, hclsyntax.TokenOHeredoc:
		n.push(bracket{})
	case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen,
		hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc, hclsyntax.TokenTemplateSeqEnd:
		if last := len(n.outer) - 1; last >= 0 {
			n.depth -= n.innermost.operators + 1 // The bracket itself is one level too.
			n.innermost = n.outer[last]
			n.outer = n.outer[:last]
		}
	case hclsyntax.TokenComma, hclsyntax.TokenNewline:
		endsExpression := t == hclsyntax.TokenComma || !n.innermost.ignoresNewlines
		if endsExpression {
			n.depth -= n.innermost.operators
			n.innermost.operators = 0
		}
	case hclsyntax.TokenIdent, hclsyntax.TokenNumberLit, hclsyntax.TokenQuotedLit, hclsyntax.TokenStringLit,
		hclsyntax.TokenComment, hclsyntax.TokenEqual, hclsyntax.TokenEOF:
		// These tokens nest nothing.
	default:
		n.addOperator()
	}
}

func (n *nesting) addOperator() {
	n.innermost.operators++
	n.depth++
}

func (n *nesting) push(b bracket) {
	n.outer = append(n.outer, n.innermost)
	n.innermost = b
	n.depth++
}
