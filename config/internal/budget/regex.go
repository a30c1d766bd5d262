package budget

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// The work of a regular expression does not depend on its length, but on that of its program:
// x{1000} has a thousand instructions. A search can run each of them for each byte of the text.

// RegexCall says which arguments of a function are what.
type RegexCall struct {
	pattern, text int
	findsAll      bool
}

// RegexCalls are the functions that take a regular expression, by name.
var RegexCalls = map[string]RegexCall{
	"regex":        {pattern: 0, text: 1},
	"regexall":     {pattern: 0, text: 1, findsAll: true},
	"regexreplace": {pattern: 1, text: 0, findsAll: true},
}

// Costs of regular expressions, in the unit of the budget.
const (
	regexCallCost    = 100
	instructionCost  = 6       // per compiled instruction
	unicodeClassCost = 2000    // per class such as \pL
	foldedRangeCost  = 200_000 // per range beyond ASCII that ignores case, which is parsed letter by letter
	stepsPerUnit     = 4       // a step is one instruction for one byte
)

var (
	ignoresCase = regexp.MustCompile(`\(\?[a-zA-Z]*i`)
	wideRange   = regexp.MustCompile(`-(\\x\{|[^\x00-\x7f])`)
)

// SpendOnRegex takes the cost of a call from the budget, each part before it is done.
func (b *Budget) SpendOnRegex(call RegexCall, args []cty.Value) error {
	pattern, text := TextOf(args[call.pattern]), TextOf(args[call.text])
	if err := b.Spend(parsingCost(pattern)); err != nil {
		return err
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil // the function reports it
	}
	size := programSize(parsed)
	const capturesPerStep = 8 // each step copies the positions of all groups
	search := 1 + size*(1+parsed.MaxCap()/capturesPerStep)*len(text)/stepsPerUnit
	if err := b.Spend(size*instructionCost + search); err != nil || !call.findsAll {
		return err
	}
	perMatch := 2*search + ExpressionCost*(1+parsed.MaxCap()) // it is found here, and again by the function
	if len(args) > 2 {
		replacement := TextOf(args[2])
		perMatch += (len(replacement) + strings.Count(replacement, "$")*len(text)) / BytesPerUnit
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return nil // as above
	}
	affordable := b.Left / perMatch
	return b.Spend(perMatch * len(compiled.FindAllStringIndex(text, affordable+1)))
}

func parsingCost(pattern string) int {
	cost := regexCallCost + len(pattern)*instructionCost + (strings.Count(pattern, `\p`)+strings.Count(pattern, `\P`))*unicodeClassCost
	if ignoresCase.MatchString(pattern) {
		cost += len(wideRange.FindAllStringIndex(pattern, -1)) * foldedRangeCost
	}
	return cost
}

// programSize estimates the instructions of a regular expression. The parser limits repetitions,
// also nested ones, to 1000.
func programSize(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	if re.Op == syntax.OpCharClass {
		const runesPerInstruction = 16 // anchored programs copy the ranges for each repetition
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
