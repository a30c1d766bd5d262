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

// call is a request in progress. The cluster is locked and advanced to the present,
// except for requests that wait.
type call struct {
	*cluster
	sandbox *Sandbox
	broker  *broker // that was asked
	client  string
	host    string // of the client
}

// api is a request that the sandbox answers. Its handler gets an answer that
// answerTo has made, and completes it.
type api struct {
	key, min, max int16
	handle        func(*call, kmsg.Request, kmsg.Response)
	writes        bool // it changes the cluster
	waits         bool // it may wait, so it locks for itself
}

// on adapts a handler of one kind of request.
func on[Q kmsg.Request, A kmsg.Response](f func(*call, Q, A)) func(*call, kmsg.Request, kmsg.Response) {
	return func(c *call, req kmsg.Request, resp kmsg.Response) { f(c, req.(Q), resp.(A)) }
}

var apiOf = map[int16]*api{}

// The versions are those of Apache Kafka 4.3.0, as far as kmsg supports them. Requests
// for records and groups end with the last version that names topics and not their
// ids, and one group at a time.
func init() {
	for _, a := range []api{
		{key: 0, min: 3, max: 12, handle: on(produce), writes: true},
		{key: 1, min: 4, max: 12, handle: on(fetch), waits: true},
		{key: 2, min: 1, max: 6, handle: on(listOffsets)},
		{key: 3, min: 0, max: 13, handle: on(metadata)},
		{key: 8, min: 2, max: 9, handle: on(commitOffsets), writes: true},
		{key: 9, min: 1, max: 7, handle: on(fetchOffsets)},
		{key: 10, min: 0, max: 6, handle: on(findCoordinator)},
		{key: 11, min: 1, max: 9, handle: on(joinGroup), waits: true},
		{key: 12, min: 0, max: 4, handle: on(heartbeat)},
		{key: 13, min: 0, max: 2, handle: on(leaveGroup)},
		{key: 14, min: 0, max: 5, handle: on(syncGroup), waits: true},
		{key: 15, min: 0, max: 6, handle: on(describeGroups)},
		{key: 16, min: 0, max: 5, handle: on(listGroups)},
		{key: 18, min: 0, max: 4, handle: on(apiVersions)},
		{key: 19, min: 2, max: 7, handle: on(createTopics), writes: true},
		{key: 20, min: 1, max: 6, handle: on(deleteTopics), writes: true},
		{key: 21, min: 0, max: 2, handle: on(deleteRecords), writes: true},
		{key: 22, min: 0, max: 5, handle: on(initProducer)},
		{key: 29, min: 1, max: 3, handle: on(describeACLs)},
		{key: 30, min: 1, max: 3, handle: on(createACLs), writes: true},
		{key: 31, min: 1, max: 3, handle: on(deleteACLs), writes: true},
		{key: 32, min: 1, max: 4, handle: on(describeConfigs)},
		{key: 34, min: 1, max: 2, handle: on(alterLogDirs), writes: true},
		{key: 35, min: 1, max: 5, handle: on(describeLogDirs)},
		{key: 37, min: 0, max: 3, handle: on(createPartitions), writes: true},
		{key: 42, min: 0, max: 2, handle: on(deleteGroups), writes: true},
		{key: 43, min: 0, max: 2, handle: on(electLeaders), writes: true},
		{key: 44, min: 0, max: 1, handle: on(alterConfigs), writes: true},
		{key: 45, min: 0, max: 1, handle: on(alterReassignments), writes: true},
		{key: 46, min: 0, max: 0, handle: on(listReassignments)},
		{key: 48, min: 0, max: 1, handle: on(describeQuotas)},
		{key: 50, min: 0, max: 0, handle: on(describeScram)},
		{key: 55, min: 0, max: 2, handle: on(describeQuorum)},
		{key: 60, min: 0, max: 2, handle: on(describeCluster)},
		{key: 69, min: 0, max: 1, handle: on(describeConsumerGroups)},
		{key: 74, min: 0, max: 1, handle: on(listConfigResources)},
		{key: 75, min: 0, max: 0, handle: on(describeTopicPartitions)},
	} {
		a.max = min(a.max, kmsg.RequestForKey(a.key).MaxVersion())
		apiOf[a.key] = &a
	}
}

