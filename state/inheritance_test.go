package state

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAFixedOverrideProvesNothingAboutRetention(t *testing.T) {
	fixed := ConfigValue{Value: "2", Source: SourceStatic, Fixed: true}
	topic := Topic{
		Name: "a",
		Config: map[string]ConfigValue{
			RetentionMs: fixed, MinISRConfig: fixed, RetentionBytes: {Value: "2", Source: SourceStatic},
		},
	}
	in := NewInheritance(&Snapshot{Topics: []Topic{topic}})
	for key, want := range map[string]bool{RetentionMs: false, MinISRConfig: true, RetentionBytes: true} {
		t.Run(key, func(t *testing.T) {
			_, known := in.Inherited(key)
			assert.Equal(t, want, known)
		})
	}
}
