package config

import (
	"strings"
	"testing"

	"ballast/internal/phrase"
)

func TestShortFilesCannotAskForUnlimitedWork(t *testing.T) {
	const prelude = `
locals {
  r  = range(1000)
  kb = format("%999s", "")
  mb = replace(local.kb, " ", local.kb)
}
`
	for name, expression := range map[string]string{
		"nested loops":            `[for a in local.r : [for b in local.r : [for c in local.r : 1]]]`,
		"loops that keep nothing": `[for a in local.r : [for b in local.r : [for c in local.r : 1 if false]]]`,
		"loops of a template":     `"%{for a in local.r}%{for b in local.r}${local.kb}%{endfor}%{endfor}"`,
		"errors in loops":         `[for a in local.r : [for b in local.r : a.b]]`,
		"hidden by try":           `try([for a in local.r : local.mb], 1)`,
		"replace":                 `replace(local.mb, "", local.mb)`,
		"regexreplace":            `regexreplace(local.mb, ".", local.mb)`,
		"join":                    `join(local.mb, local.r)`,
		"split":                   `split("", "${local.mb}${local.mb}")`,
		"format":                  `format(replace(local.kb, " ", "%[1]s"), local.mb)`,
		"formatlist":              `formatlist("%s%s", local.r, local.mb)`,
		"indent":                  `indent(999, replace(local.mb, " ", "\n"))`,
		"setproduct":              `setproduct(local.r, [local.mb])`,
		"distinct":                `distinct(concat(local.r, local.r, local.r, local.r))`,
		"a huge number as text":   `format("%d", "1e${99999999}")`,
		"parseint":                `parseint(replace(local.mb, " ", "f"), 16)`,
		"toset":                   `toset(flatten([for a in range(25) : local.r]))`,
		"a huge number":           `"x${"1e${99999999}" + 0}"`,
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, prelude+"topic \"a\" { name = "+expression+" }\n")
			if l.Desired != nil || len(l.Diagnostics) != 1 || l.Diagnostics[0].Code != "too_expensive" {
				t.Errorf("got %.500s, want Desired = nil, len(Diagnostics) = 1 and Diagnostics[0].Code = %q", printed(t, l), "too_expensive")
			}
		})
	}
}

// A reference is not checked, so format("%d", local.x[1]) would never end.
func TestAHugeNumberCannotHideInACollection(t *testing.T) {
	for _, expression := range []string{`split(",", "a,1e99999999")`, `{ a = "1e${99999999}" }`, `jsondecode("{\"1e99999999\": 1}")`} {
		l := load(t, "locals { x = "+expression+" }\ntopic \"a\" { keyed = local.x != null }")
		if len(l.Diagnostics) != 1 || !strings.Contains(l.Diagnostics[0].Detail, "huge number") {
			t.Errorf("%s gives %q, want an error about a huge number", expression, codesAt(l))
		}
	}
}

func TestThousandsOfGeneratedTopicsFitTheBudget(t *testing.T) {
	l := load(t, `
locals {
  sizes = { for p in setproduct(range(100), range(100)) : format("team-%03d.topic-%03d", p[0], p[1]) => 1 + p[1] % 6 }
}
topic "all" {
  for_each   = local.sizes
  name       = replace(each.key, ".", "-")
  partitions = local.sizes[each.key]
  config     = merge({ "retention.ms" = "7d" }, { "cleanup.policy" = each.value > 3 ? "compact" : "delete" })
}
`)
	if len(l.Diagnostics) > 0 || len(l.Desired.Topics) != 10_000 {
		t.Errorf("got %.500s, want Diagnostics empty and len(Desired.Topics) = 10_000", printed(t, l))
	}
}

// Comparing two names takes time proportional to the product of their lengths, and the budget does not count
// that work.
func TestVeryLongNamesGetNoSuggestion(t *testing.T) {
	long := strings.Repeat("a", 1000)
	if phrase.Nearest("x"+long, []string{"y" + long}) != "" {
		t.Error("the names were compared")
	}
}

func TestALongListInForEachIsPaidForOnlyOnce(t *testing.T) {
	comment := "/*" + strings.Repeat(" ", 500_000) + "*/"
	for body, fits := range map[string]bool{
		"for_each = concat(" + comment + "[for i in range(500) : \"t${i}\"])\n name = each.key": true,
		"for_each = [for i in range(500) : \"t${i}\"]\n name = lower(" + comment + "each.key)":  false,
	} {
		if l := load(t, "topic \"a\" {\n"+body+"\n}"); (len(l.Diagnostics) == 0) != fits {
			t.Errorf("%.40s gives %q", body, codesAt(l))
		}
	}
}
