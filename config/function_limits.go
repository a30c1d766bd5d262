package config

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/config/internal/budget"
)

// This file limits the functions with which a hostile configuration could use up memory or time. functions.go
// attaches the limits to the functions.

// functionCosts estimates the cost of a call from its arguments, in the units of package budget. It covers the
// functions whose result or work can be far larger than their arguments. The cost is charged before the call,
// so a call that is too expensive never runs.
var functionCosts = map[string]func(args []cty.Value) int{
	"replace": func(args []cty.Value) int {
		text, search, replacement := budget.TextOf(args[0]), budget.TextOf(args[1]), budget.TextOf(args[2])
		return strings.Count(text, search) * len(replacement) / budget.BytesPerUnit
	},
	"split": func(args []cty.Value) int {
		separator, text := budget.TextOf(args[0]), budget.TextOf(args[1])
		return budget.ExpressionCost * strings.Count(text, separator)
	},
	"join": func(args []cty.Value) int {
		separator, lists := args[0], args[1:]
		return budget.CostOf(separator) * countElements(lists...)
	},
	"indent": func(args []cty.Value) int {
		// indent adds spaces after each newline. Assume the most spaces that checkIndent allows.
		text := budget.TextOf(args[1])
		return strings.Count(text, "\n") * maxPadding / budget.BytesPerUnit
	},
	"distinct": func(args []cty.Value) int {
		elements := countElements(args[0])
		return elements * elements // Each element is compared with the others.
	},
	"format": formatCost,
	"parseint": func(args []cty.Value) int {
		digits := args[0]
		return budget.CostOf(digits) * budget.CostOf(digits) // Parsing a big number takes quadratic time.
	},
	"tolist":          conversionCost,
	"tomap":           conversionCost,
	"toset":           conversionCost,
	"csvdecode":       csvCost,
	"yamldecode":      decodingCost,
	"trim":            trimCost,
	"setunion":        setCost,
	"setintersection": setCost,
	"setsubtract":     setCost,
	"formatlist":      formatListCost,
	"setproduct": func(args []cty.Value) int {
		rows := 1
		rowCost := 0
		for _, arg := range args {
			rows = min(rows*countElements(arg), maxCombinations) // checkProduct rejects a call with more rows.
			rowCost += budget.CostOf(largestElement(arg))
		}
		return rows * rowCost
	},
}

// decodingCost is the cost of decoding a text. Each byte can be a comma, which adds a field. Building a field is
// charged like evaluating an expression.
func decodingCost(args []cty.Value) int {
	return budget.ExpressionCost * len(budget.TextOf(args[0]))
}

// csvCost adds to decodingCost that every row repeats the names of the header.
func csvCost(args []cty.Value) int {
	text := budget.TextOf(args[0])
	reader := csv.NewReader(strings.NewReader(text))
	_, _ = reader.Read() // csvdecode reports an invalid header.
	return decodingCost(args) + int(reader.InputOffset())*strings.Count(text, "\n")/budget.BytesPerUnit
}

// trimCost is the cost of a call of trim(), which can compare each character of the text with each character of the
// cutset. The work thus grows with the product of the two sizes.
func trimCost(args []cty.Value) int {
	// Comparing characters is cheap, so only a part of the product is charged. The divisor is a rough choice.
	const discount = 8
	text, cutset := args[0], args[1]
	return budget.CostOf(text) * budget.CostOf(cutset) / discount
}

// conversionCost is the cost of finding one type for all elements of a tuple or an object. cty compares the types of
// all pairs of elements. If the types in a tuple differ, it has more work, which budget.UnificationCost estimates.
func conversionCost(args []cty.Value) int {
	const comparisonsPerUnit = 40 // This is a rough choice.
	if t := args[0].Type(); !t.IsTupleType() && !t.IsObjectType() {
		return 0
	}
	comparisons := countElements(args[0]) * countElements(args[0])
	return comparisons/comparisonsPerUnit + budget.UnificationCost(args[0])
}

// setCost is the cost of combining sets. An element can be hashed or sorted in each of three passes: cty converts the
// arguments, copies them into working sets, and combines those sets.
func setCost(args []cty.Value) int {
	const passes = 3
	return passes * budget.SetElementCost * countElements(args...)
}

// formatCost is the cost of a call of format(). Each verb, such as %s, can repeat the largest
// argument or pad it.
func formatCost(args []cty.Value) int {
	layout := budget.TextOf(args[0])
	verbCost := budget.CostOf(largestElement(cty.TupleVal(args[1:])))
	paddingCost := paddingOf(layout) / budget.BytesPerUnit
	return budget.CostOf(args[0]) + strings.Count(layout, "%")*verbCost + paddingCost
}

// formatListCost is the cost of a call of formatlist(), which calls format() once per row. Row i consists of element i
// of each list. Each row is charged as if it had the largest element of every list. Any other argument, even a map, is
// repeated in full in every row.
func formatListCost(args []cty.Value) int {
	largestCall := []cty.Value{args[0]}
	maxRows := 1
	for _, arg := range args[1:] {
		if t := arg.Type(); t.IsListType() || t.IsSetType() || t.IsTupleType() {
			largestCall = append(largestCall, largestElement(arg))
			maxRows = max(maxRows, countElements(arg))
		} else {
			largestCall = append(largestCall, arg)
		}
	}
	return maxRows * formatCost(largestCall)
}

// widthAndPrecision matches the start of a verb, such as "%-8.2" in "%-8.2f". It captures both numbers. Three digits
// are enough, because checkFormat rejects a call with a longer number.
var widthAndPrecision = regexp.MustCompile(`%[-+# 0]*([0-9]{0,3})\.?([0-9]{0,3})`)

