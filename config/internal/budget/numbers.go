package budget

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// A short text such as "1e99999999" can be converted to a number, and it takes minutes to write that number as digits,
// to add to it, or to put it into a set. But a commit ID can look the same. So such a text is refused only if it is
// used as a number:
//   - Meter checks the operands of arithmetic, the indexes of lists, and texts that cty could put in a set of numbers.
//   - Functions call CheckNumbers or CheckNumberText on the arguments that they use as numbers.

// MaxDigits limits the digits of a number, and its exponent.
const MaxDigits = 400

var (
	errHugeNumber = errors.New("a number is too large or too small")
	errHugeText   = errors.New(`a text such as "1e999" is used as a number, and that number is too large or too small`)
	errHugeInSet  = errors.New(`a text such as "1e999" could become a huge number in a set of numbers; ` +
		"make that set a list")
)

// numberPattern matches a number such as "1.5e+09". Its second group has the exponent's digits, here "9".
var numberPattern = regexp.MustCompile(`^[+-]?[0-9.]+([eEpP][+-]?0*([0-9]+))?$`)

// IsHugeNumber reports whether a text could be converted to a number that exceeds MaxDigits.
func IsHugeNumber(text string) bool {
	const maxLength = MaxDigits + 10 // The margin allows for a sign, a point and an exponent.
	if text == "" || !strings.Contains("+-.0123456789", text[:1]) {
		return false // This is much quicker than the pattern.
	}
	m := numberPattern.FindStringSubmatch(text)
	if m == nil {
		return false
	}
	exponent, err := strconv.Atoi(cmp.Or(m[2], "0"))
	overflowsInt := err != nil
	return overflowsInt || exponent > MaxDigits || len(text) > maxLength
}

// CheckNumberText returns an error if a text that is about to be converted to a number is a huge one.
func CheckNumberText(text string) error {
	if IsHugeNumber(text) {
		return errHugeText
	}
	return nil
}

// CheckNumbers returns an error if a value has a huge number. The value must have been charged to a budget.
func CheckNumbers(v cty.Value) error {
	var size valueSize
	if err := size.add(v, 0); errors.Is(err, errHugeNumber) {
		return err
	}
	return nil
}

// CheckConversion returns an error if converting a value to a type could put a huge number into a set.
func (b *Budget) CheckConversion(v cty.Value, to cty.Type) error {
	var size valueSize
	_ = size.add(v, 0) // The caller has charged the value, and so has seen any error.
	if size.hasHugeText && (b.hasSetOfNumbers(to, false) || b.hasSetOfNumbers(v.Type(), false)) {
		return errHugeInSet
	}
	return nil
}

// hasSetOfNumbers reports whether a type has a number anywhere in a set. It charges for the search, because even an
// empty list can have a huge type. It returns false once the budget is used up.
func (b *Budget) hasSetOfNumbers(t cty.Type, isInSet bool) bool {
	search := func(inner cty.Type) bool { return b.hasSetOfNumbers(inner, isInSet || t.IsSetType()) }
	switch {
	case b.Spend(1) != nil:
		return false
	case t.IsCollectionType():
		return search(t.ElementType())
	case t.IsTupleType():
		return slices.ContainsFunc(t.TupleElementTypes(), search)
	case t.IsObjectType():
		found := false
		for _, attribute := range t.AttributeTypes() { // All are searched, so that the cost does not depend on the order.
			found = search(attribute) || found
		}
		return found
	}
	return isInSet && t == cty.Number
}

// checkMagnitude refuses a number that takes long to write as digits.
func checkMagnitude(number cty.Value) error {
	const maxBits = 4 * MaxDigits // A decimal digit takes less than 4 bits.
	n := number.AsBigFloat()
	if exponent := n.MantExp(nil); n.IsInf() || exponent > maxBits || exponent < -maxBits {
		return errHugeNumber
	}
	return nil
}

// parsingWork is the charge for the chance that a text of digits is converted to a number, which takes quadratic time.
func parsingWork(digits string) int {
	blocks := len(digits) / MaxDigits
	return blocks * blocks
}
