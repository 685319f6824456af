package lifecycle

import (
	"context"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/probe/stall"
)

// hangs reports whether the disk here does.
func (l *Lifecycle) hangs() bool { return l.o.Disk().Hangs > 0 }

// hang is the Lifecycle while it does.
type hang struct{ *Lifecycle }

// run has this broker fenced while its disk hangs. Then its metadata stands still, and names it as the leader of what
// others have taken over: so clients are turned away, until the disk works and the metadata is fresh. Where most voters hang
// nobody is fenced, and clients can go on reading.
func (l hang) run(ctx context.Context) {
	for l.pause(ctx, l.toNext(stall.Tick), nil) {
		if !l.awaitFencing(ctx) {
			continue
		}
		l.o.TurnAway(true)
		l.o.Log.Warn("this broker is fenced because its disk hangs: its clients are disconnected, and go to the other brokers")
		for l.hangs() || !l.catchUp(ctx) {
			if !l.pause(ctx, stall.Tick, nil) {
				return
			}
		}
		l.o.TurnAway(false)
	}
}

// awaitFencing asks for it, which is sooner than the end of a session. False: the disk works. One voter after the other is
// asked, because the member of the quorum here may hang too, and not know who leads.
func (l hang) awaitFencing(ctx context.Context) bool {
	for l.hangs() {
		for _, v := range l.o.Quorum.Describe().Voters {
			if l.hangs() && l.askToBeFenced(ctx, v.Node) {
				return true
			}
		}
		if !l.pause(ctx, stall.Tick, nil) {
			break
		}
	}
	return false
}

// askToBeFenced reports whether the controller has answered that this broker is. A controller does not fence itself: it resigns.
func (l hang) askToBeFenced(ctx context.Context, voter kafka.BrokerID) bool {
	h := l.heartbeat(false)
	h.WantFence, h.WantShutdown = true, false
	for r := (Round{To: voter}); r.To != kafka.NoBroker && r.To != l.self; {
		if a := l.beatTo(ctx, r.To, h); !r.Follow(a.Hint) {
			return a.Err == nil && a.Result.Fenced
		}
	}
	return false
}

// tell lets a member know that the disk here hangs. It is no heartbeat, so that a vote is handed over as that of a dead broker is.
func (l hang) tell(ctx context.Context, member kafka.BrokerID) bool {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, linkEvery)
	defer cancel()
	q, answer := wire.NewReportHeartbeatRequest(), wire.NewReportHeartbeatResponse()
	q.BrokerID, q.WantFence, q.OnlyClock = int32(l.self), true, true
	return l.o.Peers.Do(ctx, member, wire.KeyReportHeartbeat, &q, &answer) == nil
}

// catchUp reports whether the partitions here have come as far as the controller was when it was asked.
func (l hang) catchUp(ctx context.Context) bool {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, upkeepWait)
	defer cancel()
	reply, err := l.o.Quorum.Submit(ctx, l.heartbeat(false))
	for err == nil && l.o.Applied() < reply.Offset {
		if !l.pause(ctx, askPause, nil) {
			return false
		}
	}
	return err == nil
}

// runResignation hands the metadata quorum over while this node is unfit to lead it. If the member here waits for the disk,
// it sends nothing, and the others elect without its help.
func (l *Lifecycle) runResignation(ctx context.Context) {
	for l.pauseAsController(ctx, stall.Tick) {
		if unfit := l.hangs() || l.o.Quorum.Image().IsDemoted(l.self) && !l.Detours.isNeeded(); !unfit || !l.sessions.leads() {
			continue
		}
		bounded, cancel := clock.Within(ctx, l.o.Env.Clock, upkeepWait)
		err := l.o.Quorum.Resign(bounded)
		cancel()
		if err != nil { // nothing is decided while an heir is being waited for
			l.pause(ctx, upkeepWait, nil)
		}
	}
}
