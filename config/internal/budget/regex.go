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

// SpendOnRegex charges the cost of a call to the budget. To estimate it, SpendOnRegex itself parses the
// pattern and searches the text. Both can be expensive too, so it charges for each in advance.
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
	// In the worst case, the search for each match reads the whole text. That search runs twice: below, to count the
	// matches, and again in the HCL function.
	perMatch := 2*searchCost + ExpressionCost*(1+groups)
	if hasReplacement := len(args) > 2; hasReplacement {
		replacement := TextOf(args[2])
		expandedBytes := strings.Count(replacement, "$") * len(text) // Each reference to a group can repeat the whole text.
		perMatch += (len(replacement) + expandedBytes) / BytesPerUnit
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return nil // The function itself reports an invalid pattern.
	}
	affordable := b.Left / perMatch
	matches := compiled.FindAllStringIndex(text, affordable+1) // One match too many is enough to exceed the budget.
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
		// A large class counts as several instructions. That covers the worst case: if the pattern begins with ^,
		// Go copies the class's ranges for each repetition.
		const runesPerInstruction = 16
		size += len(re.Rune) / runesPerInstruction
	}
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(1, re.Min, re.Max)
	}
	return size
}
