package lifecycle

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// sessions are Sessions that several goroutines use.
type sessions struct {
	mu struct {
		sync.Mutex
		of      Sessions
		changed chan struct{} // closed and replaced when this node begins to lead, or ends
	}
}

func (s *sessions) init() { s.mu.of, s.mu.changed = NewSessions(), make(chan struct{}) }

func (s *sessions) announce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.mu.changed)
	s.mu.changed = make(chan struct{})
}

func (s *sessions) leadership() (leads bool, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.of.Leads(), s.mu.changed
}

// with calls f, which does not wait, under the lock.
func (s *sessions) with(f func(*Sessions)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.mu.of)
}

func (s *sessions) leads() (leads bool) {
	s.with(func(of *Sessions) { leads = of.Leads() })
	return leads
}

// hear takes a heartbeat, of this broker or of another one; full: the disk of who sent it is.
func (l *Lifecycle) hear(ctx context.Context, h controller.Heartbeat, full bool) (a Heard) {
	now, known := l.o.Env.Clock.Now(), false
	leader := l.o.Quorum.Leader()
	l.sessions.with(func(s *Sessions) { a, known = s.Hear(l.o.Quorum.Image(), leader, h, full, now) })
	if known {
		return a
	}
	reply, err := l.o.Quorum.Submit(ctx, h)
	silent := now.Add(-Mute(l.o.Settings().HeartbeatInterval))
	l.sessions.with(func(s *Sessions) { a = s.Decided(l.o.Quorum.Image(), h, reply, err, silent) })
	return a
}

// Heartbeat answers a heartbeat that came over a broker connection.
func (l *Lifecycle) Heartbeat(ctx context.Context, from auth.Identity, q *wire.ReportHeartbeatRequest) *wire.ReportHeartbeatResponse {
	h := controller.Heartbeat{Broker: from.Broker, Epoch: kafka.BrokerEpoch(q.BrokerEpoch), Applied: kafka.Offset(q.MetadataOffset),
		WantFence: q.WantFence, WantShutdown: q.WantShutdown}
	out := wire.NewReportHeartbeatResponse()
	l.clocks.fillResponse(from.Broker, q, &out)
	l.Delays.recordReport(q)
	if q.OnlyClock {
		return &out
	}
	out.Asked = l.Detours.recordReport(q)
	before := l.o.Quorum.Image().Broker(h.Broker)
	a := l.hear(ctx, h, q.DiskFull)
	if h.WantFence && a.Err == nil && a.Result.Fenced && before != nil && !before.Fenced {
		l.logFenced(before, "its disk hangs")
	}
	out.LeaderID = int32(a.Hint)
	out.IsFenced, out.IsCaughtUp, out.MayShutDown = a.Result.Fenced, a.Result.CaughtUp, a.Result.MayShutDown
	out.ErrorCode, out.ErrorMessage = answer(a.Err)
	return &out
}

// answer is an error as a response carries it.
func answer(err error) (code int16, message *string) {
	if err == nil {
		return int16(kafka.ErrNone), nil
	}
	known := kafka.ErrUnknownServerError
	_ = errors.As(err, &known)
	why := err.Error()
	return int16(known), &why
}

// fenceWait bounds the wait for one fencing to be decided.
const fenceWait = time.Second

// runSessions ends the sessions of silent brokers, where this node leads.
func (l *Lifecycle) runSessions(ctx context.Context) {
	l.sessions.with(func(s *Sessions) { s.Looked(l.o.Env.Clock.Now()) })
	for pause := sessionLook; l.pause(ctx, pause, l.wake); {
		l.endSessions(ctx)
		if pause = sessionLook; !l.sessions.leads() && !l.votes() { // a voter notes who leads, for its own election
			pause = l.toNext(watchPause)
		}
	}
}

func (l *Lifecycle) votes() bool {
	return slices.ContainsFunc(l.o.Quorum.Describe().Voters, func(v quorum.Replica) bool { return v.Node == l.self })
}

func (l *Lifecycle) endSessions(ctx context.Context) {
	now, limit, image := l.o.Env.Clock.Now(), l.o.Settings().SessionTimeout, l.o.Quorum.Image()
	var over []Silent
	leader := l.o.Quorum.Leader()
	l.sessions.with(func(s *Sessions) { over = s.Over(image, l.self, leader, now, limit) })
	for _, x := range over {
		still := false // it may have been heard while another one was fenced
		l.sessions.with(func(s *Sessions) { still = s.Leads() && s.IsOver(x.Broker, now, limit) })
		if still {
			l.fence(ctx, x.Broker, "no heartbeat for "+x.For.Round(time.Millisecond).String())
		}
	}
	l.sessions.with(func(s *Sessions) { s.Looked(l.o.Env.Clock.Now()) })
}

// fence ends the session of an incarnation.
func (l *Lifecycle) fence(ctx context.Context, b *meta.Broker, reason string) bool {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, fenceWait)
	defer cancel()
	_, err := l.o.Quorum.Submit(ctx, controller.FenceBroker{Broker: b.ID, Epoch: b.Epoch, Reason: reason})
	if err != nil {
		l.o.Log.Warn("a broker cannot be fenced now", "broker", b.ID, "epoch", b.Epoch, "reason", reason, "error", err)
		return false
	}
	if b.ShuttingDown {
		l.o.Log.Info("broker has left after a controlled shutdown", "broker", b.ID, "epoch", b.Epoch)
	} else {
		l.logFenced(b, reason)
	}
	return true
}

func (l *Lifecycle) logFenced(b *meta.Broker, reason string) {
	l.o.Log.Warn("broker fenced: others take over its partitions", "broker", b.ID, "epoch", b.Epoch, "reason", reason)
}

// FullBrokers returns the live brokers that refuse writes because their disks are full. Only the active controller
// receives heartbeats, so the list is empty on other brokers.
func (l *Lifecycle) FullBrokers(image *meta.Image) (ids []kafka.BrokerID) {
	if l.sessions.leads() {
		l.sessions.with(func(s *Sessions) { ids = s.Full(image) })
	}
	return ids
}
