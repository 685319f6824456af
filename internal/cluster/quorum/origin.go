package quorum

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/protocol/kafka"
)

// pullSource identifies one process run of a node from which an observer pulls metadata. The zero value means none.
type origin struct {
	node  kafka.BrokerID
	start int64 // start identifies the process run; see Pulled.Start.
	known bool
}

var errOtherStart = errors.New("the node has started again since its log was compared")

// pullFrom pulls metadata from the node once and applies the reply. `trusted` and the returned source identify a
// process whose log is known to contain all locally committed entries. After an error no source is trusted, because
// for an older version a broken connection is the only indication of a restart.
func (q *Quorum) pullFrom(ctx context.Context, node kafka.BrokerID, s sight, trusted origin, timeout time.Duration) (
	origin, pullResult, error,
) {
	if !s.empty && (!trusted.known || trusted.node != node) {
		var err error
		if trusted, err = q.checkOrigin(ctx, node, timeout); err != nil {
			return origin{}, pullFailed, err
		}
	}
	p, err := q.pullWhole(ctx, node, s.from, timeout)
	if err != nil {
		return origin{}, pullFailed, err
	}
	if !s.empty && p.Start != trusted.start {
		return origin{}, pullFailed, errOtherStart
	}
	if err := q.take(ctx, s.from, p); err != nil {
		return origin{}, pullFailed, err
	}
	result := pullServed
	if p.Snapshot == nil && p.Leader() == kafka.NoBroker {
		result = pullLeaderless
	}
	return origin{node: node, start: p.Start, known: !s.empty}, result, nil
}

func (q *Quorum) holdings(ctx context.Context) (h holdings, err error) {
	if callErr := q.call(ctx, func(c *core) { h, err = c.holdings() }); callErr != nil {
		return holdings{}, callErr
	}
	return h, err
}

// checkPullSource checks that the node's log contains all locally committed entries, and reports the result to the
// Raft loop.
func (q *Quorum) checkOrigin(ctx context.Context, node kafka.BrokerID, timeout time.Duration) (origin, error) {
	h, err := q.holdings(ctx)
	if err != nil {
		return origin{}, err
	}
	var s origin
	byEntries := false
	for _, from := range h.probeOffsets() {
		p, err := q.pullWhole(ctx, node, from, timeout)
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
		if p.Snapshot != nil { // The remaining offsets are lower, so they would return the same snapshot.
			break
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
	if c.guardedVoter() == kafka.NoBroker {
		c.lineage.fork = sayTwoHistories(voter, why)
	}
	if !said {
		c.o.Log.Error(c.lineage.fork)
	}
}

// noteNoFork records a log comparison that found no difference. A previously detected fork is cleared only if log
// entries were compared (`byEntries`), because a snapshot can hide differences.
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
