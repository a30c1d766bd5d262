package config

import (
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"ballast/config/internal/budget"
)

func TestThePaddingOfEachRowIsChargedBeforeTheCall(t *testing.T) {
	const verbs, rows, width = 100, 50, 999
	column := cty.ListVal(slices.Repeat([]cty.Value{cty.StringVal("1")}, rows))
	for _, verb := range []string{"%999[1]s", "%-999[1]s", "%.999[1]f"} {
		layout := cty.StringVal(strings.Repeat(verb, verbs))
		charged := functionCosts["formatlist"]([]cty.Value{layout, column}) * budget.BytesPerUnit
		if built := verbs * rows * width; charged < built {
			t.Errorf("formatlist with %s builds %d bytes, but pays for only %d", verb, built, charged)
		}
	}
}
