package budget

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"
)

// valueSize adds up the cost of a value.
type valueSize struct {
	// slack raises the limit for this value to maxValueCost+slack.
	slack int
	// cost is the size of the value, which maxValueCost limits.
	cost int
	// conversion is the extra work that cty can have with the value. For instance, it sorts a set to read it,
	// and compares all pairs of a tuple's elements to make a list.
	conversion int
}

// add adds the cost of a value and of all its elements. It returns an error as soon as a limit is exceeded.
//
// It must stop early, because a value that is small in memory can take very long to walk. With b = [a, a],
// c = [b, b] and so on, each new list doubles the number of elements to visit.
func (s *valueSize) add(v cty.Value, depth int) error {
	s.cost += 1 + len(TextOf(v))/BytesPerUnit
	switch {
	case s.cost > maxValueCost+s.slack:
		return errors.New("a value is too large")
	case depth > MaxValueDepth:
		return fmt.Errorf("a value is nested more than %d levels deep", MaxValueDepth)
	case v.IsNull() || !v.IsKnown():
		return nil
	case v.Type() == cty.Number:
		s.conversion += numberCost
		n := v.AsBigFloat()
		binaryExponent := n.MantExp(nil)
		exceeds64Bits := binaryExponent > 64
		if !n.IsInt() || exceeds64Bits {
			// cty compares such numbers digit by digit. The further the exponent is from 0, the more digits there are.
			absoluteExponent := max(binaryExponent, -binaryExponent)
			s.conversion += fractionCost + 2*absoluteExponent
		}
		return checkMagnitude(v)
	case !v.CanIterateElements():
		return nil
	case v.Type().IsSetType():
		s.conversion += v.LengthInt() * SetElementCost
	case v.Type().IsTupleType():
		// To make a list of a tuple, cty compares all pairs of elements. Not every tuple becomes a list, so
		// only a small part of that work is charged here.
		const comparisonsPerUnit = 400
		s.conversion += v.LengthInt() * v.LengthInt() / comparisonsPerUnit
	}
	for it := v.ElementIterator(); it.Next(); {
		key, element := it.Element()
		s.cost += len(TextOf(key)) / BytesPerUnit
		if err := s.add(element, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// CostOf returns the size of a value in units. The value must have passed the limits, as every argument of a
// function has. Counting stops at maxValueCost, so a value that needed Budget.Slack counts as about that much.
// Only plan.edits gets slack, and its size does not depend on the policy that reads it.
func CostOf(v cty.Value) int {
	var size valueSize
	_ = size.add(v, 0)
	return size.cost
}

// checkMagnitude refuses a number that takes long to write as digits.
func checkMagnitude(number cty.Value) error {
	const maxBits = 4 * MaxDigits // A decimal digit takes less than 4 bits.
	n := number.AsBigFloat()
	if exponent := n.MantExp(nil); n.IsInf() || exponent > maxBits || exponent < -maxBits {
		return errors.New("a number is too large or too small")
	}
	return nil
}

// UnificationCost estimates the work of finding one type for all elements of a tuple. It is 0 if they already
// have the same type, and for any other value.
func UnificationCost(v cty.Value) int {
	var types []cty.Type
	if t := v.Type(); t.IsTupleType() {
		types = t.TupleElementTypes()
	}
	const comparisonsPerUnit = 4
	// The estimate is one comparison per element for each change of type. For example, the types string, string,
	// number, string form three runs, so the type changes twice.
	runsOfOneType := len(slices.CompactFunc(slices.Clone(types), cty.Type.Equals))
	typeChanges := max(0, runsOfOneType-1)
	return len(types) * typeChanges / comparisonsPerUnit
}

// MaxDigits limits the digits of a number, and its exponent.
const MaxDigits = 400

// numberPattern matches a number such as "1.5e+09". Its second group has the exponent's digits, here "9".
var numberPattern = regexp.MustCompile(`^\s*[+-]?[0-9.]+([eEpP][+-]?0*([0-9]+))?\s*$`)

// CheckText returns an error if a string is not UTF-8, or could be converted to a huge number.
func CheckText(s string) error {
	if !utf8.ValidString(s) {
		return errors.New("it is not UTF-8 text")
	}
	m := numberPattern.FindStringSubmatch(s)
	if m == nil {
		return nil
	}
	const maxLength = MaxDigits + 10 // The margin allows for a sign, a point and an exponent.
	exponentDigits := cmp.Or(m[2], "0")
	exponent, err := strconv.Atoi(exponentDigits)
	if err != nil || exponent > MaxDigits || len(s) > maxLength {
		return errors.New(`the text reads as a huge number, like "1e999"; if it is an ID or a hash, add a prefix`)
	}
	return nil
}
