package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/docs"
	"ballast/internal/lists"
)

// This file has `ballast help BLOCK`, which shows sections of docs/language.md.

// describedUnder names the section for words that have none of their own.
var describedUnder = map[string]string{"on": "several-clusters", "clusters": "several-clusters", "deny": "allow"}

// sectionNames returns the names of the reference's sections.
func sectionNames() []string {
	return lists.Map(docs.Language(), func(s docs.Section) string { return s.Name })
}

// findSection returns the section about a block. An inner block needs no path: "sasl" finds "cluster.sasl".
func findSection(name string) (docs.Section, bool) {
	innermost := func(path string) string { return path[strings.LastIndex(path, ".")+1:] }
	name = cmp.Or(describedUnder[innermost(name)], innermost(name))
	sections := docs.Language()
	if i := slices.IndexFunc(sections, func(s docs.Section) bool { return innermost(s.Name) == name }); i >= 0 {
		return sections[i], true
	}
	return docs.Section{}, false
}

// showSection prints a section, and names the sections below it.
func showSection(c *cli.Context, section docs.Section) error {
	below := lists.Filter(sectionNames()[1:], func(name string) bool {
		return section.Name == "language" || strings.HasPrefix(name, section.Name+".")
	})
	text := section.Markdown
	if len(below) > 0 {
		text += "\n\n`ballast help NAME` also explains: " + strings.Join(below, ", ")
	}
	return render.Reference(c.App.Writer, "In *.hcl files: "+section.Name, text, textOptions(c))
}
