package onkafka

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/test/realkafka"
)

// TestAuthorizerOnRealKafka compares state.Authorizer with the operations that Kafka reports as allowed (KIP-430),
// on random ACLs.
func TestAuthorizerOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	for _, isOpen := range []bool{false, true} {
		t.Run(fmt.Sprint("allow.everyone=", isOpen), func(t *testing.T) {
			s := newAuthorizerStory(t, isOpen)
			clients := map[string]*kgo.Client{
				"User:one": s.logIn("one"), "User:two": s.logIn("two"), state.AnyUser: s.logIn("stranger"),
			}
			seen := map[state.Verdict]int{}
			for seed := range uint64(40) {
				acls := overlappingACLs(rand.New(rand.NewPCG(seed, 0)))
				s.createACLs(acls)
				for principal, client := range clients {
					for r, allowed := range s.allowedOperations(client) {
						s.compareVerdicts(state.NewAuthorizer(acls).On(r), principal, r, allowed, isOpen, seen)
					}
				}
				errs, err := s.client.DeleteACLs(t.Context(), acls)
				require.NoError(t, errors.Join(append(errs, err)...))
			}
			t.Logf("compared: %v", seen)
			assert.Len(t, seen, 3, "want each of the three verdicts")
		})
	}
}

var authorizedTopics = []string{"a", "ab", "abc", "b", "ba"}

// reportedOperations are those that Kafka reports for each kind of resource. Describe comes first.
var reportedOperations = map[state.ResourceKind][]state.Operation{
	state.OnTopic: {
		state.OpDescribe, state.OpRead, state.OpWrite, state.OpCreate, state.OpDelete, state.OpAlter, state.OpDescribeConfigs,
		state.OpAlterConfigs,
	},
	state.OnCluster: {
		state.OpDescribe, state.OpClusterAction, state.OpCreate, state.OpAlter, state.OpDescribeConfigs, state.OpAlterConfigs,
	},
}

func newAuthorizerStory(t *testing.T, isOpen bool) *accessStory {
	a := e2etest.NewAuthority(t)
	_, _, certificate, key := a.Issue(false)
	s := &accessStory{tls: &tls.Config{RootCAs: x509.NewCertPool()}, story: newStoryOn(t, realkafka.Options{
		Version:    realkafka.DefaultVersion,
		Brokers:    1,
		Authorizer: true,
		Secure:     &realkafka.Secure{User: "me", Password: realPassword, Certificate: string(certificate), Key: string(key)},
		Config:     map[string]string{"allow.everyone.if.no.acl.found": fmt.Sprint(isOpen)},
	})}
	s.tls.RootCAs.AddCert(a.Cert)
	s.put("journal.hcl", localJournalBlock)
	for _, name := range authorizedTopics {
		s.put(name+".hcl", fmt.Sprintf(`
			topic %q {
				partitions = 1
				replication_factor = 1
			}`, name))
	}
	s.ballast(exitDone, "apply", "-auto-approve", "-bootstrap", s.kafka.Bootstrap()[0])
	return s
}

func (s *accessStory) logIn(user string) *kgo.Client {
	login := oauth.Auth{Token: unsignedToken(user, time.Now().Add(time.Hour))}.AsMechanism()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.SecureBootstrap()...), kgo.DialTLSConfig(s.tls), kgo.SASL(login))
	require.NoError(s, err, "connecting as %s", user)
	s.Cleanup(client.Close)
	return client
}

// overlappingACLs draws from few names, so that several rules apply to the same request.
func overlappingACLs(r *rand.Rand) (acls []state.ACL) {
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	for range 1 + r.IntN(30) {
		resource := state.Resource{
			Kind: state.OnTopic, Name: pick(append([]string{"*"}, authorizedTopics...)...), Prefixed: r.IntN(2) == 0,
		}
		if r.IntN(3) == 0 {
			resource = state.WholeCluster
		}
		operations := slices.Concat(reportedOperations[resource.Kind], []state.Operation{state.OpAll, state.OpAll})
		acls = append(acls, state.ACL{
			Principal: pick("User:one", "User:one", "User:two", "User:*", "User:*", "User:One", "Group:*"),
			Resource:  resource,
			Operation: operations[r.IntN(len(operations))],
			Host: pick("*", "*", "*", "*", "127.0.0.1", "127.0.0.1", "192.0.2.1", "localhost", "127.0.0.*", "127.0.0.0/8",
				"10.0.0.0/8"),
			Deny: r.IntN(4) == 0,
		})
	}
	return state.SortedACLs(acls)
}

// allowedOperations returns a bit for each operation that Kafka allows a client on the cluster and on each topic.
func (s *accessStory) allowedOperations(client *kgo.Client) map[state.Resource]int32 {
	describe := kmsg.NewPtrDescribeClusterRequest()
	describe.IncludeClusterAuthorizedOperations = true
	cluster, err := describe.RequestWith(s.Context(), client.SeedBrokers()[0])
	require.NoError(s, err, "describing the cluster")
	request := kmsg.NewPtrMetadataRequest()
	request.IncludeTopicAuthorizedOperations = true
	for _, name := range authorizedTopics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	metadata, err := request.RequestWith(s.Context(), client.SeedBrokers()[0])
	require.NoError(s, err, "describing the topics")
	allowed := map[state.Resource]int32{state.WholeCluster: cluster.ClusterAuthorizedOperations}
	for _, t := range metadata.Topics {
		if t.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			t.AuthorizedOperations = 0
		}
		allowed[state.Resource{Kind: state.OnTopic, Name: *t.Topic}] = t.AuthorizedOperations
	}
	return allowed
}

// compareVerdicts checks the model's verdicts on one resource against Kafka's bits, and counts them in seen.
func (s *accessStory) compareVerdicts(
	acls state.ResourceACLs, principal string, r state.Resource, bits int32, isOpen bool, seen map[state.Verdict]int,
) {
	for _, op := range reportedOperations[r.Kind] {
		verdict := acls.Decide(state.Attempt{Principal: principal, Host: "127.0.0.1", Operation: op})
		seen[verdict]++
		bit, _ := kmsg.ParseACLOperation(string(op))
		got, want := verdict == state.Allowed || (verdict == state.Unprotected && isOpen), bits&(1<<bit) != 0
		require.Equal(s, want, got, "%s of %s on %s is %s, but Kafka disagrees. ACLs: %#v", op, principal, r.Describe(),
			verdict, acls)
		if op == state.OpDescribe && !want {
			assert.Zero(s, bits, "without Describe on %s", r.Describe())
			return
		}
	}
}
