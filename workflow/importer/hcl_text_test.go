package importer

import (
	"testing"

	"ballast/config/hclfile"
)

func TestARatioThatIsNotANumberIsWrittenInQuotes(t *testing.T) {
	if got := hclfile.ValueText(configLiteral("min.cleanable.dirty.ratio", "NaN")); got != `"NaN"` {
		t.Errorf(`NaN is written as %s, want "NaN"`, got)
	}
}
