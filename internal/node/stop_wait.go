package node

import (
	"context"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

const (
	// stopWaitPoll is how often a broker that delays its shutdown checks whether waiting still helps.
	stopWaitPoll = 200 * time.Millisecond
	// peerStatusTimeout is how long a broker waits for another broker's status.
	peerStatusTimeout = 2 * time.Second
)

// stopWait delays a shutdown that would stop writes to some partitions, until the replicas that are catching up
// have joined the ISR.
type stopWait struct {
	now atomic.Pointer[activeStopWait] // The current wait, or nil if the broker is not waiting.
}

type activeStopWait struct {
	why string
	end context.CancelFunc
}

// EndStopWait makes a broker that is delaying its shutdown continue to shut down at once. It reports whether the
// broker was waiting.
func (n *Node) EndStopWait() bool {
	w := n.stopWait.now.Load()
	if w != nil {
		w.end()
	}
	return w != nil
}

// checks returns a health check while the broker delays its shutdown. Other brokers read this check, so that they
// do not wait for a broker that is also shutting down.
func (s *stopWait) checks() []finding.Finding {
	if w := s.now.Load(); w != nil {
		return []finding.Finding{finding.WaitsToStop.New("it waits before it stops: " + w.why)}
	}
	return nil
}

// run delays the shutdown for as long as waiting helps to keep partitions writable, but for at most two thirds of
// the controlled shutdown timeout.
func (s *stopWait) run(ctx context.Context, n *Node) {
	most := n.o.Config.ControlledStopLimit / 3 * 2
	limited, cancel := clock.Within(ctx, n.o.Env.Clock, most)
	defer cancel()
	ctx, end := context.WithCancel(limited)
	defer end()
	defer s.now.Store(nil)
	n.announceStop(ctx)
	began, said := n.o.Env.Clock.Now(), false
	for {
		w := n.waitBeforeStop(healthcheck.StoppingBroker{})
		if !w.Helps() && !said {
			return
		}
		if w.Helps() {
			s.now.Store(&activeStopWait{w.String(), end})
		}
		reported := n.askBeforeStop(ctx, w.CountedOn)
		if w.Helps() && ctx.Err() != nil {
			n.o.Log.Warn("stopping without waiting any longer: "+w.String(), "waited", n.o.Env.Clock.Since(began))
			return
		}
		if w = n.waitBeforeStop(reported); !w.Helps() || n.life.IsIsolated() {
			n.o.Log.Info("going on with the stop: no replica that is catching up is needed for writes",
				"waited", n.o.Env.Clock.Since(began))
			return
		}
		if !said {
			n.o.Log.Warn("waiting before the stop: "+w.String()+"; a second signal ends the wait", "at_most", most)
		}
		said = true
		if n.wait(ctx, stopWaitPoll) != nil && ctx.Err() == nil { // The metadata quorum has stopped.
			return
		}
	}
}

// waitBeforeStop determines whether delaying the shutdown would keep partitions writable. It considers both the
// broken peer links in the metadata and those that this broker has detected itself. `s` holds what other brokers have
// reported, if they were asked.
func (n *Node) waitBeforeStop(s healthcheck.StoppingBroker) healthcheck.StopWait {
	image := n.quorum.Image()
	s.Self = n.dir.Identity().NodeID
	s.Broken = image.BrokenPeerLinks().With(reach.BrokenOf(n.life.Links.Broken())...)
	for _, v := range n.quorum.Describe().Voters {
		s.Voters = append(s.Voters, v.Node)
	}
	w := s.Wait(image)
	w.Uncommitted = n.broker.EndWeakAcks(image, s.Broken)
	return w
}

// askBeforeStop requests the status of the given brokers. The result has the brokers that do not reply or are not
// healthy enough to rely on, and the diverged replicas of the others.
func (n *Node) askBeforeStop(ctx context.Context, ids []kafka.BrokerID) (s healthcheck.StoppingBroker) {
	s.Diverged = map[kafka.BrokerID]brokerfacts.DivergedReplicas{}
	for i, status := range n.statusesOf(ctx, ids) {
		if status == nil || status.Fitness() > healthcheck.Joining {
			s.Unavailable = append(s.Unavailable, ids[i])
			continue
		}
		s.Diverged[ids[i]] = status.Diverged
	}
	return s
}

// brokersWithStatus requests the status of the given brokers in parallel, and returns those that reply with a
// status for which the predicate `is` returns true.
func (n *Node) brokersWithStatus(ctx context.Context, ids []kafka.BrokerID, is func(*report.BrokerStatus) bool) (are []kafka.BrokerID) {
	for i, status := range n.statusesOf(ctx, ids) {
		if status != nil && is(status) {
			are = append(are, ids[i])
		}
	}
	return are
}

// statusesOf requests the status of the given brokers in parallel. The entry of a broker that does not reply is nil.
func (n *Node) statusesOf(ctx context.Context, ids []kafka.BrokerID) []*report.BrokerStatus {
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, peerStatusTimeout)
	defer cancel()
	statuses := make([]*report.BrokerStatus, len(ids))
	parallel.Each(len(ids), len(ids), func(i int) {
		status, err := report.StatusRoute.Read(ctx, peerReports{n, ids[i]})
		if err == nil {
			statuses[i] = &status
		}
	})
	return statuses
}
