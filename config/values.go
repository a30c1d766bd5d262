package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/gocty"

	"ballast/internal/phrase"
	"ballast/state"
)

// The functions here convert the values of attributes for read. They are given
// known values. Errors say what to write. Those for the cluster
// block do not quote the value, which can be a misplaced password.

// as converts a value to a type of the language and then to a Go type. If that
// is not possible, the error says what to use.
func as[T any](v cty.Value, t cty.Type, use string) (out T, err error) {
	v, err = convert.Convert(v, t)
	if err == nil {
		err = gocty.FromCtyValue(v, &out)
	}
	if err != nil {
		return out, errors.New("use " + use)
	}
	return out, nil
}

func asText(v cty.Value) (string, error) { return as[string](v, cty.String, "a string") }
func asBool(v cty.Value) (bool, error)   { return as[bool](v, cty.Bool, "true or false") }

// asNonEmptyText takes a text that is not empty.
func asNonEmptyText(v cty.Value) (string, error) {
	s, err := asText(v)
	if err == nil && s == "" {
		err = errors.New("it is empty; leave it out, or check the source of the value")
	}
	return s, err
}

// asJournalTopic takes the name of a topic that is not known to belong to another program.
func asJournalTopic(v cty.Value) (string, error) {
	name, err := asText(v)
	if err != nil {
		return "", err
	}
	if kind, _ := SpecialTopicOf(name); kind != nil {
		return "", fmt.Errorf("this topic belongs to %s and is not a journal; use another name, such as %q", kind.Owner, DefaultJournalTopic)
	}
	return name, CheckTopicName(name)
}

// integer takes whole numbers of a range.
func integer(low, high int) func(cty.Value) (int, error) {
	return func(v cty.Value) (int, error) {
		use := fmt.Sprintf("a whole number from %d to %d", low, high)
		n, err := as[int](v, cty.Number, use)
		if err == nil && (n < low || n > high) {
			err = errors.New("use " + use)
		}
		return n, err
	}
}

// decimal takes numbers of a range.
func decimal(low, high float64) func(cty.Value) (float64, error) {
	return func(v cty.Value) (float64, error) {
		use := fmt.Sprintf("a number from %v to %v", low, high)
		f, err := as[float64](v, cty.Number, use)
		if err == nil && (f < low || f > high) {
			err = errors.New("use " + use)
		}
		return f, err
	}
}

// oneOf takes one of some words.
func oneOf[T ~string](words ...T) func(cty.Value) (T, error) {
	return func(v cty.Value) (T, error) {
		s, err := asText(v)
		if err != nil || slices.Contains(words, T(s)) {
			return T(s), err
		}
		var names, quoted []string
		for _, w := range words {
			names = append(names, string(w))
			quoted = append(quoted, quote(string(w)))
		}
		return "", fmt.Errorf("use %s.%s", english.WordSeries(quoted, "or"), didYouMean(s, names))
	}
}

// asBytes takes a number of bytes, or a size with its unit.
func asBytes(v cty.Value) (int64, error) {
	if v.Type() == cty.String {
		return ParseBytes(v.AsString())
	}
	const use = `a size such as "500GB"`
	n, err := as[int64](v, cty.Number, use)
	if err == nil && n < 0 {
		err = errors.New("use " + use)
	}
	return n, err
}

// asSeconds takes a duration such as "30m".
func asSeconds(v cty.Value) (Seconds, error) {
	s, err := asText(v)
	if err != nil {
		return 0, err
	}
	d, err := ParseDuration(s)
	return Seconds(d.Seconds()), err
}

// positive refuses zero.
func positive[T int64 | Seconds](convert func(cty.Value) (T, error)) func(cty.Value) (T, error) {
	return func(v cty.Value) (T, error) {
		n, err := convert(v)
		if err == nil && n == 0 {
			err = errors.New("it must be more than 0")
		}
		return n, err
	}
}

