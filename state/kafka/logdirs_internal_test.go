package kafka

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
)

func TestTheSizeOfAFileSystemWithoutALimitIsUnknown(t *testing.T) {
	assert.Equal(t, state.Size{}, sizeOf(math.MaxInt64))
	assert.Equal(t, state.KnownSize(1e15), sizeOf(1e15))
}