// paddingOf returns how many bytes the widths and precisions of a layout can add to the arguments.
func paddingOf(layout string) (padding int) {
	// Matching a huge number of verbs would itself be expensive, so assume the worst for them.
	const manyVerbs = 500
	if verbs := strings.Count(layout, "%"); verbs > manyVerbs {
		return verbs * maxPadding
	}
	for _, match := range widthAndPrecision.FindAllStringSubmatch(layout, -1) {
		// A missing number counts as 0.
		width, _ := strconv.Atoi(match[1])
		precision, _ := strconv.Atoi(match[2])
		padding += width + precision
	}
	return padding
}

// elementsOrSelf returns the elements of a collection, or else the value alone.
func elementsOrSelf(v cty.Value) []cty.Value {
	if v.IsNull() || !v.IsKnown() || !v.CanIterateElements() {
		return []cty.Value{v}
	}
	return v.AsValueSlice()
}

// countElements returns how many elements the values have together. A value that is not a collection counts as 1.
func countElements(values ...cty.Value) (n int) {
	for _, v := range values {
		n += len(elementsOrSelf(v))
	}
	return n
}

// largestElement returns the element of a collection that has the highest budget.CostOf. It returns the number 0 for an
// empty collection, and the value itself if that is not a collection.
func largestElement(v cty.Value) cty.Value {
	largest := cty.Zero
	largestCost := budget.CostOf(largest)
	for _, element := range elementsOrSelf(v) {
		if cost := budget.CostOf(element); cost >= largestCost {
			largest, largestCost = element, cost
		}
	}
	return largest
}

const (
	// maxPadding is the most spaces that format() and indent() can add at one place.
	maxPadding = 1000
	// maxCombinations is the most elements that setproduct can return.
	maxCombinations = 100_000
)

// oversizedVerb matches a verb whose width or precision has four or more digits, or is *. Examples are %5000s and %*d.
// Any other width or precision is below maxPadding.
var oversizedVerb = regexp.MustCompile(`%[^a-zA-Z%]*?([0-9]{4,}|\*)`)

// formatVerb matches "%%", or a verb. It captures the verb's argument index, if it has one, and its letter.
var formatVerb = regexp.MustCompile(`%%|%[^a-zA-Z%\[]*(?:\[([0-9]+)\])?[^a-zA-Z%]*([a-zA-Z])`)

// checkFormat rejects a layout whose padding could produce a huge string, and a huge number for a verb such as %d.
func checkFormat(args []cty.Value) error {
	if len(args) == 0 {
		return nil
	}
	layout := strings.ReplaceAll(budget.TextOf(args[0]), "%%", "") // %% is a percent sign, and begins no verb.
	if oversizedVerb.MatchString(layout) {
		return errors.New("a width or precision can have three digits, and cannot be *")
	}
	index := 0
	for _, verb := range formatVerb.FindAllStringSubmatch(budget.TextOf(args[0]), -1) {
		if verb[0] == "%%" {
			continue
		}
		index++
		if verb[1] != "" {
			index, _ = strconv.Atoi(verb[1])
		}
		if index >= len(args) || strings.Contains("sqtv", verb[2]) {
			continue
		}
		for _, v := range elementsOrSelf(args[index]) { // formatlist() takes lists.
			if err := budget.CheckNumberText(budget.TextOf(v)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkIndent rejects an indentation of more than maxPadding spaces.
func checkIndent(args []cty.Value) error {
	spaces := args[0]
	if spaces.IsKnown() && !spaces.IsNull() && spaces.GreaterThan(cty.NumberIntVal(maxPadding)).True() {
		return fmt.Errorf("the limit is %d spaces", maxPadding)
	}
	return nil
}

// checkJSON rejects JSON that is nested too deeply or has a huge number. It also charges for the nesting, because cty
// copies and parses the text again at each level.
func checkJSON(b *budget.Budget, args []cty.Value) error {
	const freeLevels, bytesPerUnit = 8, 8 // These are rough choices. Ordinary data costs nothing.
	depth, copiedBytes := 0, 0
	decoder := json.NewDecoder(strings.NewReader(budget.TextOf(args[0])))
	decoder.UseNumber()
	for {
		start := decoder.InputOffset()
		token, err := decoder.Token()
		if err != nil { // The text has ended, or it has a syntax error that jsondecode will report.
			return b.Spend(copiedBytes / bytesPerUnit)
		}
		copiedBytes += int(decoder.InputOffset()-start) * max(0, depth-freeLevels)
		switch t := token.(type) {
		case json.Delim:
			if t == '[' || t == '{' {
				depth++
			} else {
				depth--
			}
		case json.Number:
			if budget.IsHugeNumber(string(t)) {
				return errors.New("the JSON has a huge number; if it is an ID or a hash, put it in quotes")
			}
		}
		if depth > budget.MaxValueDepth {
			return fmt.Errorf("the JSON is nested more than %d levels deep", budget.MaxValueDepth)
		}
	}
}

// checkProduct rejects a call of setproduct() with more than maxCombinations combinations.
func checkProduct(args []cty.Value) error {
	n := 1
	for _, a := range args {
		if a.IsNull() || !a.IsKnown() || !a.CanIterateElements() {
			return nil
		}
		n *= max(1, a.LengthInt())
		if n > maxCombinations {
			return fmt.Errorf("the limit is %d combinations", maxCombinations)
		}
	}
	return nil
}
