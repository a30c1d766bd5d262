package config

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/internal/budget"
)

func TestThePaddingOfEachRowIsChargedBeforeTheCall(t *testing.T) {
	const verbs, rows, width = 100, 50, 999
	column := cty.ListVal(slices.Repeat([]cty.Value{cty.StringVal("1")}, rows))
	for _, verb := range []string{"%999[1]s", "%-999[1]s", "%.999[1]f"} {
		t.Run(verb, func(t *testing.T) {
			layout := cty.StringVal(strings.Repeat(verb, verbs))
			charged := functionCosts["formatlist"]([]cty.Value{layout, column}) * budget.BytesPerUnit
			assert.GreaterOrEqual(t, charged, verbs*rows*width)
		})
	}
}

func TestFormatListIsChargedForAWholeMapInEveryRow(t *testing.T) {
	const entries, rows, valueBytes = 200, 200, 100
	values := map[string]cty.Value{}
	for i := range entries {
		values[strconv.Itoa(i)] = cty.StringVal(strings.Repeat("x", valueBytes))
	}
	column := cty.ListVal(slices.Repeat([]cty.Value{cty.StringVal("1")}, rows))
	for name, arg := range map[string]cty.Value{"a map": cty.MapVal(values), "an object": cty.ObjectVal(values)} {
		t.Run(name, func(t *testing.T) {
			charged := functionCosts["formatlist"]([]cty.Value{cty.StringVal("%v%s"), arg, column}) * budget.BytesPerUnit
			assert.GreaterOrEqual(t, charged, rows*entries*valueBytes)
		})
	}
}

func TestToMapIsChargedForComparingItsElements(t *testing.T) {
	attributes := map[string]cty.Value{}
	for i := range 1000 {
		attributes[strconv.Itoa(i)] = cty.True
	}
	tomap := pureFunctions(&budget.Budget{Left: 10 * len(attributes)}, &misleading{})["tomap"]
	_, err := tomap.Call([]cty.Value{cty.ObjectVal(attributes)})
	require.Error(t, err, "tomap compares all pairs of 1000 elements, but pays at most 10 units per element")
}

func TestTheLargestElementIsMeasuredOnlyOnce(t *testing.T) {
	small := slices.Repeat([]cty.Value{cty.True}, 200)
	large := []cty.Value{cty.ListVal(small)}
	allocations := func(elements []cty.Value) float64 {
		return testing.AllocsPerRun(1, func() { largestElement(cty.TupleVal(elements)) })
	}
	first, last := allocations(slices.Concat(large, small)), allocations(slices.Concat(small, large))
	assert.LessOrEqual(t, first, 2*last)
}
