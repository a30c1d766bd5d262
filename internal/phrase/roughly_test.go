package phrase

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRoughlyRoundsToTheLargestUnit(t *testing.T) {
	for d, want := range map[time.Duration]string{
		119 * time.Second: "119 seconds", 2 * time.Minute: "2 minutes", 149 * time.Minute: "2 hours",
		150 * time.Minute: "3 hours", 47 * time.Hour: "47 hours", 60 * time.Hour: "3 days",
	} {
		t.Run(d.String(), func(t *testing.T) {
			assert.Equal(t, want, Roughly(d))
		})
	}
}
