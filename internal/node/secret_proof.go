package node

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// secretProof finds out whether a changed secret works. Connections that are open stay open, so a wrong
// one would show only when the next broker restarts. It is safe for concurrent use.
type secretProof struct {
	wake chan struct{} // capacity 1

	mu struct {
		sync.Mutex
		changes    int                      // of the secret since the start
		handshakes map[kafka.BrokerID]error // since the last change; nil: it has succeeded
		unreadable error                    // why the file could not be read at the last look
	}
}

func newSecretProof() *secretProof { return &secretProof{wake: make(chan struct{}, 1)} }

// changed hears that another secret is in use.
func (p *secretProof) changed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.changes++
	p.mu.handshakes = map[kafka.BrokerID]error{}
	clock.Signal(p.wake)
}

// read hears how a look at the file has ended.
func (p *secretProof) read(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.unreadable = err
}

// prove tries every live member that has not succeeded since the last change, until ctx ends.
func (p *secretProof) prove(ctx context.Context, c clock.Clock, others func() []kafka.BrokerID, r reporter) {
	for clock.Wait(ctx, c, secretEvery, p.wake) {
		for _, id := range others() {
			if change, owed := p.owes(id); owed && ctx.Err() == nil {
				p.note(change, id, r.handshakes(ctx, id))
			}
		}
	}
}

func (p *secretProof) owes(id kafka.BrokerID) (change int, owed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.changes, p.failureLocked(id) != nil
}

func (p *secretProof) note(change int, id kafka.BrokerID, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if change == p.mu.changes { // else it is about the secret before
		p.mu.handshakes[id] = err
	}
}

var errNotTried = errors.New("it has not been tried yet")

// failureLocked is why the secret is not known to work with a member; nil: it is.
func (p *secretProof) failureLocked(id kafka.BrokerID) error {
	err, tried := p.mu.handshakes[id]
	if p.mu.changes > 0 && !tried {
		return errNotTried
	}
	return err
}

// check names the first of the others with which the secret is not known to work.
func (p *secretProof) check(others []kafka.BrokerID) verdict.Check {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := verdict.Check{Name: "secret", OK: true, Damage: len(others) > 0}
	if p.mu.unreadable != nil {
		c.Reason = fmt.Sprintf("the one in use stays until a restart, but its file is of no use: %v", p.mu.unreadable)
		return c
	}
	for _, id := range others {
		if err := p.failureLocked(id); err != nil {
			c.Reason = fmt.Sprintf("it was changed, and no new connection with broker %d has succeeded since: %v. Restart no "+
				"broker until each accepts the first secret of the other", id, err)
			break
		}
	}
	return c
}

// liveOthers are the members besides self that are not fenced. A fenced one is a problem by itself.
func liveOthers(image *meta.Image, self kafka.BrokerID) (ids []kafka.BrokerID) {
	for _, b := range image.Brokers() {
		if b.ID != self && !b.Fenced {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
