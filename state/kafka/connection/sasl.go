package connection

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
)

// The SASL mechanisms that ballast supports.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	AWSMSKIAM   = "AWS_MSK_IAM" // Amazon MSK's access control by IAM
)

// SASL holds our credentials. It prints as its mechanism alone.
type SASL struct {
	Mechanism  string
	Username   string
	Password   string
	Token      func(ctx context.Context) (string, error) // for OAUTHBEARER; called for each connection
	Extensions map[string]string                         // for OAUTHBEARER (KIP-342)
	Region     string                                    // for AWS_MSK_IAM
	AWS        AWSIdentity                               // for AWS_MSK_IAM
}

// AWSIdentity says whose credentials sign in to Amazon MSK: those of a profile, or of a role. The
// zero value stands for the default credentials of this process.
type AWSIdentity struct {
	Profile     string
	RoleARN     string // assumed with the default credentials
	SessionName string // for the role; can be ""
	ExternalID  string // for the role; can be ""
}

// String returns the mechanism, and nothing that is secret.
func (s *SASL) String() string {
	if s == nil {
		return "no SASL"
	}
	return s.Mechanism
}

// GoString makes %#v print no secret either.
func (s *SASL) GoString() string { return s.String() }

// mechanism returns the mechanism for kafka-go's Dialer, nil for none.
func (s *SASL) mechanism() (sasl.Mechanism, error) {
	if s == nil {
		return nil, nil
	}
	switch {
	case s.Mechanism == AWSMSKIAM && s.Region == "":
		return nil, errors.New("SASL AWS_MSK_IAM needs a region")
	case s.Mechanism == AWSMSKIAM:
		return bearer{token: mskToken(s.Region, s.AWS)}, nil
	case s.Mechanism == OAuthBearer && s.Token == nil:
		return nil, errors.New("SASL OAUTHBEARER needs a token")
	case s.Mechanism == OAuthBearer:
		return bearer{token: s.Token, extensions: s.Extensions}, nil
	case s.Username == "":
		return nil, fmt.Errorf("SASL %s needs a username", s.Mechanism)
	}
	switch s.Mechanism {
	case Plain:
		return plain.Mechanism{Username: s.Username, Password: s.Password}, nil
	case ScramSHA256:
		return s.scram(scram.SHA256)
	case ScramSHA512:
		return s.scram(scram.SHA512)
	}
	return nil, fmt.Errorf("unknown SASL mechanism %q: use %s, %s, %s, %s or %s",
		s.Mechanism, Plain, ScramSHA256, ScramSHA512, OAuthBearer, AWSMSKIAM)
}

func (s *SASL) scram(algorithm scram.Algorithm) (sasl.Mechanism, error) {
	mechanism, err := scram.Mechanism(algorithm, s.Username, s.Password)
	if err != nil { // do not pass it on: it quotes the password
		return nil, errors.New("the username or the password has a character that SCRAM does not allow: check for a line break at its end")
	}
	return mechanism, nil
}

// bearer is OAUTHBEARER (RFC 7628), which kafka-go lacks.
type bearer struct {
	token      func(ctx context.Context) (string, error)
	extensions map[string]string
}

// Name is Kafka's name of the mechanism.
func (bearer) Name() string { return OAuthBearer }

// Start sends the token.
func (b bearer) Start(ctx context.Context) (sasl.StateMachine, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, SilenceTimeout)
	defer cancel()
	token, err := b.token(ctx)
	if err != nil {
		return nil, nil, &tokenError{err}
	}
	fields := []string{"n,,", "auth=Bearer " + token}
	for _, name := range slices.Sorted(maps.Keys(b.extensions)) {
		fields = append(fields, name+"="+b.extensions[name])
	}
	return bearerSession{token}, []byte(strings.Join(fields, "\x01") + "\x01\x01"), nil
}

// tokenError says that the source of our tokens has failed, and not the broker.
type tokenError struct{ cause error }

func (e *tokenError) Error() string { return "getting a token: " + e.cause.Error() }

type bearerSession struct{ token string }

// Next reads the broker's answer, which is empty if it accepts the token.
func (s bearerSession) Next(_ context.Context, challenge []byte) (bool, []byte, error) {
	if len(challenge) == 0 {
		return true, nil, nil
	}
	if expiry := time.Unix(int64(claimsOf(s.token).Expires), 0); expiry.Unix() > 0 && expiry.Before(time.Now()) {
		return false, nil, &DeniedError{"our token expired at " + expiry.UTC().Format(time.RFC3339) + ": get a new one"}
	}
	return false, nil, &DeniedError{fmt.Sprintf("the broker refuses the token: %s", challenge)}
}

// claims is what a JSON Web Token says about itself. Other tokens have none.
type claims struct {
	Subject string  `json:"sub"`
	Expires float64 `json:"exp"` // Unix time
}

// TokenSubject returns whom a token is for, or "" if it does not say.
func TokenSubject(token string) string { return claimsOf(token).Subject }

func claimsOf(token string) (c claims) {
	if parts := strings.Split(token, "."); len(parts) == 3 {
		text, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(text, &c) // a token that only looks like one has no claims
	}
	return c
}

// mskToken returns a function that makes a token for each connection: a request
// to connect, signed with AWS credentials. It is valid for 15
// minutes. MSK accepts it by OAUTHBEARER.
func mskToken(region string, id AWSIdentity) func(context.Context) (string, error) {
	return func(ctx context.Context) (token string, err error) {
		var problem string
		switch {
		case id.RoleARN != "":
			token, _, err = signer.GenerateAuthTokenFromRoleWithExternalId(ctx, region, id.RoleARN, id.SessionName, id.ExternalID)
			problem = "cannot assume the role of awsRoleArn (check that it trusts this process' AWS credentials)"
		case id.Profile != "":
			token, _, err = signer.GenerateAuthTokenFromProfile(ctx, region, id.Profile)
			problem = "the profile of awsProfileName has no credentials (check the files in ~/.aws)"
		default:
			token, _, err = signer.GenerateAuthToken(ctx, region)
			problem = "no AWS credentials found (set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or run under a role)"
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", problem, err)
		}
		return token, nil
	}
}

// mskHost matches the names of MSK's brokers: provisioned, public and serverless.
var mskHost = regexp.MustCompile(`\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.com(?:\.cn)?$`)

// MSKRegion returns the AWS region of Amazon MSK's addresses (HOST:PORT), or "" if
// none of them names one.
func MSKRegion(bootstrap []string) string {
	for _, addr := range bootstrap {
		host, _, _ := net.SplitHostPort(addr)
		if m := mskHost.FindStringSubmatch(host); m != nil {
			return m[1]
		}
	}
	return ""
}
