package quorum

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/protocol/kafka"
)

// pullSource identifies one process run of a node from which an observer pulls metadata. The zero value means none.
type pullSource struct {
	node  kafka.BrokerID
	start int64 // start identifies the process run; see Pulled.Start.
	known bool
}

var errOtherStart = errors.New("the node has started again since its log was compared")

// pullFrom pulls metadata from the node once and applies the reply. `trusted` and the returned source identify a
// process whose log is known to contain all locally committed entries. After an error no source is trusted.
func (q *Quorum) pullFrom(ctx context.Context, node kafka.BrokerID, s sight, trusted pullSource, timeout time.Duration) (
	pullSource, pullResult, error,
) {
	if !s.empty && (!trusted.known || trusted.node != node) {
		var err error
		if trusted, err = q.checkPullSource(ctx, node, timeout); err != nil {
			return pullSource{}, pullFailed, err
		}
	}
	p, err := q.pullWhole(ctx, node, s.from, timeout)
	if err != nil {
		return pullSource{}, pullFailed, err
	}
	if !s.empty && p.Start != trusted.start {
		return pullSource{}, pullFailed, errOtherStart
	}
	if err := q.take(ctx, s.from, p); err != nil {
		return pullSource{}, pullFailed, err
	}
	result := pullServed
	if p.Snapshot == nil && p.Leader() == kafka.NoBroker {
		result = pullLeaderless
	}
	return pullSource{node: node, start: p.Start, known: !s.empty}, result, nil
}

func (q *Quorum) logView(ctx context.Context) (h logView, err error) {
	if callErr := q.call(ctx, func(c *core) { h, err = c.logView() }); callErr != nil {
		return logView{}, callErr
	}
	return h, err
}

// checkPullSource checks that the node's log contains all locally committed entries, and reports the result to the
// Raft loop.
func (q *Quorum) checkPullSource(ctx context.Context, node kafka.BrokerID, timeout time.Duration) (pullSource, error) {
	h, err := q.logView(ctx)
	if err != nil {
		return pullSource{}, err
	}
	var s pullSource
	byEntries := false
	for _, from := range h.probeOffsets() {
		p, err := q.pullWhole(ctx, node, from, timeout)
		if err != nil {
			return pullSource{}, err
		}
		if s.known && p.Start != s.start {
			return pullSource{}, errOtherStart
		}
		s = pullSource{node: node, start: p.Start, known: true}
		byEntries = byEntries || p.Snapshot == nil
		if err := h.checkContainedIn(node, from, p); isFork(err) {
			return pullSource{}, errors.Join(err, q.call(ctx, func(c *core) { c.noteFork(node, err) }))
		} else if err != nil {
			return pullSource{}, err
		}
		if p.Snapshot != nil { // The remaining offsets are lower, so they would return the same snapshot.
			break
		}
	}
	if callErr := q.call(ctx, func(c *core) { err = c.noteNoFork(byEntries) }); callErr != nil {
		return pullSource{}, callErr
	}
	return s, err
}

func (c *core) noteFork(voter kafka.BrokerID, why error) {
	logged := c.lineage.fork != ""
	c.lineage.fork = fmt.Sprintf("broker %d, the only controller, runs on an older copy of its directory (%v), "+
		"so this broker takes no metadata from it. %s", voter, why, recoveryAdvice(voter, c.o.Self))
	if c.observedSoleVoter() == kafka.NoBroker {
		c.lineage.fork = twoHistoriesMessage(voter, why)
	}
	if !logged {
		c.o.Log.Error(c.lineage.fork)
	}
}

// noteNoFork records a log comparison that found no difference. A previously detected fork is cleared only if log
// entries were compared (`byEntries`), because a snapshot can hide differences.
func (c *core) noteNoFork(byEntries bool) error {
	if c.lineage.fork != "" {
		if !byEntries {
			return forkError(c.lineage.fork)
		}
		c.o.Log.Info("the controller has the metadata of this broker again")
	}
	c.lineage = forkCheck{checked: true}
	return nil
}
