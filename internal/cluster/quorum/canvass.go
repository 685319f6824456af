package quorum

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// After each start the only voter asks every broker that it knows what that one has committed, until it has an answer. If
// that is not here, the directory is an older copy. See lineage.go for the observer's side.
const (
	// canvassWait bounds how long a start waits for the brokers that it has reached a moment ago. It waits for no other.
	canvassWait = time.Second
	// canvassStops is how long after its start an older copy stops. Later, both may have records that the other lacks: then
	// it only says so, and the operator chooses.
	canvassStops    = 30 * time.Second
	canvassPauseMin = 50 * time.Millisecond
	canvassPauseMax = time.Second
)

// canvass is what the only voter has heard of its observers.
type canvass struct {
	waits bool                      // the start does, see IsCompared
	ahead map[kafka.BrokerID]string // what to tell the operator of those that have more
}

// fork is what to tell the operator; empty: nothing.
func (v *canvass) fork() string {
	if len(v.ahead) == 0 {
		return ""
	}
	return v.ahead[slices.Min(slices.Collect(maps.Keys(v.ahead)))]
}

// askObservers returns when all have answered. opened is where the log here ended at the start.
func (q *Quorum) askObservers(ctx context.Context, opened kafka.Offset) {
	var others []kafka.BrokerID
	if q.call(ctx, func(c *core) { others = c.observersOfSelf() }) != nil {
		return
	}
	var all sync.WaitGroup
	began := q.o.Env.Clock.Now()
	var awaited []chan struct{}
	for _, node := range others {
		asked := make(chan struct{})
		if slices.Contains(q.o.Sources, node) {
			awaited = append(awaited, asked)
		}
		all.Go(func() {
			settled := q.askObserver(ctx, node, opened, began)
			close(asked)
			for pause := canvassPauseMin; !settled && ctx.Err() == nil; pause = min(2*pause, canvassPauseMax) {
				q.wait(ctx, pause)
				settled = q.askObserver(ctx, node, opened, began)
			}
		})
	}
	patience, cancel := clock.Within(ctx, q.o.Env.Clock, canvassWait)
	defer cancel()
	for _, asked := range awaited {
		select {
		case <-asked:
		case <-patience.Done():
		}
	}
	_ = q.call(ctx, func(c *core) { c.canvass.waits = false }) // it fails when the quorum has stopped
	all.Wait()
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

// askObserver pulls from opened, or from the other's last entry if that is earlier. It reports whether that settles it.
func (q *Quorum) askObserver(ctx context.Context, node kafka.BrokerID, opened kafka.Offset, began time.Time) (settled bool) {
	// Every member has the first entry only in its snapshot, so this answer comes at once. Its first piece is enough.
	from := kafka.Offset(foundingIndex)
	p, err := q.o.Puller.Pull(ctx, node, from, 0)
	if err == nil && p.Committed > from {
		from = min(opened, p.Committed-1)
		p, err = q.pullWhole(ctx, node, from, pullPatienceMax)
	}
	early := q.o.Env.Clock.Since(began) < canvassStops
	callErr := q.call(ctx, func(c *core) {
		if !slices.Contains(c.observersOfSelf(), node) { // it was removed, or others vote and may be ahead
			delete(c.canvass.ahead, node)
			settled = true
		} else if err == nil {
			settled = c.takeObserved(node, from, p, early)
		}
	})
	return callErr == nil && settled
}

// takeObserved reports whether an observer's answer shows nothing that is missing here.
func (c *core) takeObserved(node kafka.BrokerID, from kafka.Offset, p Pulled, early bool) bool {
	h, err := c.holdings()
	if err == nil {
		err = h.covers(from, p)
	}
	if err == nil {
		delete(c.canvass.ahead, node)
	}
	if !isFork(err) {
		return err == nil
	}
	lacks := fmt.Errorf("broker %d has committed metadata that is not here (%w)", node, err)
	older := fmt.Errorf("this directory of the only controller is an older copy: %w. %s", lacks, sayWayOut(c.o.Self, node))
	switch leader := p.Leader(); {
	case early && leader != kafka.NoBroker && leader != c.o.Self: // the cluster has other voters by now
		c.failed = c.rolledBack(lacks)
	case early:
		c.failed = older
	case c.canvass.ahead[node] == "":
		c.o.Log.Error(older.Error())
		c.canvass.ahead[node] = older.Error()
	}
	return false
}
