package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"

	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// standardFunctions come from cty. Those that could exhaust the memory or the
// stack are limited.
var standardFunctions = map[string]function.Function{
	"abs":             stdlib.AbsoluteFunc,
	"can":             tryfunc.CanFunc,
	"ceil":            stdlib.CeilFunc,
	"chomp":           stdlib.ChompFunc,
	"chunklist":       stdlib.ChunklistFunc,
	"coalesce":        stdlib.CoalesceFunc,
	"coalescelist":    stdlib.CoalesceListFunc,
	"compact":         stdlib.CompactFunc,
	"concat":          stdlib.ConcatFunc,
	"contains":        stdlib.ContainsFunc,
	"csvdecode":       stdlib.CSVDecodeFunc,
	"distinct":        stdlib.DistinctFunc,
	"element":         stdlib.ElementFunc,
	"flatten":         stdlib.FlattenFunc,
	"floor":           stdlib.FloorFunc,
	"join":            stdlib.JoinFunc,
	"jsonencode":      stdlib.JSONEncodeFunc,
	"keys":            stdlib.KeysFunc,
	"length":          stdlib.LengthFunc,
	"log":             stdlib.LogFunc,
	"lookup":          stdlib.LookupFunc,
	"lower":           stdlib.LowerFunc,
	"max":             stdlib.MaxFunc,
	"merge":           stdlib.MergeFunc,
	"min":             stdlib.MinFunc,
	"parseint":        stdlib.ParseIntFunc,
	"pow":             stdlib.PowFunc,
	"range":           stdlib.RangeFunc,
	"regex":           stdlib.RegexFunc,
	"regexall":        stdlib.RegexAllFunc,
	"regexreplace":    stdlib.RegexReplaceFunc,
	"replace":         stdlib.ReplaceFunc,
	"reverse":         stdlib.ReverseListFunc,
	"setintersection": stdlib.SetIntersectionFunc,
	"setsubtract":     stdlib.SetSubtractFunc,
	"setunion":        stdlib.SetUnionFunc,
	"signum":          stdlib.SignumFunc,
	"slice":           stdlib.SliceFunc,
	"sort":            stdlib.SortFunc,
	"split":           stdlib.SplitFunc,
	"strlen":          stdlib.StrlenFunc,
	"strrev":          stdlib.ReverseFunc,
	"substr":          stdlib.SubstrFunc,
	"title":           stdlib.TitleFunc,
	"tobool":          stdlib.MakeToFunc(cty.Bool),
	"tolist":          stdlib.MakeToFunc(cty.List(cty.DynamicPseudoType)),
	"tomap":           stdlib.MakeToFunc(cty.Map(cty.DynamicPseudoType)),
	"toset":           stdlib.MakeToFunc(cty.Set(cty.DynamicPseudoType)),
	"tostring":        stdlib.MakeToFunc(cty.String),
	"trim":            stdlib.TrimFunc,
	"trimprefix":      stdlib.TrimPrefixFunc,
	"trimspace":       stdlib.TrimSpaceFunc,
	"trimsuffix":      stdlib.TrimSuffixFunc,
	"try":             tryfunc.TryFunc,
	"upper":           stdlib.UpperFunc,
	"values":          stdlib.ValuesFunc,
	"zipmap":          stdlib.ZipmapFunc,

	"format":     withCheck(stdlib.FormatFunc, checkFormat),
	"formatlist": withCheck(stdlib.FormatListFunc, checkFormat),
	"indent":     withCheck(stdlib.IndentFunc, checkIndent),
	"jsondecode": withCheck(stdlib.JSONDecodeFunc, checkJSON),
	"tonumber":   withCheck(stdlib.MakeToFunc(cty.Number), func(args []cty.Value) error { return checkText(textOf(args[0])) }),
	"setproduct": withCheck(stdlib.SetProductFunc, checkProduct),
}

