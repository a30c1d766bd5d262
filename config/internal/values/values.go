package values

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize/english"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"

	"ballast/config/units"
	"ballast/internal/phrase"
	"ballast/state"
)

// As converts a value to a type of the language and then to a Go type. If that
// is not possible, the error says what to use.
func As[T any](v cty.Value, t cty.Type, use string) (out T, err error) {
	v, err = convert.Convert(v, t)
	if err == nil {
		err = gocty.FromCtyValue(v, &out)
	}
	if err != nil {
		return out, errors.New("use " + use)
	}
	return out, nil
}

// AsText takes a string, or a number or a bool as text.
func AsText(v cty.Value) (string, error) { return As[string](v, cty.String, "a string") }

// AsBool takes true or false.
func AsBool(v cty.Value) (bool, error) { return As[bool](v, cty.Bool, "true or false") }

// AsNonEmptyText takes a text that is not empty.
func AsNonEmptyText(v cty.Value) (string, error) {
	s, err := AsText(v)
	if err == nil && s == "" {
		err = errors.New("it is empty; leave it out, or check the source of the value")
	}
	return s, err
}

// Integer takes whole numbers of a range.
func Integer(low, high int) func(cty.Value) (int, error) {
	return func(v cty.Value) (int, error) {
		use := fmt.Sprintf("a whole number from %d to %d", low, high)
		n, err := As[int](v, cty.Number, use)
		if err == nil && (n < low || n > high) {
			err = errors.New("use " + use)
		}
		return n, err
	}
}

// Decimal takes numbers of a range.
func Decimal(low, high float64) func(cty.Value) (float64, error) {
	return func(v cty.Value) (float64, error) {
		use := fmt.Sprintf("a number from %v to %v", low, high)
		f, err := As[float64](v, cty.Number, use)
		if err == nil && (f < low || f > high) {
			err = errors.New("use " + use)
		}
		return f, err
	}
}

// OneOf takes one of some words.
func OneOf[T ~string](words ...T) func(cty.Value) (T, error) {
	return func(v cty.Value) (T, error) {
		s, err := AsText(v)
		if err != nil || slices.Contains(words, T(s)) {
			return T(s), err
		}
		var names, quoted []string
		for _, w := range words {
			names = append(names, string(w))
			quoted = append(quoted, phrase.Quote(string(w)))
		}
		return "", fmt.Errorf("use %s.%s", english.WordSeries(quoted, "or"), phrase.DidYouMean(s, names))
	}
}

// AsBytes takes a number of bytes, or a size with its unit.
func AsBytes(v cty.Value) (int64, error) {
	if v.Type() == cty.String {
		return units.ParseBytes(v.AsString())
	}
	const use = `a size such as "500GB"`
	n, err := As[int64](v, cty.Number, use)
	if err == nil && n < 0 {
		err = errors.New("use " + use)
	}
	return n, err
}

// AsList takes a list without duplicates, which can be empty.
func AsList[T comparable](t cty.Type, use string) func(cty.Value) ([]T, error) {
	return func(v cty.Value) ([]T, error) {
		list, err := As[[]T](v, cty.List(t), use)
		seen := map[T]bool{}
		for _, item := range list {
			if seen[item] {
				return nil, fmt.Errorf("%s is in the list twice", phrase.Quote(fmt.Sprint(item)))
			}
			seen[item] = true
		}
		return list, err
	}
}

// AsStrings takes a list of strings, which can be empty.
var AsStrings = AsList[string](cty.String, `a list of strings such as ["a", "b"]`)

// AsNames takes a list of names that is not empty.
func AsNames(v cty.Value) ([]string, error) {
	list, err := AsStrings(v)
	if err == nil && (len(list) == 0 || slices.Contains(list, "")) {
		err = errors.New("the list or a name in it is empty; leave the attribute out, or set it to null to undo a default")
	}
	return list, err
}

// AsTopicGlobs takes a list of globs, or one.
func AsTopicGlobs(v cty.Value) ([]string, error) {
	if v.Type() == cty.String {
		v = cty.ListVal([]cty.Value{v})
	}
	return AsNames(v)
}

// AsBrokers takes a list of broker ids that is not empty.
func AsBrokers(v cty.Value) ([]state.BrokerID, error) {
	list, err := AsList[state.BrokerID](cty.Number, "a list of broker ids such as [1, 2]")(v)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, errors.New("the list is empty; leave it out, or set it to null to undo a default")
	}
	if slices.Min(list) < 0 {
		return nil, errors.New("broker ids are 0 or more")
	}
	return list, nil
}

// ParseID reads the id of a broker or partition. It refuses "07", so that two different
// labels or keys cannot mean the same id.
func ParseID(text string) (id int32, ok bool) {
	n, err := strconv.ParseUint(text, 10, 31)
	return int32(n), err == nil && strconv.FormatUint(n, 10) == text
}

// JoinFirstErrors returns one error with a line for each of the first five, or nil.
func JoinFirstErrors(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	var lines []string
	for _, err := range errs {
		lines = append(lines, phrase.Sentence(err))
	}
	return errors.New(phrase.Lines(lines, 5))
}

// AsFields takes an object that has only these attributes, and returns those that are not null.
func AsFields(v cty.Value, names ...string) (map[string]string, error) {
	out, err := As[map[string]*string](v, cty.Map(cty.String), "an object with "+english.WordSeries(names, "and"))
	if err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(out)) {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("the object can have only %s.%s", english.WordSeries(names, "and"), phrase.DidYouMean(name, names))
		}
		if text := out[name]; text != nil {
			texts[name] = *text
		}
	}
	return texts, nil
}

// AsEach takes a list of strings that is not empty, and converts each.
func AsEach[T any](convert func(string) (T, error)) func(cty.Value) ([]T, error) {
	return func(v cty.Value) (out []T, err error) {
		texts, err := AsStrings(v)
		if err == nil && len(texts) == 0 {
			err = errors.New("the list is empty, so the block has no effect. Remove the block")
		}
		for _, text := range texts {
			item, invalid := convert(text)
			if invalid != nil {
				return nil, invalid
			}
			out = append(out, item)
		}
		return out, err
	}
}
