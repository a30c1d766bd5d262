package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// UncertainError says that a write got no response. The cluster may have carried it out in full, in
// part or not at all. The caller must read the cluster before it repeats the write.
type UncertainError struct {
	// Request is Kafka's name of the request, such as "CreateTopics".
	Request string
	Err     error
}

func (e *UncertainError) Error() string {
	return fmt.Sprintf("%s got no response (%v): it may have been carried out", e.Request, e.Err)
}

// Unwrap returns the failure of the exchange.
func (e *UncertainError) Unwrap() error { return e.Err }

// kafkaError returns the *state.Error for an error code, or nil for 0.
func kafkaError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	e := &state.Error{Code: code, Name: fmt.Sprintf("ERROR_%d", code), Message: orEmpty(message)}
	var known *kerr.Error
	// kerr returns UNKNOWN_SERVER_ERROR for a code that it does not know. Comparing the codes avoids that wrong name.
	if errors.As(kerr.ErrorForCode(code), &known) && known.Code == code {
		e.Name = known.Message // In kerr, Message is the name, such as "NOT_CONTROLLER".
	}
	return e
}

// fromKafkaGo converts an error code of kafka-go to a *state.Error. Other errors stay as they
// are.
func fromKafkaGo(err error) error {
	var code kafkago.Error
	if !errors.As(err, &code) {
		return err
	}
	// The text of err can start with kafka-go's description of the code. Keep only the message that follows.
	message := strings.TrimPrefix(err.Error(), code.Error())
	message = strings.TrimPrefix(message, ": ")
	return kafkaError(int16(code), &message)
}

// invalidRequest returns the error for an item that the client refuses to send, because a broker
// would misinterpret it.
func invalidRequest(format string, args ...any) error {
	return kafkaError(kerr.InvalidRequest.Code, new(fmt.Sprintf(format, args...)))
}

// notAlive returns the error for a request that must go to a broker that is down.
func notAlive(id state.BrokerID) error {
	return kafkaError(kerr.BrokerNotAvailable.Code, new(fmt.Sprintf("broker %d is not alive", id)))
}

// orEmpty returns the value of a nullable string, or "".
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// lacksPermission reports whether Kafka refused a request because a permission is missing.
func lacksPermission(err error) bool { return state.CauseOf(err) == state.CauseUnauthorized }

// isAny reports whether an error matches any of the given errors.
func isAny(err error, kinds []error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}