// functions returns all functions of the language but env, which only the cluster block has.
// file reads within a folder, as in fileFunction.
func (l *loader) functions(folder string) map[string]function.Function {
	out := map[string]function.Function{
		"file":           l.fileFunction(folder, noSecrets),
		"partitions_for": partitionsFor,
		"startswith":     stringPredicate(strings.HasPrefix),
		"endswith":       stringPredicate(strings.HasSuffix),
		"sum":            sum,
	}
	maps.Copy(out, standardFunctions)
	for name, cost := range functionCosts {
		out[name] = withCheck(out[name], func(args []cty.Value) error { return l.budget.spend(cost(args)) })
	}
	for name, call := range regexCalls {
		out[name] = withCost(out[name], func(args []cty.Value) error { return l.budget.spendOnRegex(call, args) })
	}
	return out
}

// fileFunction reads a text file within a folder, such as "teams/a/", or "" for the whole
// configuration. Paths are always relative to the configuration's directory.
func (l *loader) fileFunction(folder string, r reach) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "path", Type: cty.String}},
		Type:   function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if err := l.budget.spend(fileCost); err != nil {
				return cty.NilVal, err
			}
			path, err := l.resolvePath(folder, args[0].AsString())
			if err != nil {
				return cty.NilVal, err
			}
			src, err := readRegular(path)
			if err = cmp.Or(err, l.budget.spend(len(src)/2)); err != nil {
				return cty.NilVal, err
			}
			if r != allSecrets && credentialText.Match(src) {
				return cty.NilVal, fmt.Errorf("%s has credentials, which only the cluster block can read", quote(args[0].AsString()))
			}
			return cty.StringVal(string(src)), checkText(string(src))
		},
	})
}

func stringPredicate(test func(s, part string) bool) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "text", Type: cty.String}, {Name: "part", Type: cty.String}},
		Type:   function.StaticReturnType(cty.Bool),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			return cty.BoolVal(test(args[0].AsString(), args[1].AsString())), nil
		},
	})
}

// partitionsFor returns how many partitions a target throughput needs. The slower one of
// producer and consumer limits each partition.
var partitionsFor = function.New(&function.Spec{
	Params: []function.Parameter{
		{Name: "target", Type: cty.DynamicPseudoType},
		{Name: "producer", Type: cty.DynamicPseudoType},
		{Name: "consumer", Type: cty.DynamicPseudoType},
	},
	Type: function.StaticReturnType(cty.Number),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		var rates [3]float64
		for i, arg := range args {
			rate, err := asRate(arg)
			if err != nil {
				return cty.NilVal, function.NewArgError(i, err)
			}
			if rate <= 0 {
				return cty.NilVal, function.NewArgErrorf(i, "the rate must be more than 0")
			}
			rates[i] = rate
		}
		const roundingError = 1e-9 // must not add a partition
		const maxExactInteger = 1 << 53
		perPartition := min(rates[1], rates[2])
		partitions := math.Ceil(rates[0]/perPartition - roundingError)
		return cty.NumberFloatVal(min(partitions, maxExactInteger)), nil
	},
})

// asRate takes a number, or a rate such as "50MB/s", which it returns in bytes per second.
func asRate(v cty.Value) (float64, error) {
	if number, err := as[float64](v, cty.Number, "a number"); err == nil {
		return number, nil
	}
	text, err := asText(v)
	if err != nil {
		return 0, err
	}
	rate, err := ParseRate(text)
	return float64(rate), err
}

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

// withCost is withCheck for a check that is expensive itself: it runs once per call.
func withCost(f function.Function, pay func([]cty.Value) error) function.Function {
	return function.New(&function.Spec{
		Params:   f.Params(),
		VarParam: f.VarParam(),
		Type:     function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if err := pay(args); err != nil {
				return cty.NilVal, err
			}
			return f.Call(args)
		},
	})
}

// textOf returns the text of an argument, "" if it is not a known text.
func textOf(v cty.Value) string {
	if v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}
