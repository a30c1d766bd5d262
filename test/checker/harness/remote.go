package harness

import (
	"context"
	"fmt"
	"hash/crc32"
	"net"
	"net/rpc"
	"net/rpc/jsonrpc"
	"os"
	"path/filepath"

	"ballast/apply"
	"ballast/state"
	"ballast/test/checker"
)

// This file connects a run of ballast in one process with the checker of an embedded cluster in another. They
// talk JSON-RPC over a Unix socket.

// Directory is a folder in which processes find the checker of an embedded cluster. Each
// checker has a Unix socket there, named after the cluster's id and first port.
type Directory string

func (d Directory) socket(cluster *state.Snapshot) string {
	name := fmt.Sprintf("%x-%d", crc32.ChecksumIEEE([]byte(cluster.ClusterID)), cluster.Brokers[0].Port)
	return filepath.Join(string(d), name)
}

// Serve lets other processes run under the checker, for as long as this process lives.
func (d Directory) Serve(c *checker.Checker) error {
	socket := d.socket(c.Sandbox.Snapshot())
	os.Remove(socket) // An earlier cluster on the same port may have left the socket behind.
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go (&session{checker: c}).serve(conn)
		}
	}()
	return nil
}

// Run calls apply.Run under the checker of the cluster in o. If the cluster has no checker, as with real
// Kafka, the run is not checked.
func (d Directory) Run(ctx context.Context, o apply.Options) (apply.Result, error) {
	cluster, err := o.Cluster.Metadata(ctx, []string{})
	if err != nil {
		return apply.Run(ctx, o)
	}
	client, err := jsonrpc.Dial("unix", d.socket(cluster))
	if err != nil {
		return apply.Run(ctx, o)
	}
	defer client.Close()
	if err := client.Call("run.Begin", runOptions(o), nil); err != nil {
		return apply.Result{}, err
	}
	return run(ctx, remoteRun{client}, o)
}

// remoteRun is the client's end of a session.
type remoteRun struct{ *rpc.Client }

func (r remoteRun) Approve(plan []byte) error { return r.Call("run.Approve", plan, nil) }
func (r remoteRun) Event(event []byte) error  { return r.Call("run.Event", event, nil) }
func (r remoteRun) End(exit int)              { _ = r.Call("run.End", exit, nil) }

// session serves one run. Its exported methods have the signatures that net/rpc requires.
type session struct {
	checker *checker.Checker
	run     *checker.Run
}

func (s *session) serve(conn net.Conn) {
	server := rpc.NewServer()
	if err := server.RegisterName("run", s); err != nil {
		panic(err)
	}
	server.ServeCodec(jsonrpc.NewServerCodec(conn))
	if s.run != nil {
		s.run.End(checker.Killed) // This has no effect if the run has already reported its exit code.
	}
}

func (s *session) Begin(o checker.RunOptions, _ *struct{}) error {
	s.run = s.checker.Begin(o)
	return nil
}

func (s *session) Approve(plan []byte, _ *struct{}) error { return s.run.Approve(plan) }
func (s *session) Event(event []byte, _ *struct{}) error  { return s.run.Event(event) }

func (s *session) End(exit int, _ *struct{}) error {
	s.run.End(exit)
	return nil
}
