package connection

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/segmentio/kafka-go/sasl"
	franz "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
)

// loginRetryDelay is how long a failed login is not tried again. Without it, an outdated keytab would cause
// one failed login per broker, and the KDC could lock the account.
const loginRetryDelay = 5 * time.Second

// Kerberos is the SASL mechanism GSSAPI (RFC 4752), which kafka-go lacks. All connections share its
// tickets, so a run continues while the KDC is down.
type Kerberos struct {
	// Principal is the client's name, as NAME@REALM or NAME/HOST@REALM.
	Principal string
	// Service is the first part of the brokers' principals, usually "kafka".
	Service string
	// NewClient reads the keytab or the ticket cache. It is called again if the tickets stop
	// working, so the files can be replaced during a run.
	NewClient func() (*client.Client, error)

	// mu guards the fields below. It is also held while client is used.
	mu sync.Mutex
	// client holds the tickets. It is nil until a login has succeeded.
	client *client.Client
	// loginErr is the error of the last login, or nil.
	loginErr error
	// retryAt is when the next login is allowed, if the last one has failed.
	retryAt time.Time
}

// Name is Kafka's name of the mechanism.
func (*Kerberos) Name() string { return GSSAPI }

// Start gets a ticket for the broker, and returns the message that presents it. It fails if the KDC refuses
// the login, or does not respond.
func (k *Kerberos) Start(ctx context.Context) (sasl.StateMachine, []byte, error) {
	type result struct {
		session *kerberosSession
		err     error
	}
	// gokrb5 takes no context, and waits up to 10 seconds for each KDC. The goroutine lets Start return sooner.
	done := make(chan result, 1)
	go func() {
		session, err := k.beginSession(ctx)
		done <- result{session, err}
	}()
	const credential = "a Kerberos ticket"
	select {
	case <-ctx.Done():
		return nil, nil, &loginError{credential: credential, cause: errors.New("the KDC did not respond in time")}
	case r := <-done:
		if denied, ok := errors.AsType[*DeniedError](r.err); ok {
			return nil, nil, denied
		}
		if r.err != nil {
			return nil, nil, &loginError{credential: credential, cause: r.err}
		}
		return r.session, r.session.firstMessage, nil
	}
}

// beginSession returns a session that has a ticket for the broker. It logs in first if there is no client yet, or
// if the current client gets no ticket.
func (k *Kerberos) beginSession(ctx context.Context) (*kerberosSession, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if k.client != nil {
		// An error is not reported yet. A new login reads the keytab or the ticket cache again, which may cure it.
		if session, err := k.requestTicket(ctx); err == nil {
			return session, nil
		}
	}
	if err := k.logInUnlessJustFailed(); err != nil {
		return nil, err
	}
	return k.requestTicket(ctx)
}

// logInUnlessJustFailed calls logIn. For loginRetryDelay after a failed login, it returns the error of that login
// instead, without asking the KDC. k.mu must be locked.
func (k *Kerberos) logInUnlessJustFailed() error {
	if k.loginErr == nil || time.Now().After(k.retryAt) {
		k.loginErr = k.logIn()
		k.retryAt = time.Now().Add(loginRetryDelay)
	}
	return k.loginErr
}

// logIn replaces the client with a new one that has a ticket-granting ticket.
func (k *Kerberos) logIn() (err error) {
	defer recoverFromLibrary(&err)
	fresh, err := k.NewClient()
	if err != nil {
		return err
	}
	if err := fresh.Login(); err != nil {
		ticketGrantingService := "krbtgt/" + fresh.Credentials.Realm()
		return k.explain(err, ticketGrantingService)
	}
	if k.client != nil {
		k.client.Destroy()
	}
	k.client = fresh
	return nil
}

// requestTicket gets a ticket with the current client, and returns a session that presents the ticket. kafka-go
// passes the broker's address in ctx. k.mu must be locked.
func (k *Kerberos) requestTicket(ctx context.Context) (_ *kerberosSession, err error) {
	defer recoverFromLibrary(&err)
	broker := sasl.MetadataFromContext(ctx)
	host := strings.ToLower(strings.TrimSuffix(broker.Host, "."))
	mechanism := kerberos.Auth{Client: k.client, Service: k.Service}.AsMechanism()
	exchange, firstMessage, err := mechanism.Authenticate(ctx, net.JoinHostPort(host, strconv.Itoa(broker.Port)))
	if err != nil {
		return nil, k.explain(err, k.Service+"/"+host)
	}
	return &kerberosSession{exchange: exchange, firstMessage: firstMessage}, nil
}

// recoverFromLibrary turns a panic into an error. gokrb5 does not check the lengths of keys and
// messages.
func recoverFromLibrary(err *error) {
	if recover() != nil {
		*err = errors.New("a Kerberos key or message is damaged: check the keytab or the ticket cache with klist")
	}
}

// kerberosErrorName matches the names of errors in RFC 4120, section 7.5.9.
var kerberosErrorName = regexp.MustCompile(`\b(KDC|KRB|KRB_AP)_ERR_[A-Z_]+`)

// explain returns why the KDC gave no ticket for a service, and what to do. gokrb5 reports causes
// only as text. That text is not passed on, because it can quote keys.
//
// The result is a *DeniedError if the client's own principal or key is wrong. Callers use that type to tell refused
// credentials from a cluster that cannot be reached.
func (k *Kerberos) explain(err error, service string) error {
	text := err.Error()
	isWrongKey := strings.Contains(text, "Decrypting_Error") || strings.Contains(text, "key not found in keytab")
	switch name := kerberosErrorName.FindString(text); {
	case name == "KDC_ERR_C_PRINCIPAL_UNKNOWN":
		return &DeniedError{fmt.Sprintf("the KDC does not know %q: check the principal and its realm", k.Principal)}
	case name == "KDC_ERR_S_PRINCIPAL_UNKNOWN":
		return fmt.Errorf("the KDC does not know %q: "+
			"check the service name, and use the host name that is in the broker's principal", service)
	case name == "KDC_ERR_PREAUTH_FAILED", isWrongKey:
		return &DeniedError{fmt.Sprintf("the KDC has another key for %q: get a new keytab or ticket", k.Principal)}
	case name == "KRB_AP_ERR_SKEW", strings.Contains(text, "clock skew"):
		return errors.New("the clocks of this machine and the KDC differ too much: set the time")
	case name != "":
		return fmt.Errorf("the KDC responds with %s for %q: see the KDC's log", name, k.Principal)
	case strings.Contains(text, "Networking_Error"):
		return fmt.Errorf("cannot reach a KDC for %q: check the kdc lines in krb5.conf", service)
	}
	return fmt.Errorf("cannot log in as %q: check krb5.conf, and try the same login with kinit", k.Principal)
}

// kerberosSession adapts franz-go's exchange to kafka-go.
type kerberosSession struct {
	exchange     franz.Session
	firstMessage []byte
	isDone       bool
}

// Next responds to the broker's challenge. franz-go returns done together with its last message, but kafka-go sends
// nothing once done is true. So Next returns done one step later.
func (s *kerberosSession) Next(_ context.Context, challenge []byte) (done bool, response []byte, err error) {
	defer recoverFromLibrary(&err)
	if s.isDone {
		return true, nil, nil
	}
	s.isDone, response, err = s.exchange.Challenge(challenge)
	if err != nil {
		// The error is shown after the broker's address, so "its" means the broker's.
		return false, nil, errors.New("its Kerberos response cannot be verified: " +
			"check that the broker's principal has an AES key")
	}
	return false, response, nil
}
