package budget

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"
)

// valueSize adds up what a value costs. Budget.SpendOn charges the sum of cost and conversion.
type valueSize struct {
	// slack raises the limit for this value to maxValueCost+slack.
	slack int
	// checksTexts applies CheckText to each string and key.
	checksTexts bool
	// hasHugeText is set if IsHugeNumber is true for one of the value's strings.
	hasHugeText bool
	// cost is the size of the value, which maxValueCost limits.
	cost int
	// conversion estimates the extra work of converting or comparing the value. For instance, cty sorts a set to
	// read it. This work does not count towards maxValueCost.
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
		s.conversion += numberWork(v)
		return checkMagnitude(v)
	case v.Type() == cty.String && IsHugeNumber(v.AsString()):
		s.hasHugeText = true
		s.conversion += parsingWork(v.AsString())
		return nil
	case v.Type() == cty.String && s.checksTexts:
		return CheckText(v.AsString())
	case !v.CanIterateElements():
		return nil
	case v.Type().IsSetType():
		s.conversion += v.LengthInt() * SetElementCost
	case v.Type().IsTupleType():
		s.conversion += tupleWork(v.LengthInt())
	}
	for it := v.ElementIterator(); it.Next(); {
		key, element := it.Element()
		s.cost += len(TextOf(key)) / BytesPerUnit
		if s.checksTexts {
			if err := CheckText(TextOf(key)); err != nil {
				return err
			}
		}
		if err := s.add(element, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// numberWork estimates the work of comparing a number with another one.
func numberWork(number cty.Value) int {
	n := number.AsBigFloat()
	binaryExponent := n.MantExp(nil)
	if n.IsInt() && binaryExponent <= 64 {
		return numberCost
	}
	// Fractions and huge numbers are compared digit by digit. The further the exponent is from 0, the more digits
	// there are: both 1e300 and 1e-300 have about 300.
	const unitsPerBit = 2 // This is a rough weight.
	bits := max(binaryExponent, -binaryExponent)
	return numberCost + fractionCost + unitsPerBit*bits
}

// tupleWork is the charge for the chance that a tuple is converted to a list, for which cty compares all pairs of
// elements. Not every tuple is converted, so the rate is low: a tuple of 1,000 elements costs 2,500 units.
func tupleWork(elements int) int {
	const pairsPerUnit = 400
	return elements * elements / pairsPerUnit
}

// CostOf returns the size of a value in units. Callers use it to estimate the cost of a function call from the
// arguments, which Budget.SpendOn has already accepted.
//
// Counting stops just above maxValueCost. So the result is too low for a larger value, which SpendOn accepts only
// while Budget.Slack is set.
func CostOf(v cty.Value) int {
	var size valueSize
	_ = size.add(v, 0) // After an error, size.cost has the count so far.
	return size.cost
}

// UnificationCost estimates the work of finding one type for all elements of a tuple. It is charged in addition to
// tupleWork, where cty is likely to do that work: for instance in tolist(). It is 0 if the elements already have the
// same type, and for a value that is not a tuple.
//
// cty tries one element's type after another, and tests whether all elements can be converted to that type. As a
// rough estimate, there is one such try for each change of type between neighbouring elements.
func UnificationCost(v cty.Value) int {
	var types []cty.Type
	if t := v.Type(); t.IsTupleType() {
		types = t.TupleElementTypes()
	}
	const comparisonsPerUnit = 4
	// For example, the types string, string, number, string form three runs, so the type changes twice.
	runsOfOneType := len(slices.CompactFunc(slices.Clone(types), cty.Type.Equals))
	typeChanges := max(0, runsOfOneType-1)
	return len(types) * typeChanges / comparisonsPerUnit
}

// CheckText returns an error if a string is not UTF-8.
func CheckText(s string) error {
	if !utf8.ValidString(s) {
		return errors.New("it is not UTF-8 text")
	}
	return nil
}
