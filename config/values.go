package config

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

// convertValue converts a value to a type of the language and then to a Go type. If that
// is not possible, the error says what to use.
func convertValue[T any](v cty.Value, t cty.Type, use string) (out T, err error) {
	v, err = convert.Convert(v, t)
	if err == nil {
		err = gocty.FromCtyValue(v, &out)
	}
	if err != nil {
		return out, errors.New("use " + use)
	}
	return out, nil
}

// asText takes a string, or a number or a bool as text.
func asText(v cty.Value) (string, error) { return convertValue[string](v, cty.String, "a string") }

// asBool takes true or false.
func asBool(v cty.Value) (bool, error) { return convertValue[bool](v, cty.Bool, "true or false") }

// asNonEmptyText takes a text that is not empty.
func asNonEmptyText(v cty.Value) (string, error) {
	s, err := asText(v)
	if err == nil && s == "" {
		err = errors.New("it is empty; leave it out, or check the source of the value")
	}
	return s, err
}

// asInteger takes whole numbers of a range.
func asInteger(low, high int) func(cty.Value) (int, error) {
	return func(v cty.Value) (int, error) {
		use := fmt.Sprintf("a whole number from %d to %d", low, high)
		n, err := convertValue[int](v, cty.Number, use)
		if err == nil && (n < low || n > high) {
			err = errors.New("use " + use)
		}
		return n, err
	}
}

// asDecimal takes numbers of a range.
func asDecimal(low, high float64) func(cty.Value) (float64, error) {
	return func(v cty.Value) (float64, error) {
		use := fmt.Sprintf("a number from %v to %v", low, high)
		f, err := convertValue[float64](v, cty.Number, use)
		if err == nil && (f < low || f > high) {
			err = errors.New("use " + use)
		}
		return f, err
	}
}

// asOneOf takes one of some words.
func asOneOf[T ~string](words ...T) func(cty.Value) (T, error) {
	return func(v cty.Value) (T, error) {
		s, err := asText(v)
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

// asBytes takes a number of bytes, or a size with its unit.
func asBytes(v cty.Value) (int64, error) {
	if v.Type() == cty.String {
		return units.ParseBytes(v.AsString())
	}
	const use = `a size such as "500GB"`
	n, err := convertValue[int64](v, cty.Number, use)
	if err == nil && n < 0 {
		err = errors.New("use " + use)
	}
	return n, err
}

// asList takes a list without duplicates, which can be empty.
func asList[T comparable](t cty.Type, use string) func(cty.Value) ([]T, error) {
	return func(v cty.Value) ([]T, error) {
		list, err := convertValue[[]T](v, cty.List(t), use)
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

// asStrings takes a list of strings, which can be empty.
var asStrings = asList[string](cty.String, `a list of strings such as ["a", "b"]`)

// asNames takes a list of names that is not empty.
func asNames(v cty.Value) ([]string, error) {
	list, err := asStrings(v)
	if err == nil && (len(list) == 0 || slices.Contains(list, "")) {
		err = errors.New("the list or a name in it is empty; leave the attribute out, or set it to null to undo a default")
	}
	return list, err
}

// asTopicGlobs takes a list of globs, or one.
func asTopicGlobs(v cty.Value) ([]string, error) {
	if v.Type() == cty.String {
		v = cty.ListVal([]cty.Value{v})
	}
	return asNames(v)
}

// asBrokers takes a list of broker ids that is not empty.
func asBrokers(v cty.Value) ([]state.BrokerID, error) {
	list, err := asList[state.BrokerID](cty.Number, "a list of broker ids such as [1, 2]")(v)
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

// parseID reads the id of a broker or partition. It refuses "07", so that two different
// labels or keys cannot mean the same id.
func parseID(text string) (id int32, ok bool) {
	n, err := strconv.ParseUint(text, 10, 31)
	return int32(n), err == nil && strconv.FormatUint(n, 10) == text
}

// joinFirstErrors returns one error with a line for each of the first five, or nil.
func joinFirstErrors(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	var lines []string
	for _, err := range errs {
		lines = append(lines, phrase.Sentence(err))
	}
	return errors.New(phrase.Lines(lines, 5))
}

// asFields takes an object that has only these attributes, and returns those that are not null.
func asFields(v cty.Value, names ...string) (map[string]string, error) {
	out, err := convertValue[map[string]*string](v, cty.Map(cty.String), "an object with "+english.WordSeries(names, "and"))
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

// asEach takes a list of strings that is not empty, and converts each.
func asEach[T any](convert func(string) (T, error)) func(cty.Value) ([]T, error) {
	return func(v cty.Value) (out []T, err error) {
		texts, err := asStrings(v)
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
