package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// standardFunctions come from cty. Those that could exhaust the memory or the
// stack are limited.
var standardFunctions = map[string]function.Function{
	"abs": stdlib.AbsoluteFunc, "ceil": stdlib.CeilFunc, "floor": stdlib.FloorFunc, "log": stdlib.LogFunc,
	"max": stdlib.MaxFunc, "min": stdlib.MinFunc, "parseint": stdlib.ParseIntFunc, "pow": stdlib.PowFunc, "signum": stdlib.SignumFunc,
	"chomp": stdlib.ChompFunc, "join": stdlib.JoinFunc, "lower": stdlib.LowerFunc, "regex": stdlib.RegexFunc,
	"regexall": stdlib.RegexAllFunc, "regexreplace": stdlib.RegexReplaceFunc, "replace": stdlib.ReplaceFunc, "split": stdlib.SplitFunc,
	"strlen": stdlib.StrlenFunc, "strrev": stdlib.ReverseFunc, "substr": stdlib.SubstrFunc, "title": stdlib.TitleFunc, "trim": stdlib.TrimFunc,
	"trimprefix": stdlib.TrimPrefixFunc, "trimspace": stdlib.TrimSpaceFunc, "trimsuffix": stdlib.TrimSuffixFunc, "upper": stdlib.UpperFunc,
	"chunklist": stdlib.ChunklistFunc, "coalesce": stdlib.CoalesceFunc, "coalescelist": stdlib.CoalesceListFunc,
	"compact": stdlib.CompactFunc, "concat": stdlib.ConcatFunc, "contains": stdlib.ContainsFunc, "distinct": stdlib.DistinctFunc,
	"element": stdlib.ElementFunc, "flatten": stdlib.FlattenFunc, "keys": stdlib.KeysFunc, "length": stdlib.LengthFunc,
	"lookup": stdlib.LookupFunc, "merge": stdlib.MergeFunc, "range": stdlib.RangeFunc, "reverse": stdlib.ReverseListFunc,
	"setintersection": stdlib.SetIntersectionFunc, "setsubtract": stdlib.SetSubtractFunc, "setunion": stdlib.SetUnionFunc,
	"slice": stdlib.SliceFunc, "sort": stdlib.SortFunc, "values": stdlib.ValuesFunc, "zipmap": stdlib.ZipmapFunc,
	"csvdecode": stdlib.CSVDecodeFunc, "jsonencode": stdlib.JSONEncodeFunc,
	"tobool": stdlib.MakeToFunc(cty.Bool), "tostring": stdlib.MakeToFunc(cty.String),
	"tolist": stdlib.MakeToFunc(cty.List(cty.DynamicPseudoType)), "toset": stdlib.MakeToFunc(cty.Set(cty.DynamicPseudoType)),
	"tomap": stdlib.MakeToFunc(cty.Map(cty.DynamicPseudoType)),
	"try":   tryfunc.TryFunc, "can": tryfunc.CanFunc,
	"format":     withCheck(stdlib.FormatFunc, checkFormat),
	"formatlist": withCheck(stdlib.FormatListFunc, checkFormat),
	"indent":     withCheck(stdlib.IndentFunc, checkIndent),
	"jsondecode": withCheck(stdlib.JSONDecodeFunc, checkJSON),
	"tonumber":   withCheck(stdlib.MakeToFunc(cty.Number), func(args []cty.Value) error { return checkText(textOf(args[0])) }),
	"setproduct": withCheck(stdlib.SetProductFunc, checkProduct),
}

// functions returns all functions of the language.
func (l *loader) functions() map[string]function.Function {
	out := map[string]function.Function{
		"env":            l.envFunction(l.missingEnv),
		"file":           l.fileFunction(),
		"sensitive":      sensitive,
		"partitions_for": partitionsFor,
		"startswith":     textTest(strings.HasPrefix),
		"endswith":       textTest(strings.HasSuffix),
		"sum":            sum,
	}
	maps.Copy(out, standardFunctions)
	for name, cost := range functionCosts {
		out[name] = withCheck(out[name], func(args []cty.Value) error { return l.budget.spend(cost(args)) })
	}
	return out
}

// envFunction reads an environment variable: env(name) or env(name, default).
func (l *loader) envFunction(missing func(name string) (cty.Value, error)) function.Function {
	return function.New(&function.Spec{
		Params:   []function.Parameter{{Name: "name", Type: cty.String}},
		VarParam: &function.Parameter{Name: "default", Type: cty.String},
		Type:     function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			name := args[0].AsString()
			if len(args) > 2 {
				return cty.NilVal, errors.New("env takes a name and a default")
			}
			if value, ok := l.options.Env(name); ok && l.allowsEnv(name) {
				return cty.StringVal(value).Mark(envMark(name)), checkText(value)
			}
			if len(args) == 2 {
				return args[1], nil
			}
			return missing(name)
		},
	})
}

func (l *loader) allowsEnv(name string) bool {
	return !l.options.Offline || slices.Contains(l.options.AllowEnv, name)
}

func (l *loader) missingEnv(name string) (cty.Value, error) {
	if !l.allowsEnv(name) {
		return cty.NilVal, fmt.Errorf("without a cluster, env reads only the variables that -allow-env names. Add -allow-env %s, or a default: env(%s, \"…\")", name, quote(name))
	}
	return cty.NilVal, fmt.Errorf("the environment variable %s is not set. Set it, or add a default: env(%s, \"…\")", name, quote(name))
}

