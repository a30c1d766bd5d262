package command

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/internal/phrase"
)

func TestPrintedTargetsCanBePasted(t *testing.T) {
	want := []string{"topic.a:retention.ms", "principal.User:CN=it's me,OU=eu", "topic.b-target", "topic.c*"}
	flags := phrase.ShellLine(phrase.TargetFlags(want)...)
	for name, pasted := range map[string]string{
		"the flags":              flags,
		"without the first flag": flags[len("-target "):],
		"the whole command":      "ballast apply " + flags + " -cluster prod kafka",
	} {
		t.Run(name, func(t *testing.T) { assert.ElementsMatch(t, want, splitTargets(withoutFlags(pasted))) })
	}
}

func TestAPastedTextWithoutTargetsDoesNotSelectEverything(t *testing.T) {
	for _, pasted := range []string{"-target", "-target ''", "-target ,", "ballast apply kafka"} {
		t.Run(pasted, func(t *testing.T) { assert.NotEmpty(t, splitTargets(withoutFlags(pasted))) })
	}
}