func apiVersions(c *call, _ *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse) {
	for key := range int16(100) {
		if a := apiOf[key]; a != nil && (c == nil || !c.sandbox.unknown(key)) {
			versions := kmsg.ApiVersionsResponseApiKey{ApiKey: key, MinVersion: a.min, MaxVersion: a.max}
			if c != nil && key == kmsg.Produce.Int16() && !c.capsMinISR() {
				versions.MaxVersion = 9 // as in Kafka 3.6
			}
			resp.ApiKeys = append(resp.ApiKeys, versions)
		}
	}
}

// unsupportedVersion answers an ApiVersions request that is too new: version
// 0, so that any client reads it, with what would be served.
func unsupportedVersion() kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	apiVersions(nil, nil, resp)
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	return resp
}

// refuse returns Kafka's error for one item of a request.
func refuse(kind *kerr.Error, format string, args ...any) error {
	return &state.Error{Code: kind.Code, Name: kind.Message, Message: fmt.Sprintf(format, args...)}
}

// wire returns an error as an answer has it: its code, 0 for none, and its message.
func wire(err error) (code int16, message *string) {
	var e *state.Error
	if !errors.As(err, &e) {
		return 0, nil
	}
	if e.Message == "" {
		return e.Code, nil
	}
	return e.Code, &e.Message
}

// answerTo returns an answer with an item for each of the request's, such as topics
// and their partitions. The code is in every item and, if the answer has one, at
// the top: what Kafka's getErrorResponse makes.
func answerTo(r kmsg.Request, code int16) kmsg.Response {
	resp := r.ResponseKind()
	mirror(reflect.ValueOf(r).Elem(), reflect.ValueOf(resp).Elem(), code)
	answerACLs(r, resp, code)
	if req, ok := r.(*kmsg.AlterReplicaLogDirsRequest); ok {
		answerLogDirs(req, resp.(*kmsg.AlterReplicaLogDirsResponse), func(state.TopicPartition, string) int16 { return code })
	}
	return resp
}

// asked are the request's fields that an answer's are made of where their
// names differ.
var asked = map[string]string{"Topics": "TopicNames", "Coordinators": "CoordinatorKeys"}

// mirror fills an answer from its request: fields of the same name and type
// are copied, a slice of structs gets an element for each of the request's,
// and every ErrorCode is set.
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
			continue // another field of the request may have the items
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

// mirroredField says which field of a request fills a field of its answer, by index.
type mirroredField struct {
	from, to    int
	isErrorCode bool
}

// mirroredFieldsOf caches mirroredFields, since finding a field by its name is slow.
var mirroredFieldsOf sync.Map

func mirroredFields(req, resp reflect.Type) []mirroredField {
	pair := [2]reflect.Type{req, resp}
	if known, ok := mirroredFieldsOf.Load(pair); ok {
		return known.([]mirroredField)
	}
	var fields []mirroredField
	for i := range resp.NumField() {
		name := resp.Field(i).Name
		if name == "ErrorCode" {
			fields = append(fields, mirroredField{to: i, isErrorCode: true})
		}
		for _, source := range []string{name, asked[name]} {
			if from, ok := req.FieldByName(source); ok && name != "UnknownTags" {
				fields = append(fields, mirroredField{from: from.Index[0], to: i})
			}
		}
	}
	mirroredFieldsOf.Store(pair, fields)
	return fields
}

func isStructs(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct
}

// mirrorItem makes an item for a partition's number or a name.
func mirrorItem(from, to reflect.Value, code int16) {
	if d, ok := to.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	for _, name := range []string{"Partition", "Group", "Key", "Topic"} {
		switch f := to.FieldByName(name); {
		case !f.IsValid():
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