// asList takes a list without duplicates, which can be empty.
func asList[T comparable](t cty.Type, use string) func(cty.Value) ([]T, error) {
	return func(v cty.Value) ([]T, error) {
		list, err := as[[]T](v, cty.List(t), use)
		seen := map[T]bool{}
		for _, item := range list {
			if seen[item] {
				return nil, fmt.Errorf("%s is in the list twice", quote(fmt.Sprint(item)))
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

// asAddresses takes a list of HOST:PORT.
func asAddresses(v cty.Value) ([]string, error) {
	list, err := asNames(v)
	for i, address := range list {
		if CheckAddress(address) != nil {
			return nil, fmt.Errorf("address %d is not HOST:PORT; credentials go into a sasl block", i+1)
		}
	}
	return list, err
}

// CheckAddress returns an error if an address is not HOST:PORT.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	n, badPort := strconv.ParseUint(port, 10, 16)
	if err != nil || host == "" || badPort != nil || n == 0 || strings.ContainsAny(host, "@/ ") {
		return fmt.Errorf("%s is not HOST:PORT", quote(address))
	}
	return nil
}

// asPerRack takes a map of numbers of replicas by rack.
func asPerRack(v cty.Value) (map[string]int, error) {
	out, err := as[map[string]int](v, cty.Map(cty.Number), "a map such as { r1 = 2, r2 = 1 }")
	for _, n := range out {
		if n < 0 || n > maxReplicas {
			return nil, fmt.Errorf("use whole numbers from 0 to %d", maxReplicas)
		}
	}
	if err == nil && len(out) == 0 {
		err = errors.New("the map is empty, so no rack could hold a replica")
	}
	return out, err
}

// asPins takes a map of lists of broker ids by partition. It reports all
// mistakes at once.
func asPins(v cty.Value) (map[int32][]state.BrokerID, error) {
	if !v.Type().IsObjectType() && !v.Type().IsMapType() {
		return nil, errors.New(`use a map such as { "0" = [1, 4, 7] }`)
	}
	out := map[int32][]state.BrokerID{}
	var errs []error
	for it := v.ElementIterator(); it.Next(); {
		key, list := it.Element()
		partition, isValid := parseID(key.AsString())
		if !isValid {
			errs = append(errs, fmt.Errorf("%s is not a partition", quote(key.AsString())))
			continue
		}
		brokers, err := asBrokers(list)
		if err != nil {
			errs = append(errs, fmt.Errorf("partition %d: %w", partition, err))
		}
		out[partition] = brokers
	}
	return out, joinFirstErrors(errs)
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
		lines = append(lines, sentence(err))
	}
	return errors.New(phrase.Lines(lines, 5))
}

// asThrottle takes a rate or "none".
func asThrottle(v cty.Value) (Throttle, error) {
	if !v.Type().IsPrimitiveType() {
		return Throttle{}, errors.New(`write the highest rate that copies can use, such as throttle = "500MB/s". ` +
			"Apply starts lower, and slows down if writes are delayed by more than max_write_delay")
	}
	s, err := asText(v)
	if err != nil {
		return Throttle{}, err
	}
	return ParseThrottle(s)
}

// asWriteDelay takes a duration such as "100ms", or "none", which is 0.
func asWriteDelay(v cty.Value) (Seconds, error) {
	if s, err := asText(v); err == nil && s == "none" {
		return 0, nil
	}
	delay, err := asSeconds(v)
	if err != nil || delay < 0.01 || delay > 10 {
		return 0, errors.New(`use a duration from "10ms" to "10s", or "none"`)
	}
	return delay, nil
}

// asElections takes an object with count and every.
func asElections(v cty.Value) (Elections, error) {
	out := DefaultApply().Elections
	fields, err := asFields(v, "count", "every")
	if err == nil && fields["count"] != "" {
		out.Count, err = integer(1, 100_000)(cty.StringVal(fields["count"]))
	}
	if err == nil && fields["every"] != "" {
		out.Every, err = asSeconds(cty.StringVal(fields["every"]))
	}
	return out, err
}

// asFields takes an object that has only these attributes, and returns those that are not null.
func asFields(v cty.Value, names ...string) (map[string]string, error) {
	out, err := as[map[string]*string](v, cty.Map(cty.String), "an object with "+english.WordSeries(names, "and"))
	if err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(out)) {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("the object can have only %s.%s", english.WordSeries(names, "and"), didYouMean(name, names))
		}
		if text := out[name]; text != nil {
			texts[name] = *text
		}
	}
	return texts, nil
}
