package command

import (
	"io/fs"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/stretchr/testify/assert"
)

func TestOnlyALargeContainerHasRoomForGarbage(t *testing.T) {
	assert.False(t, hasRoomForGarbage(64<<20, nil))
	assert.False(t, hasRoomForGarbage(512<<20, nil))
	assert.False(t, hasRoomForGarbage(0, fs.ErrPermission), "the limit is unknown")
	assert.True(t, hasRoomForGarbage(1<<30, nil))
	assert.True(t, hasRoomForGarbage(0, memlimit.ErrNoLimit))
}
