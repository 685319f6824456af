package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast/internal/clock"
	"holdfast/internal/kafka"
)

// origin is one start of a node that answers pulls. The zero value is none.
type origin struct {
	node  kafka.BrokerID
	start int64 // see Pulled.Start
	known bool
}

var errOtherStart = errors.New("the node has started again since its log was compared")

// pullFrom pulls once, and takes the answer. trusted is the origin whose log is known to hold what is committed here; so is
// the result. After an error there is none: of an older version, a broken connection is all that shows a new start.
func (q *Quorum) pullFrom(ctx context.Context, node kafka.BrokerID, s sight, trusted origin) (origin, error) {
	if s.guarded && (!trusted.known || trusted.node != node) {
		var err error
		if trusted, err = q.checkOrigin(ctx, node); err != nil {
			return origin{}, err
		}
	}
	p, err := q.o.Puller.Pull(ctx, node, s.from)
	if err != nil {
		return origin{}, err
	}
	if s.guarded && p.Start != trusted.start {
		return origin{}, errOtherStart
	}
	if err := q.take(ctx, s.from, p); err != nil {
		return origin{}, err
	}
	return origin{node: node, start: p.Start, known: s.guarded}, nil
}

func (q *Quorum) holdings(ctx context.Context) (h holdings, err error) {
	if callErr := q.call(ctx, func(c *core) { h, err = c.holdings() }); callErr != nil {
		return holdings{}, callErr
	}
	return h, err
}

// checkOrigin finds out whether the node's log holds what is committed here, and tells the loop.
func (q *Quorum) checkOrigin(ctx context.Context, node kafka.BrokerID) (origin, error) {
	h, err := q.holdings(ctx)
	if err != nil {
		return origin{}, err
	}
	var s origin
	byEntries := false
	for _, from := range h.places() {
		p, err := q.o.Puller.Pull(ctx, node, from)
		if err != nil {
			return origin{}, err
		}
		if s.known && p.Start != s.start {
			return origin{}, errOtherStart
		}
		s = origin{node: node, start: p.Start, known: true}
		byEntries = byEntries || p.Snapshot == nil
		if err := h.within(node, from, p); isFork(err) {
			return origin{}, errors.Join(err, q.call(ctx, func(c *core) { c.noteFork(node, err) }))
		} else if err != nil {
			return origin{}, err
		}
	}
	if callErr := q.call(ctx, func(c *core) { err = c.noteLineage(byEntries) }); callErr != nil {
		return origin{}, callErr
	}
	return s, err
}

func (c *core) noteFork(voter kafka.BrokerID, why error) {
	said := c.lineage.fork != ""
	c.lineage.fork = fmt.Sprintf("broker %d, the only controller, runs on an older copy of its directory (%v), "+
		"so this broker takes no metadata from it. %s", voter, why, sayWayOut(voter, c.o.Self))
	if !said {
		c.o.Log.Error(c.lineage.fork)
	}
}

// noteLineage takes a comparison that has found nothing. A snapshot hides much, so only entries take a refusal back.
func (c *core) noteLineage(byEntries bool) error {
	if c.lineage.fork != "" {
		if !byEntries {
			return forkError(c.lineage.fork)
		}
		c.o.Log.Info("the controller has the metadata of this broker again")
	}
	c.lineage = lineage{checked: true}
	return nil
}

const (
	// askObserversFor is how long after its start the only voter asks a broker that does not answer. Later, both may have
	// records that the other lacks: then the observer's refusal leaves the choice to the operator.
	askObserversFor   = 30 * time.Second
	askObserversPause = 250 * time.Millisecond
)

// askObservers has the only voter ask the brokers that it knows what they have committed. It stops if that is not here. Its
// start does not wait for this: an observer may be down.
func (q *Quorum) askObservers(ctx context.Context, opened kafka.Offset) {
	ctx, cancel := clock.Within(ctx, q.o.Env.Clock, askObserversFor)
	defer cancel()
	var others []kafka.BrokerID
	if q.call(ctx, func(c *core) { others = c.observersOfSelf() }) != nil {
		return
	}
	var group sync.WaitGroup
	for _, node := range others {
		group.Go(func() {
			for ctx.Err() == nil && q.askObserver(ctx, node, opened) != nil {
				q.wait(ctx, askObserversPause)
			}
		})
	}
	group.Wait()
}

// observersOfSelf are the other brokers, where this member is the only voter.
func (c *core) observersOfSelf() (list []kafka.BrokerID) {
	if !c.store.membership.isAlone(c.id) {
		return nil
	}
	for _, b := range c.image.Brokers() {
		if b.ID != c.o.Self && !b.IsExpected() {
			list = append(list, b.ID)
		}
	}
	return list
}

// askObserver pulls from where the log here ended at the start, or from the other's last entry if that is earlier. After an
// error it is to be asked again.
func (q *Quorum) askObserver(ctx context.Context, node kafka.BrokerID, from kafka.Offset) error {
	// Every member has entry 1 only in its snapshot, so this answer comes at once.
	p, err := q.o.Puller.Pull(ctx, node, foundingIndex)
	if err != nil || p.Committed <= foundingIndex {
		return err
	}
	from = min(from, p.Committed-1)
	if p, err = q.o.Puller.Pull(ctx, node, from); err != nil {
		return err
	}
	if callErr := q.call(ctx, func(c *core) { err = c.takeObserved(node, from, p) }); callErr != nil {
		return callErr
	}
	return err
}

func (c *core) takeObserved(node kafka.BrokerID, from kafka.Offset, p Pulled) error {
	if !c.store.membership.isAlone(c.id) {
		return nil // it has handed out votes meanwhile, and others may be ahead
	}
	h, err := c.holdings()
	if err == nil {
		err = h.covers(from, p)
	}
	switch leader := p.Leader(); {
	case !isFork(err):
		return err
	case leader != kafka.NoBroker && leader != c.o.Self: // the cluster has other voters by now
		c.failed = c.rolledBack(fmt.Errorf("broker %d has committed metadata that is not here: %w", node, err))
	default:
		c.failed = fmt.Errorf("this directory of the only controller is an older copy: "+
			"broker %d has committed metadata that is not here (%w). %s", node, err, sayWayOut(c.o.Self, node))
	}
	return nil
}
