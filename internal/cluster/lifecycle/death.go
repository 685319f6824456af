package lifecycle

import (
	"context"
	"fmt"
	"sync"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// deaths are what this broker has seen of the ends of others; see Witness.
type deaths struct {
	mu struct {
		sync.Mutex
		witness Witness
	}
	// Each holds one: there is something to report, to ask, to tell the member here.
	report, ask, tell chan struct{}
}

func (d *deaths) init(signal func() chan struct{}) {
	d.report, d.ask, d.tell = signal(), signal(), signal()
}

// with calls f, which does not wait, under the lock.
func (d *deaths) with(f func(*Witness)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.mu.witness)
}

// Lost tells that a connection to another broker has ended by itself. It never
// waits.
func (l *Lifecycle) Lost(loss peer.Loss) {
	if !loss.Refused {
		return
	}
	l.deaths.with(func(w *Witness) { w.Saw(loss.Broker, loss.Epoch) })
	clock.Signal(l.deaths.tell)
	clock.Signal(l.deaths.report)
	clock.Signal(l.deaths.ask)
}

// runTellings tells the member of the quorum here who is gone, and who is there again.
func (l *Lifecycle) runTellings(ctx context.Context) {
	for {
		var gone, back []kafka.BrokerID
		leader := l.o.Quorum.Leader()
		l.deaths.with(func(w *Witness) { gone, back = w.Tell(leader) })
		for _, id := range gone {
			// Whoever led is gone: somebody has to lead before anybody can be told.
			_ = l.o.Quorum.LeaderDead(ctx, id)
		}
		for _, id := range back {
			_ = l.o.Quorum.LeaderAlive(ctx, id)
		}
		if !l.pause(ctx, l.toNext(Pause(len(gone))), l.deaths.tell) { // another member may still name it
			return
		}
	}
}

// runQuestions asks those who seem to be gone whether they are.
func (l *Lifecycle) runQuestions(ctx context.Context) {
	for {
		var questions []Question
		l.deaths.with(func(w *Witness) { questions = w.Questions() })
		eachQuestion(questions, func(q Question) { l.question(ctx, q) })
		if !l.pause(ctx, l.toNext(Pause(len(questions))), l.deaths.ask) {
			return
		}
	}
}

// question asks a broker which incarnation it is.
func (l *Lifecycle) question(ctx context.Context, q Question) {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, l.patience())
	defer cancel()
	request, response := wire.NewReplicaLogsRequest(), wire.NewReplicaLogsResponse()
	if l.o.Peers.Do(ctx, q.Broker, wire.KeyReplicaLogs, &request, &response) != nil {
		return
	}
	l.deaths.with(func(w *Witness) { w.Answered(q, kafka.BrokerEpoch(response.BrokerEpoch)) })
	clock.Signal(l.deaths.tell)
}

// runDeaths keeps a connection to every live broker, and reports those that died to
// whoever leads.
func (l *Lifecycle) runDeaths(ctx context.Context) {
	watched := l.o.Env.Clock.Now().Add(-watchPause)
	known := make(map[kafka.BrokerID]kafka.BrokerEpoch)
	for {
		if now := l.o.Env.Clock.Now(); now.Sub(watched) >= watchPause {
			clear(known)
			watched = now
		}
		l.watch(known)
		if !l.pause(ctx, l.toNext(Pause(l.reportAll(ctx))), l.deaths.report) {
			return
		}
	}
}

// watch asks every live broker that is not among the known ones: an incarnation can
// only be reported dead by who has had an answer of it, and one that has just come may
// be the next to go.
func (l *Lifecycle) watch(known map[kafka.BrokerID]kafka.BrokerEpoch) {
	for _, b := range l.o.Quorum.Image().Brokers() {
		if epoch, ok := known[b.ID]; b.ID == l.self || b.Fenced || ok && epoch == b.Epoch {
			continue
		}
		known[b.ID] = b.Epoch
		l.o.Peers.Watch(b.ID)
	}
}

// reportAll reports what was seen, and returns how much has to be said again.
func (l *Lifecycle) reportAll(ctx context.Context) (left int) {
	leader := l.o.Quorum.Leader()
	var reports []Report
	l.deaths.with(func(w *Witness) { reports = w.Reports(l.o.Quorum.Image(), leader) })
	for _, r := range reports {
		if !r.CanGo(l.self, leader) || !l.reportTo(ctx, leader, r) {
			left++
		}
	}
	return left
}

func (l *Lifecycle) reportTo(ctx context.Context, leader kafka.BrokerID, r Report) bool {
	request := wire.NewReportDeadRequest()
	request.BrokerID, request.BrokerEpoch = int32(r.Broker), int64(r.Epoch)
	request.Reason = fmt.Sprintf("its connection to broker %d ended, and a new one was refused", l.self)
	response := wire.NewReportDeadResponse()
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, fenceWait)
	defer cancel()
	if err := l.o.Peers.Do(ctx, leader, wire.KeyReportDead, &request, &response); err != nil {
		return false
	}
	settled := false
	l.deaths.with(func(w *Witness) { settled = w.Reported(r, kafka.ErrorCode(response.ErrorCode)) })
	return settled
}

// Dead takes another broker's report that a broker's process is gone, and looks for
// itself.
func (l *Lifecycle) Dead(ctx context.Context, from auth.Identity, q *wire.ReportDeadRequest) *wire.ReportDeadResponse {
	out := wire.NewReportDeadResponse()
	if !l.sessions.leads() {
		out.LeaderID, out.ErrorCode = int32(l.o.Quorum.Leader()), int16(kafka.ErrNotController)
		return &out
	}
	out.ErrorCode, out.ErrorMessage = answer(l.confirm(ctx, from.Broker, Report{kafka.BrokerID(q.BrokerID), kafka.BrokerEpoch(q.BrokerEpoch)}))
	return &out
}

// confirm fences a broker that another one reported as dead, when this node, too, is
// refused. nil: it is fenced.
func (l *Lifecycle) confirm(ctx context.Context, reporter kafka.BrokerID, r Report) error {
	b, err := r.Examine(l.o.Quorum.Image(), l.self, reporter)
	if err != nil {
		return err
	}
	refused, err := l.o.Peers.Refused(b.ID)
	switch {
	case err != nil:
		return fmt.Errorf("the state of broker %d is unknown: %w", b.ID, err)
	case !refused:
		l.o.Log.Info("a broker was reported dead, but answers this one", "broker", b.ID, "epoch", b.Epoch, "reporter", reporter)
		return ErrAlive
	}
	reason := fmt.Sprintf("its process has ended: it refused connections from broker %d and from this one", reporter)
	if !l.fence(ctx, b, reason) {
		return kafka.ErrRequestTimedOut
	}
	return nil
}
