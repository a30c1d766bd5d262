package main

import (
	"strings"
	"testing"
)

func TestHelpHasExamplesThatWork(t *testing.T) {
	for _, command := range newApp().Commands {
		_, examples, _ := strings.Cut(command.Description, "Examples:\n")
		if examples == "" {
			t.Errorf("the help of %s has no example", command.Name)
		}
		for line := range strings.SplitSeq(examples, "\n") {
			example, _, _ := strings.Cut(line, "\t")
			_, typed, ok := strings.Cut(example, "ballast "+command.Name)
			if !ok {
				t.Errorf("the help of %s has the example %s", command.Name, example)
			}
			for word := range strings.FieldsSeq(typed) {
				name, isFlag := strings.CutPrefix(word, "-")
				if isFlag && findFlag(command, name) == nil {
					t.Errorf("%s has no -%s: %s", command.Name, name, example)
				}
			}
		}
	}
}

func TestHelpNamesDefaultsOnce(t *testing.T) {
	for _, command := range newApp().Commands {
		_, out, _ := ballast("help", command.Name)
		for line := range strings.SplitSeq(out, "\n") {
			emptyDefault := strings.Contains(line, "(default: 0s)") || strings.Contains(line, "(default: )")
			rawPlaceholder := strings.HasPrefix(line, "  -") && strings.Contains(line, "`")
			if strings.Count(line, "default:") > 1 || emptyDefault || rawPlaceholder {
				t.Errorf("the help of %s says %q", command.Name, line)
			}
		}
		if out == "" {
			t.Errorf("%s has no help", command.Name)
		}
	}
}
