package state

import (
	"cmp"
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The schema of a snapshot accepts unknown fields, since older versions must read newer snapshots.
// So validating a snapshot does not show that the schema lacks one of its fields.
func TestSchemaHasEveryField(t *testing.T) {
	text, err := os.ReadFile("../docs/schemas/snapshot.schema.json")
	require.NoError(t, err)
	var root jsonschema.Schema
	require.NoError(t, json.Unmarshal(text, &root))
	var check func(path string, goType reflect.Type, schema *jsonschema.Schema)
	check = func(path string, goType reflect.Type, schema *jsonschema.Schema) {
		if !assert.NotNil(t, schema, "%s is not in the schema", path) {
			return
		}
		if name, isRef := strings.CutPrefix(schema.Ref, "#/$defs/"); isRef {
			schema = root.Defs[name]
		}
		switch kind := goType.Kind(); {
		case goType.Implements(reflect.TypeFor[json.Marshaler]()):
			// The JSON of such a type does not follow from its fields.
		case kind == reflect.Pointer:
			check(path, goType.Elem(), schema)
		case kind == reflect.Slice:
			check(path+"[]", goType.Elem(), schema.Items)
		case kind == reflect.Map:
			check(path+".*", goType.Elem(), schema.AdditionalProperties)
		case kind == reflect.Struct:
			for _, field := range reflect.VisibleFields(goType) {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				if isInlined := field.Anonymous && name == ""; !isInlined && field.IsExported() && name != "-" {
					name = cmp.Or(name, field.Name)
					check(path+"."+name, field.Type, schema.Properties[name])
				}
			}
		}
	}
	check("snapshot", reflect.TypeFor[snapshotDocument[topicDocument]](), &root)
}