// fileFunction reads a text file of the configuration's directory.
func (l *loader) fileFunction() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "path", Type: cty.String}},
		Type:   function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			path, err := l.inside(args[0].AsString())
			if err != nil {
				return cty.NilVal, err
			}
			src, err := readRegular(path)
			if err != nil {
				return cty.NilVal, err
			}
			text := cty.StringVal(string(src))
			if credentialText.Match(src) {
				text = text.Mark(sensitiveMark)
				l.credentials.fileWasRead = true
			}
			return text, checkText(string(src))
		},
	})
}

// inside returns the path of a file in the configuration's directory, and
// an error for any other file: a configuration can come from a stranger.
func (l *loader) inside(path string) (string, error) {
	outside := fmt.Errorf("%s is hidden or outside of the configuration's directory. Pass its content in a variable", quote(path))
	if !filepath.IsAbs(path) {
		path = filepath.Join(l.dir, path)
	}
	if !within(l.dir, path) {
		return "", outside
	}
	return path, CheckFile(l.dir, path)
}

// within reports whether a path is below a directory. Hidden files are not:
// .git/config can hold credentials. Names that begin with two dots are how
// Kubernetes mounts files.
func within(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	if err != nil || !filepath.IsLocal(relative) {
		return false
	}
	for _, name := range strings.Split(filepath.ToSlash(relative), "/") {
		if strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "..") {
			return false
		}
	}
	return true
}

// sensitive marks a value, so that nothing shows it.
var sensitive = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowNull: true, AllowUnknown: true, AllowMarked: true, AllowDynamicType: true}},
	Type:   func(args []cty.Value) (cty.Type, error) { return args[0].Type(), nil },
	Impl:   func(args []cty.Value, _ cty.Type) (cty.Value, error) { return args[0].Mark(sensitiveMark), nil },
})

func textTest(test func(s, part string) bool) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "text", Type: cty.String}, {Name: "part", Type: cty.String}},
		Type:   function.StaticReturnType(cty.Bool),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			return cty.BoolVal(test(args[0].AsString(), args[1].AsString())), nil
		},
	})
}

// partitionsFor returns how many partitions a throughput needs if one partition
// takes what a producer and a consumer manage. Rates are texts such as "50MB/s"
// or numbers of one unit.
var partitionsFor = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "target", Type: cty.DynamicPseudoType}, {Name: "producer", Type: cty.DynamicPseudoType}, {Name: "consumer", Type: cty.DynamicPseudoType}},
	Type:   function.StaticReturnType(cty.Number),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		var rates [3]float64
		for i, a := range args {
			rate, err := as[float64](a, cty.Number, "a number")
			if err != nil {
				var text string
				if text, err = asText(a); err == nil {
					var n int64
					n, err = ParseRate(text)
					rate = float64(n)
				}
			}
			if err == nil && rate <= 0 {
				err = errors.New("the rate must be more than 0")
			}
			if err != nil {
				return cty.NilVal, function.NewArgError(i, err)
			}
			rates[i] = rate
		}
		return cty.NumberFloatVal(min(math.Ceil(rates[0]/min(rates[1], rates[2])-1e-9), 1<<53)), nil
	},
})

var sum = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "list", Type: cty.List(cty.Number)}},
	Type:   function.StaticReturnType(cty.Number),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		total := cty.Zero
		for _, n := range args[0].AsValueSlice() {
			if n.IsNull() {
				return cty.NilVal, errors.New("an element is null")
			}
			total = total.Add(n)
		}
		return total, nil
	},
})

// withCheck returns a function that checks its arguments first.
func withCheck(f function.Function, check func([]cty.Value) error) function.Function {
	return function.New(&function.Spec{
		Params:   f.Params(),
		VarParam: f.VarParam(),
		Type: func(args []cty.Value) (cty.Type, error) {
			if err := check(args); err != nil {
				return cty.NilType, err
			}
			return f.ReturnTypeForValues(args)
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) { return f.Call(args) },
	})
}

// textOf returns the text of an argument, "" if it is not a known text.
func textOf(v cty.Value) string {
	v, _ = v.Unmark()
	if v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}

// Limits of single functions.
const (
	maxPadding      = 1000    // spaces, of format and indent
	maxCombinations = 100_000 // of setproduct
)

var widthPattern = regexp.MustCompile(`%[^a-zA-Z%]*?([0-9]{4,}|\*)`)

func checkFormat(args []cty.Value) error {
	if len(args) > 0 && widthPattern.MatchString(textOf(args[0])) {
		return errors.New("a width or precision can have three digits, and cannot be *")
	}
	return nil
}

func checkIndent(args []cty.Value) error {
	n, _ := args[0].Unmark()
	if n.IsKnown() && !n.IsNull() && n.GreaterThan(cty.NumberIntVal(maxPadding)).True() {
		return errors.New("the limit is 1000 spaces")
	}
	return nil
}

func checkJSON(args []cty.Value) error {
	depth := 0
	for d := json.NewDecoder(strings.NewReader(textOf(args[0]))); ; {
		d.UseNumber()
		token, err := d.Token()
		if err != nil {
			return nil // the function reports it
		}
		switch t := token.(type) {
		case json.Delim:
			depth++
			if t == ']' || t == '}' {
				depth -= 2
			}
		case json.Number:
			if err := checkText(string(t)); err != nil {
				return err
			}
		}
		if depth > maxValueDepth {
			return fmt.Errorf("the JSON is nested more than %d levels deep", maxValueDepth)
		}
	}
}

func checkProduct(args []cty.Value) error {
	n := 1
	for _, a := range args {
		a, _ = a.Unmark()
		if a.IsNull() || !a.IsKnown() || !a.CanIterateElements() {
			return nil
		}
		if n *= max(1, a.LengthInt()); n > maxCombinations {
			return errors.New("the limit is 100000 combinations")
		}
	}
	return nil
}
