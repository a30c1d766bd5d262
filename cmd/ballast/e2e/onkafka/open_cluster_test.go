package onkafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/internal/waits"
	"ballast/test/wait"
)

const (
	shopReadsBoth   = `principal "User:shop" { reads = ["a", "b"] }` + "\n"
	billingReadsB   = `principal "User:billing" { reads = ["b"] }` + "\n"
	shopIsAbsent    = `absent_principal "User:shop" {}` + "\n"
	mayOpenA        = `ignore_warning "last_acl" { topics = ["a"] }`
	monitorsCluster = `
	principal "User:monitor" {
		allow {
			resources = ["cluster"]
			operations = ["Describe"]
		}
	}
`
)

// theGuideToCILocksNoClientOut follows those guides on an open cluster, under a producer and a consumer without ACLs.
// The brokers and ballast are super users.
func theGuideToCILocksNoClientOut(t *testing.T, s *story) {
	apply := func(exit int) string {
		return e2etest.Unwrapped(s.ballast(exit, "apply", "-auto-approve", "-bootstrap", s.kafka.Address(1)))
	}
	s.put("main.hcl", hcltext.NewTopic("orders", 1))
	apply(exitDone)
	awaitProgress := startShopAndShipping(t, s)
	awaitProgress()

	users := strings.ReplaceAll(e2etest.FileOfTheGuideToCI(t, "ballast-users.hcl"),
		"  reads", "allow_cluster_lockout = true\nreads")
	s.put("ballast-users.hcl", users)
	printed := s.ballast(exitError, "apply", "-auto-approve", "-bootstrap", s.kafka.Address(1))
	refusal := e2etest.Unwrapped(printed)
	assert.Contains(t, refusal, `the producers of topic "orders"`)
	assert.Contains(t, refusal, `group "shipping.app"`)
	own, _ := e2etest.PrintedRemedy("To keep its access to the journal", printed)
	users += own
	s.put("ballast-users.hcl", users)
	apply(exitPartWay)
	awaitProgress()

	s.put("ballast-users.hcl", "")
	s.put("clients.hcl", e2etest.FileOfTheGuideToCI(t, "clients.hcl"))
	assert.Contains(t, apply(exitDone), "affects clients")
	awaitProgress()

	s.put("ballast-users.hcl", users)
	apply(exitDone)
	awaitProgress()
	s.ballast(exitDone, "plan", "-detailed-exitcode", "-bootstrap", s.kafka.Address(1))
}

// startShopAndShipping runs a producer and a consumer of "orders" until the test ends. Any failed request fails the test.
// The result waits until the consumer has committed further records.
func startShopAndShipping(t *testing.T, s *story) (awaitProgress func()) {
	authorities := x509.NewCertPool()
	require.True(t, authorities.AppendCertsFromPEM([]byte(read(filepath.Join(s.dir, "ca.pem")))))
	repeat := func(user string, request func(context.Context, *kgo.Client) error, options ...kgo.Opt) {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.kafka.SecureBootstrap()...),
			kgo.DialTLSConfig(&tls.Config{RootCAs: authorities}),
			kgo.SASL(oauth.Auth{Token: unsignedToken(user, time.Now().Add(time.Hour))}.AsMechanism()))...)
		require.NoError(t, err)
		var running sync.WaitGroup
		running.Go(func() {
			for waits.Sleep(t.Context(), 50*time.Millisecond) == nil {
				if err := request(t.Context(), client); t.Context().Err() == nil {
					assert.NoError(t, err, "a request of %s has failed", user)
				}
			}
		})
		t.Cleanup(func() {
			running.Wait()
			client.Close()
		})
	}
	var committed atomic.Int64
	repeat("shop", func(ctx context.Context, client *kgo.Client) error {
		return client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: make([]byte, 1000)}).FirstErr()
	})
	repeat("shipping", func(ctx context.Context, client *kgo.Client) error {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		defer committed.Add(int64(fetches.NumRecords()))
		return client.CommitUncommittedOffsets(ctx)
	}, kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("shipping.app"), kgo.DisableAutoCommit())
	return func() {
		want := committed.Load() + 20
		wait.Until(t, "the consumer commits further records", func() bool { return committed.Load() >= want })
	}
}

func aRevocationOpensNothing(t *testing.T, s *story) {
	run := func(exit int, hcl string) string {
		s.put("main.hcl", hcl)
		return s.ballast(exit, "apply", "-auto-approve", "-bootstrap", s.kafka.Address(1))
	}
	awaitACLs := func(want int) {
		wait.Until(t, "the ACLs are as expected", func() bool {
			access, err := s.client.Access(t.Context())
			require.NoError(t, err)
			return len(access.ACLs) == want
		})
	}
	topics := hcltext.NewTopic("a", 1) + hcltext.NewTopic("b", 1)
	run(exitDone, topics+shopReadsBoth+billingReadsB)
	assert.Contains(t, run(exitError, topics+monitorsCluster), "allow_cluster_lockout")
	assert.Contains(t, run(exitPartWay, topics+shopIsAbsent), mayOpenA)
	awaitACLs(2)
	run(exitDone, shopIsAbsent+`absent_topic "a" {}`)
	awaitACLs(1)
	run(exitDone, `absent_principal "User:billing" {}`+"\n"+`ignore_warning "last_acl" {}`)
	awaitACLs(0)
}
