package node

import (
	"context"
	"errors"
	"sync"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// secretCheck tests whether a changed broker secret works, by opening new connections to the other brokers.
// Existing connections stay open, so a wrong secret would otherwise be noticed only at the next broker restart. It
// is safe for concurrent use.
type secretCheck struct {
	wake chan struct{} // Wakes the run loop. Its capacity is 1.

	mu struct {
		sync.Mutex
		changes int // The number of times the secret has changed since startup.
		// The result of the handshake with each broker since the last change. A nil value means success.
		handshakes map[kafka.BrokerID]error
		unreadable error // The error of the last attempt to read the secret file.
	}
}

func newSecretCheck() *secretCheck { return &secretCheck{wake: make(chan struct{}, 1)} }

// changed records that a new secret is in use, so that the handshake with every broker is tested again.
func (p *secretCheck) changed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.changes++
	p.mu.handshakes = map[kafka.BrokerID]error{}
	clock.Signal(p.wake)
}

// recordFileRead stores the result of the latest attempt to read the secret file.
func (p *secretCheck) recordFileRead(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.unreadable = err
}

// run periodically tests the handshake with every unfenced broker for which none has succeeded since the secret
// last changed. It returns when ctx ends.
func (p *secretCheck) run(ctx context.Context, c clock.Clock, others func() []kafka.BrokerID, r reporter) {
	for clock.Wait(ctx, c, secretEvery, p.wake) {
		for _, id := range others() {
			if change, owed := p.needsHandshake(id); owed && ctx.Err() == nil {
				p.recordHandshake(change, id, r.handshakes(ctx, id))
			}
		}
	}
}

func (p *secretCheck) needsHandshake(id kafka.BrokerID) (change int, owed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.changes, p.failureLocked(id) != nil
}

func (p *secretCheck) recordHandshake(change int, id kafka.BrokerID, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if change == p.mu.changes { // Ignore a result that was obtained with the previous secret.
		p.mu.handshakes[id] = err
	}
}

var errNotTried = errors.New("it has not been tried yet")

// failureLocked returns why the secret is not known to work with the given broker, or nil if it works or has never
// changed.
func (p *secretCheck) failureLocked(id kafka.BrokerID) error {
	err, tried := p.mu.handshakes[id]
	if p.mu.changes > 0 && !tried {
		return errNotTried
	}
	return err
}

// check returns a health check that reports an unreadable secret file, or else the first broker in `others` with
// which the changed secret is not known to work.
func (p *secretCheck) check(others []kafka.BrokerID) (c finding.Finding) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.unreadable != nil {
		c = finding.BrokerSecret.Newf("the one in use stays until a restart, but its file is of no use: %v", p.mu.unreadable)
		if len(others) == 0 {
			c.Severity = finding.Warning
		}
		return c
	}
	for _, id := range others {
		if err := p.failureLocked(id); err != nil {
			c = finding.BrokerSecret.Newf("it was changed, and no new connection with broker %d has succeeded since: %v. Restart no "+
				"broker until each accepts the first secret of the other", id, err)
			break
		}
	}
	return c
}

// liveOthers returns the unfenced members of the cluster other than `self`. Fenced members are omitted because they
// are reported as a separate problem.
func liveOthers(image *meta.Image, self kafka.BrokerID) (ids []kafka.BrokerID) {
	for _, b := range image.Brokers() {
		if b.ID != self && !b.Fenced {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
