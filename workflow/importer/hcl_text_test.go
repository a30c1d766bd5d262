package importer

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config/hclfile"
)

func TestARatioThatIsNotANumberIsWrittenInQuotes(t *testing.T) {
	assert.Equal(t, `"NaN"`, hclfile.ValueText(configLiteral("min.cleanable.dirty.ratio", "NaN")))
}
