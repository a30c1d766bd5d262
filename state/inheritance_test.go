package state

import "testing"

func TestAFixedOverrideProvesNothingAboutRetention(t *testing.T) {
	fixed := ConfigValue{Value: "2", Source: SourceStatic, Fixed: true}
	topic := Topic{Name: "a", Config: map[string]ConfigValue{RetentionMs: fixed, MinISRConfig: fixed, RetentionBytes: {Value: "2", Source: SourceStatic}}}
	in := NewInheritance(&Snapshot{Topics: []Topic{topic}})
	for key, want := range map[string]bool{RetentionMs: false, MinISRConfig: true, RetentionBytes: true} {
		if _, known := in.Inherited(key); known != want {
			t.Errorf("%s: known is %t, want %t", key, known, want)
		}
	}
}
