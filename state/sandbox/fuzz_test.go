package sandbox

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FuzzRequest sends arbitrary bytes to a broker. The broker must respond or cut the connection, and
// never panic.
func FuzzRequest(f *testing.F) {
	clock := NewManual(time.Unix(0, 0))
	for key := range apiOf {
		for _, version := range []int16{apiOf[key].min, apiOf[key].max, apiOf[key].max + 1} {
			req := kmsg.RequestForKey(key)
			req.SetVersion(version)
			f.Add(kmsg.NewRequestFormatter(kmsg.FormatterClientID("f")).AppendRequest(nil, req, 7)[4:])
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		s, err := Start(Options{Snapshot: Empty(3, 3), Clock: clock})
		if err != nil {
			t.Skip(err)
		}
		defer s.Close()
		s.cluster.addPartition(s.cluster.addTopic("t"), []int32{1, 2})
		s.stop() // In a stopped sandbox, no request waits.
		s.respond(1, "127.0.0.1", raw)
		s.Snapshot()
	})
}
