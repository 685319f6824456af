package node

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/statelog"
	"holdfast/internal/platform/clock"
)

// stateLogPause is the time over which changes of partitions that follow each other are summed.
const stateLogPause = time.Second

// stateLog logs the changes of brokers, ISRs and leaders while this node is the active controller. On every broker, it
// counts the ISR changes of the partitions that the broker leads.
type stateLog struct {
	n                   *Node
	wake                chan struct{}
	shrinks, expansions atomic.Int64

	mu      sync.Mutex
	summary statelog.Summary
}

func (s *stateLog) metadataChanged(delta meta.Delta) {
	self := s.n.dir.Identity().NodeID
	shrinks, expansions := statelog.CountISRChanges(delta, self)
	s.shrinks.Add(shrinks)
	s.expansions.Add(expansions)
	if s.n.quorum.Leader() != self {
		return
	}
	s.mu.Lock()
	s.summary.Add(delta)
	s.mu.Unlock()
	if len(delta.Brokers()) > 0 {
		s.flush() // These changes are rare, and their exact time matters.
	} else if len(delta.Partitions()) > 0 {
		clock.Signal(s.wake)
	}
}

func (s *stateLog) run(ctx context.Context) {
	defer s.flush()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
			s.flush()
			clock.Wait(ctx, s.n.o.Env.Clock, stateLogPause, nil)
		}
	}
}

func (s *stateLog) flush() {
	s.mu.Lock()
	lines := s.summary.Take()
	s.mu.Unlock()
	for _, line := range lines {
		level, details := slog.LevelInfo, []any{"broker", line.Broker}
		if line.Unplanned {
			level = slog.LevelWarn
		}
		if line.Partitions > 0 {
			details = append(details, "partitions", line.Partitions, "first", strings.Join(line.Examples, ","))
		}
		if line.Reason != "" {
			details = append(details, "reason", line.Reason)
		}
		s.n.o.Log.Log(context.Background(), level, line.Message, details...)
	}
}
