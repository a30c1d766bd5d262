package main

import (
	"encoding/json"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"ballast/calculators/allocation"
	"ballast/calculators/consumers"
	"ballast/calculators/sizing"
	"ballast/plans"
	"ballast/report/drift"
	"ballast/report/topics"
)

// schemaNode is the part of a JSON schema that the test reads.
type schemaNode struct {
	Ref                  string `json:"$ref"`
	Properties           map[string]*schemaNode
	Required             []string
	Items                *schemaNode
	AdditionalProperties json.RawMessage
	Defs                 map[string]*schemaNode `json:"$defs"`
}

// TestSchemasHaveEveryField compares the Go types with the schemas. That also covers
// fields that no example has.
func TestSchemasHaveEveryField(t *testing.T) {
	for name, document := range map[string]any{
		"plan":       plans.Plan{},
		"topics":     topics.Report{},
		"drift":      drift.Report{},
		"consumers":  consumers.Document{},
		"allocation": allocation.Document{},
		"size":       sizing.Report{},
	} {
		src, err := os.ReadFile("../../docs/" + name + ".schema.json")
		if err != nil {
			t.Fatal(err)
		}
		var root schemaNode
		if err := json.Unmarshal(src, &root); err != nil {
			t.Fatal(err)
		}
		checkFields(t, name, reflect.TypeOf(document), &root, &root)
	}
}

// checkFields checks that a type and its schema have the same fields, all the way
// down, and that a field which is always written is required.
func checkFields(t *testing.T, at string, of reflect.Type, node, root *schemaNode) {
	t.Helper()
	if name, ok := strings.CutPrefix(node.Ref, "#/$defs/"); ok {
		node = root.Defs[name]
	}
	for of.Kind() == reflect.Pointer {
		of = of.Elem()
	}
	if of == reflect.TypeFor[time.Time]() || (of.Kind() == reflect.Slice && of.Implements(reflect.TypeFor[json.Marshaler]())) {
		return // it is not written as a struct or a list
	}
	switch of.Kind() {
	case reflect.Slice:
		if node.Items == nil {
			t.Errorf("%s: the schema does not say of what it is a list", at)
			return
		}
		checkFields(t, at+"[]", of.Elem(), node.Items, root)
	case reflect.Struct:
		if string(node.AdditionalProperties) != "false" {
			t.Errorf("%s: the schema takes any field", at)
		}
		seen := map[string]bool{}
		for _, field := range reflect.VisibleFields(of) { // embedded fields are written as the struct's own
			name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
			if !field.IsExported() || name == "" || name == "-" {
				continue
			}
			seen[name] = true
			if node.Properties[name] == nil {
				t.Errorf("%s.%s is not in the schema", at, name)
				continue
			}
			if slices.Contains(node.Required, name) == strings.Contains(options, "omit") {
				t.Errorf("%s.%s: the schema is wrong about whether it is always there", at, name)
			}
			checkFields(t, at+"."+name, field.Type, node.Properties[name], root)
		}
		for name := range node.Properties {
			if !seen[name] {
				t.Errorf("%s.%s is in the schema only", at, name)
			}
		}
	}
}
