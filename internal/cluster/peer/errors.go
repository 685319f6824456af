package peer

import (
	"errors"
	"fmt"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Errors that callers tell apart with errors.Is.
var (
	// ErrClosed: this broker is stopping.
	ErrClosed = errors.New("the connections to other brokers are closed")
	// ErrBusy: too much is waiting for this broker already. Nothing was sent.
	ErrBusy = errors.New("too many requests wait for the broker")
	// ErrUnknown: no address of the broker is known. Nothing was sent.
	ErrUnknown = errors.New("no address of the broker is known")
	// ErrLost: the connection ended before the answer came. The other side may have
	// done what was asked.
	ErrLost = errors.New("the connection to the broker ended before its answer")

	// ErrSelf: the address, or the id, is this broker's own.
	ErrSelf = errors.New("it is this broker")

	errSilent   = errors.New("no answer, and no other data either")
	errOutdated = errors.New("this broker's identity has changed, or the connection needs new keys")
)

// UnreachableError says that no connection could be made. Nothing was sent.
type UnreachableError struct {
	Broker  kafka.BrokerID // NoBroker: whoever is at Address
	Address string         // empty: several
	Refused bool           // nobody listens there
	Cause   error
}

// Error says who and why.
func (e *UnreachableError) Error() string {
	who := "the broker"
	if e.Broker != kafka.NoBroker {
		who = fmt.Sprintf("broker %d", e.Broker)
	}
	if e.Address != "" {
		who += " at " + e.Address
	}
	// Cause may join the errors of several addresses, one on each line.
	return strings.ReplaceAll(fmt.Sprintf("connect to %s: %v", who, e.Cause), "\n", "; ")
}

// Unwrap gives the cause.
func (e *UnreachableError) Unwrap() error { return e.Cause }

// Sent reports whether a request that failed with err may have reached the other
// side.
func Sent(err error) bool {
	var unreachable *UnreachableError
	return err != nil && !errors.As(err, &unreachable) && !errors.Is(err, ErrBusy) && !errors.Is(err, ErrUnknown)
}
