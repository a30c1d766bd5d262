package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
)

// replacement tests a change of access: User:app can read the topic "old", and the configuration lets it read
// "new" instead.
type replacement struct {
	*testing.T
	box *sandbox.Sandbox
	dir string
}

func newReplacement(t *testing.T) *replacement {
	t.Parallel()
	snap := emptyCluster(3)
	old := state.ACL{Principal: "User:app", Resource: state.Resource{Kind: state.OnTopic, Name: "old"}, Operation: state.OpRead, Host: "*"}
	snap.Access = &state.Access{Authorizer: true, ACLs: []state.ACL{old}}
	box := startChecked(t, sandbox.Options{Snapshot: snap})
	r := &replacement{T: t, box: box, dir: t.TempDir()}
	r.reads(`"new"`)
	return r
}

// reads declares which topics User:app reads. topics is the contents of an HCL list.
func (r *replacement) reads(topics string) {
	text := `principal "User:app" { reads = [` + topics + `] }`
	if err := os.WriteFile(filepath.Join(r.dir, "main.hcl"), []byte(text), 0o644); err != nil {
		r.Fatal(err)
	}
}

// apply runs apply and returns its output. It checks the exit code, and that User:app can read only the given
// topic afterwards.
func (r *replacement) apply(wantExit int, topic string) string {
	r.Helper()
	code, out, errOut := ballast("apply", "-auto-approve", "-bootstrap", r.box.Bootstrap()[0], r.dir)
	if acls := fmt.Sprint(r.box.Snapshot().ACLs()); code != wantExit || acls != `[Read on topic "`+topic+`"]` {
		r.Fatalf("exit %d with the ACLs %s, want exit %d and only Read on topic %q:\n%s%s", code, acls, wantExit, topic, out, errOut)
	}
	return out + errOut
}

func TestNothingIsRevokedIfAGrantFails(t *testing.T) {
	r := newReplacement(t)
	heal := r.box.InjectFault(sandbox.Fault{Key: kmsg.CreateACLs.Int16(), Code: kerr.PolicyViolation.Code})
	t.Log(r.apply(exitPartWay, "old"))
	heal()

	t.Log(r.apply(exitDone, "new"))
}

func TestACLsChangeAlthoughAnswersAreLost(t *testing.T) {
	r := newReplacement(t)
	r.box.InjectFault(sandbox.Fault{Key: kmsg.CreateACLs.Int16(), NoAnswer: true, Times: 1})
	r.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteACLs.Int16(), Code: kerr.NotController.Code, Times: 1})
	r.apply(exitDone, "new")
}

func TestOnlyPrincipalBlocksNeedToReadACLs(t *testing.T) {
	r := newReplacement(t)
	r.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeACLs.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	if out, want := r.apply(exitError, "old"), "needs Describe on the cluster"; !strings.Contains(out, want) {
		t.Errorf("got %v, want %q in it", out, want)
	}
	if err := os.Truncate(filepath.Join(r.dir, "main.hcl"), 0); err != nil {
		t.Fatal(err)
	}
	r.box.ForgetRequests()
	r.apply(exitDone, "old")
	if len(r.box.Requests(kmsg.DescribeACLs.Int16())) > 0 {
		t.Error("it asked for ACLs")
	}
}
