package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
)

// errRemembered marks a failure at addresses that the DNS has not confirmed just now.
var errRemembered = errors.New("the DNS is slow or fails, so the last known addresses were used")

// proofError says that a connection was opened, and that the proof on it has failed.
type proofError struct{ error }

func (e proofError) Error() string { return "authenticate: " + e.error.Error() }
func (e proofError) Unwrap() error { return e.error }

// dial connects to each IP address of a HOST:PORT in turn, until `use` accepts a connection, and returns that IP:PORT.
func (p *Peers) dial(ctx context.Context, address string, use func(net.Conn) error) (string, error) {
	found, err := p.resolver.Resolve(ctx, address, firstLookupWait)
	if err != nil {
		return "", err
	}
	_, dialed, failures := p.o.Env.Dialer(dialMax).First(ctx, found.Addresses, use)
	if dialed != "" {
		return dialed, nil
	}
	failure := failureOf(failures, found.FirstHasWorked)
	if found.Denial != nil {
		return "", fmt.Errorf("%w (%w: %w)", failure, errRemembered, found.Denial)
	}
	if found.IsRemembered {
		return "", fmt.Errorf("%w (%w)", failure, errRemembered)
	}
	return "", failure
}

// failureOf chooses the error of a dial from those of its addresses. A refusal is evidence of the broker's death, so it
// is chosen in only two cases:
//
//   - Every address has refused.
//   - The first address is the one that last worked, it has refused, and the others have refused or have no route.
//
// Otherwise a failed proof is preferred, because it says most.
func failureOf(failures []error, firstHasWorked bool) (chosen error) {
	skipsNoRoute := firstHasWorked && vnet.IsRefused(failures[0])
	for _, err := range failures {
		_, isOpened := errors.AsType[proofError](err)
		switch {
		case isOpened:
			return err
		case skipsNoRoute && vnet.HasNoRoute(err):
		case chosen == nil, vnet.IsRefused(chosen) && !vnet.IsRefused(err):
			chosen = err
		}
	}
	return chosen
}

// dialProven opens a connection to the link's broker at a HOST:PORT, and proves both ends of it.
func (l *link) dialProven(ctx context.Context, address string) (c *connection, _ error) {
	dialed, err := l.p.dial(ctx, address, func(nc net.Conn) error {
		if tcp, ok := nc.(*net.TCPConn); ok {
			_ = tcp.SetNoDelay(true)
			_ = tcp.SetKeepAliveConfig(keepAlive)
		}
		c = newConnection(l, nc)
		l.current.Store(c)
		err := ctx.Err()
		if err == nil {
			err = c.prove(l.key.broker)
		}
		if err != nil {
			l.current.Store(nil)
			c.fail(err)
			return proofError{err}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	l.p.resolver.Prefer(address, dialed)
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	delete(l.p.mu.closedBy, c.other.Broker)
	return c, nil
}

// AwaitLookup waits, as long as a command does, until the DNS has answered for a HOST:PORT. A request waits only a
// second for that, because brokers repeat their requests.
func (p *Peers) AwaitLookup(ctx context.Context, address string) {
	_, _ = p.resolver.Resolve(ctx, address, vnet.LookupWait) // The next request reports a failure.
}

// IsNameDenied reports whether a broker is dialed at its last addresses, because the DNS has last answered "no such host".
func (p *Peers) IsNameDenied(broker kafka.BrokerID) bool {
	return p.resolver.IsDenied(p.Address(broker))
}

// noteEnd records whether the other broker's own machine has closed a connection. A reset does not count, because it
// may come from a machine that has taken over the address.
func (p *Peers) noteEnd(c *connection) {
	if err := c.failure(); !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	epoch := kafka.BrokerEpoch(c.epoch.Load())
	if earlier, has := p.mu.closedBy[c.other.Broker]; !has || earlier < epoch {
		p.mu.closedBy[c.other.Broker] = epoch
	}
}

// showsDeath reports whether a refused dial is evidence that the broker's process has ended. A live broker may have
// left a remembered address. A refusal there counts only if the broker's current incarnation has closed a connection,
// and no connection to it has been made since.
func (p *Peers) showsDeath(broker kafka.BrokerID, refusal error) bool {
	if !errors.Is(refusal, errRemembered) {
		return true
	}
	current := p.epoch(broker)
	p.mu.Lock()
	defer p.mu.Unlock()
	epoch, hasClosed := p.mu.closedBy[broker]
	return hasClosed && epoch == current
}
