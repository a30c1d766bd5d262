package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/slow"
)

func TestTheBrokersKeepClusterActionUntilSomebodyConsents(t *testing.T) {
	slow.Test(t, "runs many jobs")
	node := state.ACL{Principal: "User:node", Resource: state.WholeCluster, Operation: state.OpClusterAction, Host: "*"}
	b := newBranch(t, `principal "User:app" {}`, node)
	b.ballast(exitDone, "Undeclared permissions on the whole cluster", "drift")

	b.reviewOf(exitError, "can lock the brokers out", `absent_principal "User:node" {}`)
	b.job(exitPartWay, "can lock the brokers out")
	b.ballast(exitError, "allow_cluster_lockout = true", "apply", "-auto-approve")
	require.Len(t, b.box.Snapshot().ACLs(), 1)

	b.reviewOf(exitDone, `Plan: allows a lockout.`, `absent_principal "User:node" { allow_cluster_lockout = true }`)
	b.job(exitDone, "allow_cluster_lockout permits")
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestACommandConfigDropsNoTLSByOmission(t *testing.T) {
	b := newBranch(t, "")
	b.write("bare.properties", "ssl.truststore.type=PEM\n")
	plan := []string{"plan", "-command-config", filepath.Join(b.dir, "bare.properties")}
	b.ballast(exitDone, "", plan...)
	plain := b.read("cluster.hcl")
	for _, login := range []string{"tls {}", `properties_file = "ci.properties"`} {
		b.write("cluster.hcl", strings.NewReplacer(`"lab" {`, "\"lab\" {\n"+login+"\n", "] }", "]\n}").Replace(plain))
		b.ballast(exitError, "has no security.protocol", plan...)
	}
}
