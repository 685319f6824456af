package lifecycle

import (
	"context"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/diskstall"
)

// diskHangs reports whether this broker's disk is hung.
func (l *Lifecycle) diskHangs() bool { return l.o.Disk().Hangs > 0 }

// hungDisk groups the Lifecycle methods that handle a hung local disk.
type hungDisk struct{ *Lifecycle }

// run asks the controller to fence this broker whenever its disk hangs. The fenced broker's metadata stops
// advancing and still names it as leader of partitions that others have taken over. Clients are therefore
// disconnected until the disk works and the metadata has caught up. If most voters hang, no broker is fenced and
// clients can continue to read.
func (l hungDisk) run(ctx context.Context) {
	for l.pause(ctx, l.toNext(diskstall.Tick), nil) {
		if !l.awaitFencing(ctx) {
			continue
		}
		l.o.TurnAway(true)
		l.o.Log.Warn("this broker is fenced because its disk hangs: its clients are disconnected, and go to the other brokers")
		for l.diskHangs() || !l.catchUp(ctx) {
			if !l.pause(ctx, diskstall.Tick, nil) {
				return
			}
		}
		l.o.TurnAway(false)
	}
}

// awaitFencing requests fencing of this broker, which is faster than waiting for its session to expire. It returns
// true once the broker is fenced, and false if the disk works or ctx ends. It tries each voter in turn, because the
// local quorum member may hang too and not know the active controller.
func (l hungDisk) awaitFencing(ctx context.Context) bool {
	for l.diskHangs() {
		for _, v := range l.o.Quorum.Describe().Voters {
			if l.diskHangs() && l.askToBeFenced(ctx, v.Node) {
				return true
			}
		}
		if !l.pause(ctx, diskstall.Tick, nil) {
			break
		}
	}
	return false
}

// askToBeFenced sends a fencing request to `voter`, and reports whether the controller confirmed that this broker
// is fenced. The request is never sent to this node: an active controller with a hung disk resigns instead of
// fencing itself.
func (l hungDisk) askToBeFenced(ctx context.Context, voter kafka.BrokerID) bool {
	h := l.heartbeat(false)
	h.WantFence, h.WantShutdown = true, false
	for r := (HeartbeatRoute{To: voter}); r.To != kafka.NoBroker && r.To != l.self; {
		if a := l.beatTo(ctx, r.To, h); !r.Follow(a.Hint) {
			return a.Err == nil && a.Result.Fenced
		}
	}
	return false
}

// notifyPeer informs another member that this broker's disk hangs, and reports whether the member replied. The
// message does not count as a heartbeat, so that this node's vote in the quorum is reassigned like that of a dead
// broker.
func (l hungDisk) notifyPeer(ctx context.Context, member kafka.BrokerID) bool {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, roundTripInterval)
	defer cancel()
	q, answer := wire.NewReportHeartbeatRequest(), wire.NewReportHeartbeatResponse()
	q.BrokerID, q.WantFence, q.OnlyClock = int32(l.self), true, true
	return l.o.Peers.Do(ctx, member, wire.KeyReportHeartbeat, &q, &answer) == nil
}

// catchUp waits until the local partitions have applied the metadata up to the controller's offset at the time of
// the call. It returns false if the request fails or the wait times out.
func (l hungDisk) catchUp(ctx context.Context) bool {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, upkeepWait)
	defer cancel()
	reply, err := l.o.Quorum.Submit(ctx, l.heartbeat(false))
	for err == nil && l.o.Applied() < reply.Offset {
		if !l.pause(ctx, clockRetryDelay, nil) {
			return false
		}
	}
	return err == nil
}

// runResignation resigns as active controller while this node's disk hangs, or while the node is demoted and is not
// needed as the best connected voter. If the local quorum member is itself blocked on the disk, it sends nothing,
// and the other voters elect a new controller on their own.
func (l *Lifecycle) runResignation(ctx context.Context) {
	for l.pauseAsController(ctx, diskstall.Tick) {
		if unfit := l.diskHangs() || l.o.Quorum.Image().IsDemoted(l.self) && !l.Detours.isBestConnected(); !unfit || !l.sessions.leads() {
			continue
		}
		bounded, cancel := clock.Within(ctx, l.o.Env.Clock, upkeepWait)
		err := l.o.Quorum.Resign(bounded)
		cancel()
		if err != nil { // Pause before retrying, because the controller makes no decisions while it waits for a successor.
			l.pause(ctx, upkeepWait, nil)
		}
	}
}
