package budget

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// This file estimates the cost of the functions that take a regular expression. The work depends on the size
// of the compiled program, and not on the length of the pattern: x{1000} has a thousand instructions. A search
// can run every instruction for every byte of the text.

// RegexCall describes a function that takes a regular expression.
type RegexCall struct {
	// pattern and text are the indexes of these two arguments.
	pattern, text int
	// findsAll means that the function searches for every match, and not only for the first.
	findsAll bool
}

// RegexCalls are the functions that take a regular expression, by name.
var RegexCalls = map[string]RegexCall{
	"regex":        {pattern: 0, text: 1},
	"regexall":     {pattern: 0, text: 1, findsAll: true},
	"regexreplace": {pattern: 1, text: 0, findsAll: true},
}

// Costs of regular expressions, in the unit of the budget.
const (
	regexCallCost = 100
	// instructionCost is charged per compiled instruction.
	instructionCost = 6
	// unicodeClassCost is charged per class such as \pL.
	unicodeClassCost = 2000
	// foldedRangeCost is charged per range of non-ASCII characters in a pattern that ignores case. Go's parser
	// goes through such a range letter by letter.
	foldedRangeCost = 200_000
	// stepsPerUnit is how many steps of a search cost one unit. A step runs one instruction for one byte.
	stepsPerUnit = 4
)

var (
	// ignoresCase finds the flag i, as in (?i) or (?si:x).
	ignoresCase = regexp.MustCompile(`\(\?[a-zA-Z]*i`)
	// nonASCIIRange finds the end of a range such as a-é or a-\x{10FFFF}.
	nonASCIIRange = regexp.MustCompile(`-(\\x\{|[^\x00-\x7f])`)
)

// SpendOnRegex charges the cost of a call to the budget. It charges for parsing the pattern before it parses the
// pattern itself, because parsing alone can be expensive. It then charges for compiling and for searching.
func (b *Budget) SpendOnRegex(call RegexCall, args []cty.Value) error {
	pattern, text := TextOf(args[call.pattern]), TextOf(args[call.text])
	if err := b.Spend(parsingCost(pattern)); err != nil {
		return err
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil // The function itself reports an invalid pattern.
	}
	size := programSize(parsed)
	const groupsPerExtraStep = 8 // Each step copies the positions of all groups, so groups slow a search down.
	groups := parsed.MaxCap()
	stepsPerByte := size * (1 + groups/groupsPerExtraStep)
	searchCost := 1 + stepsPerByte*len(text)/stepsPerUnit
	if err := b.Spend(size*instructionCost + searchCost); err != nil {
		return err
	}
	if !call.findsAll {
		return nil
	}
	return b.spendOnMatches(pattern, text, matchCost(args, text, searchCost, groups))
}

// matchCost returns the cost of each match, for a function that finds all matches. searchCost is the cost of searching
// the whole text once, and groups is the number of capturing groups in the pattern.
func matchCost(args []cty.Value, text string, searchCost, groups int) int {
	// In the worst case, the search for one match reads the whole text. That search runs twice: in spendOnMatches, and
	// again in the HCL function. The match and each of its groups also cost as much as one expression.
	cost := 2*searchCost + ExpressionCost*(1+groups)
	const replacementIndex = 2 // Only regexreplace has this argument.
	if len(args) <= replacementIndex {
		return cost
	}
	replacement := TextOf(args[replacementIndex])
	expandedBytes := strings.Count(replacement, "$") * len(text) // Each reference to a group can repeat the whole text.
	return cost + (len(replacement)+expandedBytes)/BytesPerUnit
}

// spendOnMatches counts the matches of a pattern in a text, and charges perMatch for each. Counting can be expensive,
// so it stops at the first match that the budget cannot pay for.
func (b *Budget) spendOnMatches(pattern, text string, perMatch int) error {
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return nil // The function itself reports an invalid pattern.
	}
	affordable := b.Left / perMatch
	matches := compiled.FindAllStringIndex(text, affordable+1)
	return b.Spend(perMatch * len(matches))
}

func parsingCost(pattern string) int {
	unicodeClasses := strings.Count(pattern, `\p`) + strings.Count(pattern, `\P`)
	cost := regexCallCost + len(pattern)*instructionCost + unicodeClasses*unicodeClassCost
	if ignoresCase.MatchString(pattern) {
		cost += len(nonASCIIRange.FindAllStringIndex(pattern, -1)) * foldedRangeCost
	}
	return cost
}

// programSize estimates the number of instructions of a regular expression. The result cannot overflow,
// because the parser limits repetitions to 1000, including nested ones.
func programSize(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	if re.Op == syntax.OpCharClass {
		size += extraSizeOfClass(re)
	}
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(1, re.Min, re.Max)
	}
	return size
}

// extraSizeOfClass returns how many instructions to add for a character class with many ranges, such as \pL.
//
// A class compiles to one instruction, but compiling it can take much more work than that. If a pattern begins with ^,
// Go tries to build a faster "one-pass" program, in which each instruction has its own copy of the ranges. For
// ^\pL{500}$, Go copies hundreds of ranges 500 times.
func extraSizeOfClass(class *syntax.Regexp) int {
	const rangesPerInstruction = 8 // This is a rough weight.
	ranges := len(class.Rune) / 2  // Rune has the first and the last character of each range.
	return ranges / rangesPerInstruction
}
