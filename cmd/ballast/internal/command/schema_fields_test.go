package command

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/calculators/allocation"
	"ballast/calculators/consumers"
	"ballast/calculators/sizing"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/check"
	"ballast/workflow/report/drift"
	"ballast/workflow/report/groups"
	"ballast/workflow/report/topics"
)

// The schemas in docs are written by hand. They describe the JSON for users, and have ranges and
// other constraints that Go types cannot express. This file keeps them in step with the types,
// including the fields and values that no example has.

// documentTypes has the Go type of each schema. The type of a snapshot is not exported, so
// TestSchemaHasEveryField in package state checks that schema.
var documentTypes = map[string]reflect.Type{
	"allocation": reflect.TypeFor[allocation.Document](),
	"check":      reflect.TypeFor[check.Report](),
	"consumers":  reflect.TypeFor[consumers.Document](),
	"drift":      reflect.TypeFor[drift.Report](),
	"groups":     reflect.TypeFor[groups.Report](),
	"history":    reflect.TypeFor[historyDocument](),
	"plan":       reflect.TypeFor[plans.Plan](),
	"size":       reflect.TypeFor[sizing.Report](),
	"status":     reflect.TypeFor[statusDocument](),
	"topics":     reflect.TypeFor[topics.Report](),
	"validate":   reflect.TypeFor[validateDocument](),
}

// schemaExceptions maps each field in which a schema differs from its Go type on purpose to the reason.
var schemaExceptions = map[string]string{
	"history.runs[].plan.summary": "another version of ballast can have written other counts",
	"status.site_losses[].site":   "status lists only the losses of sites, so it is always set",
	"status.site_losses[].rack":   "status lists only the losses of sites",
	"status.site_losses[].broker": "status lists only the losses of sites",

	"allocation.diagnostics[].left_out": "only a plan leaves parts out",
	"check.findings[].left_out":         "only a plan leaves parts out",
	"drift.diagnostics[].left_out":      "only a plan leaves parts out",
	"drift.warnings[].left_out":         "only a plan leaves parts out",
	"status.findings[].left_out":        "only a plan leaves parts out",

	"allocation.diagnostics[].topic_idle": "only the title of a plan depends on it",
	"check.findings[].topic_idle":         "only the title of a plan depends on it",
	"drift.diagnostics[].topic_idle":      "only the title of a plan depends on it",
	"drift.warnings[].topic_idle":         "only the title of a plan depends on it",
	"status.findings[].topic_idle":        "only the title of a plan depends on it",
}

// typesWithOwnEncoding lists the types whose JSON does not follow from their fields.
var typesWithOwnEncoding = []reflect.Type{
	reflect.TypeFor[time.Time](),
	reflect.TypeFor[config.TimeZone](),
	reflect.TypeFor[state.ReplicaDirs](),
	reflect.TypeFor[state.ConfigResource](),
}

func TestSchemasMatchTheirTypes(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("../../../../docs/schemas/*.schema.json")
	assert.Len(t, files, len(documentTypes)+1, "each schema except that of snapshots needs an entry in documentTypes")
	for name, documentType := range documentTypes {
		root := schemaOf(t, name).Schema()
		schemaComparison{T: t, defs: root.Defs}.compare(name, documentType, root)
	}
}

// schemaComparison compares the types of one document with its schema.
type schemaComparison struct {
	*testing.T
	defs map[string]*jsonschema.Schema
}

// compare checks a type and all types within it. path names the type's place in the document.
func (c schemaComparison) compare(path string, goType reflect.Type, schema *jsonschema.Schema) {
	for goType.Kind() == reflect.Pointer {
		goType = goType.Elem()
	}
	if slices.Contains(typesWithOwnEncoding, goType) {
		return
	}
	if !assert.NotNil(c, schema, "%s is not in the schema", path) {
		return
	}
	if name, isRef := strings.CutPrefix(schema.Ref, "#/$defs/"); isRef {
		schema = c.defs[name]
	}
	switch kind := goType.Kind(); {
	case kind == reflect.Slice:
		c.compare(path+"[]", goType.Elem(), schema.Items)
	case kind == reflect.Map:
		c.compare(path+".*", goType.Elem(), schema.AdditionalProperties)
	case kind == reflect.Struct:
		c.compareFields(path, goType, schema)
	case kind == reflect.String && schema.Enum != nil:
		for _, value := range constantsOf(c.T, goType) {
			assert.Contains(c, schema.Enum, any(value), "%s: the schema lacks the value %q of %s", path, value, goType)
		}
	}
}

// compareFields checks that a struct and its schema have the same fields. A field must be
// required if and only if it is always written.
func (c schemaComparison) compareFields(path string, goType reflect.Type, schema *jsonschema.Schema) {
	others, _ := json.Marshal(schema.AdditionalProperties)
	assert.Equal(c, "false", string(others), "%s: the schema accepts unknown fields", path)
	inType := map[string]bool{}
	for _, field := range reflect.VisibleFields(goType) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if isInlined := field.Anonymous && name == ""; isInlined || !field.IsExported() || name == "-" {
			continue
		}
		name = cmp.Or(name, field.Name)
		inType[name] = true
		if schemaExceptions[path+"."+name] != "" {
			continue
		}
		assert.Equal(c, !strings.Contains(options, "omit"), slices.Contains(schema.Required, name), "%s: %s", path, name)
		c.compare(path+"."+name, field.Type, schema.Properties[name])
	}
	for name := range schema.Properties {
		assert.True(c, inType[name], "%s.%s is only in the schema", path, name)
	}
}

// constantsOf returns the values of the constants that are declared with a named string type of
// this module. Reflection cannot list constants, so it reads the source of the type's package.
func constantsOf(t *testing.T, goType reflect.Type) (values []string) {
	dir, isOurs := strings.CutPrefix(goType.PkgPath(), "ballast/")
	if !isOurs {
		return nil
	}
	files, _ := filepath.Glob("../../../../" + dir + "/*.go")
	for _, name := range files {
		source := read(name)
		if strings.HasSuffix(name, "_test.go") || !strings.Contains(source, " "+goType.Name()+" ") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			spec, isSpec := node.(*ast.ValueSpec)
			if !isSpec || len(spec.Values) != 1 {
				continue
			}
			typeName, isNamed := spec.Type.(*ast.Ident)
			literal, isLiteral := spec.Values[0].(*ast.BasicLit)
			if isNamed && isLiteral && typeName.Name == goType.Name() {
				value, _ := strconv.Unquote(literal.Value)
				values = append(values, value)
			}
		}
	}
	return values
}
