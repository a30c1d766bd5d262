package sandbox

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file prepares the response to any request, so that each handler only has to fill in its
// results.

// refuse returns Kafka's error for one item of a request.
func refuse(kind *kerr.Error, format string, args ...any) error {
	return &state.Error{Code: kind.Code, Name: kind.Message, Message: fmt.Sprintf(format, args...)}
}

// encodeError returns the error code and message for a response. The code is 0, which means success, unless
// err is a *state.Error such as refuse returns.
func encodeError(err error) (code int16, message *string) {
	var e *state.Error
	if !errors.As(err, &e) {
		return 0, nil
	}
	if e.Message == "" {
		return e.Code, nil
	}
	return e.Code, &e.Message
}

// responseTo returns a response with an item for each item of the request, like Kafka's getErrorResponse. It sets every
// error field to the given code. It uses reflection, so that a Fault works for every request.
func responseTo(r kmsg.Request, code int16) kmsg.Response {
	resp := r.ResponseKind()
	mirror(reflect.ValueOf(r).Elem(), reflect.ValueOf(resp).Elem(), code)
	// mirror cannot match the items of the following requests to those of their responses.
	fillACLResults(r, resp, code)
	if req, ok := r.(*kmsg.AlterUserSCRAMCredentialsRequest); ok {
		fillLoginsResponse(req, resp.(*kmsg.AlterUserSCRAMCredentialsResponse), code)
	}
	if req, ok := r.(*kmsg.AlterReplicaLogDirsRequest); ok {
		sameCode := func(state.TopicPartition, string) int16 { return code }
		fillLogDirsResponse(req, resp.(*kmsg.AlterReplicaLogDirsResponse), sameCode)
	}
	return resp
}

// requestFieldFor maps fields of responses to the differently named request fields that fill them.
var requestFieldFor = map[string]string{"Topics": "TopicNames", "Coordinators": "CoordinatorKeys", "Groups": "GroupIDs"}

// mirror fills a response struct from its request struct, and sets every ErrorCode to the given code. mirroredFields
// says which request field fills which response field. Their types decide how:
//
//   - A value is copied to a field of the same type. A field that is a pointer to that type gets the value's address.
//   - A slice of structs in the response gets one element for each element in the request.
//   - With any other pair of types, the response field keeps its default.
func mirror(req, resp reflect.Value, code int16) {
	if d, ok := resp.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	for _, field := range mirroredFields(req.Type(), resp.Type()) {
		to := resp.Field(field.to)
		if field.isErrorCode {
			to.SetInt(int64(code))
			continue
		}
		from := req.Field(field.from)
		if from.IsZero() && from.Kind() == reflect.Slice {
			// Two request fields can fill one response field, such as Topics and TopicNames in DeleteTopics. The unused
			// field is nil, and must not erase the items.
			continue
		}
		switch {
		case to.Type() == from.Type():
			to.Set(from)
		case to.Type() == reflect.PointerTo(from.Type()):
			to.Set(from.Addr())
		case isStructs(to) && from.Kind() == reflect.Slice:
			to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
			for j := range from.Len() {
				if isStructs(from) {
					mirror(from.Index(j), to.Index(j), code)
				} else {
					mirrorItem(from.Index(j), to.Index(j), code)
				}
			}
		}
	}
}

// mirroredField says which field of a request fills a field of its response, by index.
type mirroredField struct {
	from, to    int
	isErrorCode bool
}

// mirroredFieldsCache has the result of mirroredFields for each pair of a request type and a response type.
// Finding a field by its name is slow.
var mirroredFieldsCache sync.Map

// mirroredFields pairs each field of a response with the request field of the same name, and with the one that
// requestFieldFor names. A response field can thus appear twice. Each ErrorCode gets an entry without a request field.
func mirroredFields(req, resp reflect.Type) []mirroredField {
	pair := [2]reflect.Type{req, resp}
	if known, ok := mirroredFieldsCache.Load(pair); ok {
		return known.([]mirroredField)
	}
	var fields []mirroredField
	for i := range resp.NumField() {
		name := resp.Field(i).Name
		if name == "ErrorCode" {
			fields = append(fields, mirroredField{to: i, isErrorCode: true})
		}
		if name == "UnknownTags" {
			continue
		}
		sources := []string{name}
		if otherName, ok := requestFieldFor[name]; ok {
			sources = append(sources, otherName)
		}
		for _, source := range sources {
			if from, ok := req.FieldByName(source); ok {
				fields = append(fields, mirroredField{from: from.Index[0], to: i})
			}
		}
	}
	mirroredFieldsCache.Store(pair, fields)
	return fields
}

func isStructs(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct
}

// itemKeyFields are the fields in which a response item says what it is about. For example, OffsetFetch uses Partition,
// DescribeGroups uses Group, FindCoordinator uses Key, and DeleteTopics uses Topic.
var itemKeyFields = []string{"Partition", "Group", "Key", "Topic"}

// mirrorItem fills a response item for a request item that is only a partition number or a name. That number or name
// goes into each of the item's itemKeyFields that has a fitting type.
func mirrorItem(from, to reflect.Value, code int16) {
	if d, ok := to.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	for _, name := range itemKeyFields {
		switch f := to.FieldByName(name); {
		case !f.IsValid(): // The item has no such field.
		case f.Type() == from.Type():
			f.Set(from)
		case f.Type() == reflect.PointerTo(from.Type()):
			f.Set(from.Addr())
		}
	}
	if f := to.FieldByName("ErrorCode"); f.IsValid() {
		f.SetInt(int64(code))
	}
}
