package lifecycle

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle/unreachable"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// maxLinksPerHeartbeat limits the peer links that one heartbeat reports, so that the heartbeat fits into a small
// packet. Omitted links are reported by the brokers at their other ends.
const maxLinksPerHeartbeat = 48

// BrokenLinkHandler sends the state of this broker's links to other brokers to the controller in heartbeats. On the
// active controller, it also records broken links in the metadata, and moves partition leaders or the controller
// role because of them.
type BrokenLinkHandler struct {
	l  *Lifecycle
	mu struct {
		sync.Mutex
		judge unreachable.Evaluator
		// answers holds this broker's replies to the controller's requests to give up leadership. Every heartbeat
		// repeats the replies until a heartbeat succeeds.
		answers []wire.Leadership
	}
}

// with calls f with the evaluator of broken links while holding the lock. f must not block.
func (d *BrokenLinkHandler) with(f func(*unreachable.Evaluator, unreachable.Input)) {
	o := &d.l.o
	m := unreachable.Input{Image: o.Quorum.Image(), Now: o.Env.Clock.Now(), MaxReportAge: Mute(o.Settings().HeartbeatInterval)}
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.mu.judge, m)
}

// YieldRefusals returns the leaders that reach too few replicas but refuse to give up leadership. The list is empty
// except on the active controller.
func (d *BrokenLinkHandler) YieldRefusals() (list []unreachable.YieldRefusal) {
	d.with(func(j *unreachable.Evaluator, _ unreachable.Input) { list = j.Yields.Refusals() })
	return list
}

func (d *BrokenLinkHandler) cutOff() (ids []kafka.BrokerID) {
	d.with(func(j *unreachable.Evaluator, m unreachable.Input) { ids = j.CutOff(m) })
	return ids
}

// isBestConnected reports whether this controller reaches more members than every other voter, and should therefore
// keep the controller role. It is also true on a new controller until the brokers' link reports have had time to
// arrive.
func (d *BrokenLinkHandler) isBestConnected() (is bool) {
	voters := d.voters()
	d.with(func(j *unreachable.Evaluator, m unreachable.Input) { is = j.IsBestConnected(m, d.l.self, voters) })
	return is
}

func (d *BrokenLinkHandler) voters() (ids []kafka.BrokerID) {
	for _, v := range d.l.o.Quorum.Describe().Voters {
		ids = append(ids, v.Node)
	}
	return ids
}

// fillRequest adds the state of this broker's peer links, and its replies to requests to give up leadership, to a
// heartbeat request.
func (d *BrokenLinkHandler) fillRequest(q *wire.ReportHeartbeatRequest) {
	links := d.l.Links.All()
	q.KnowsLinks, q.Links = true, peer.WireLinks(links[:min(len(links), maxLinksPerHeartbeat)])
	d.mu.Lock()
	defer d.mu.Unlock()
	q.Answers = d.mu.answers
}

// recordReport processes the link states and replies in a heartbeat that the controller has received. It returns
// the leaderships that the sender is asked to give up next.
func (d *BrokenLinkHandler) recordReport(q *wire.ReportHeartbeatRequest) (asked []wire.Leadership) {
	if !q.KnowsLinks || q.WantFence {
		return nil
	}
	id := kafka.BrokerID(q.BrokerID)
	answers := make([]unreachable.YieldReply, len(q.Answers))
	for i, a := range q.Answers {
		answers[i] = unreachable.YieldReply{Leadership: leadershipOf(a), Refused: a.Holds}
	}
	d.with(func(j *unreachable.Evaluator, m unreachable.Input) {
		if b := m.Image.Broker(id); b == nil || b.Epoch != kafka.BrokerEpoch(q.BrokerEpoch) {
			return // Consent given by another incarnation of the broker does not bind the registered incarnation.
		}
		j.AddReport(id, unreachable.Report{Epoch: kafka.BrokerEpoch(q.BrokerEpoch), At: m.Now, Links: peer.LinksOf(q.Links)})
		j.Yields.RecordReplies(m.Image, id, answers)
		for _, l := range j.Yields.NextRequests(id) {
			asked = append(asked, wire.Leadership{TopicID: l.ID.TopicID, Partition: int32(l.ID.Partition), LeaderEpoch: int32(l.Epoch)})
		}
	})
	return asked
}

func leadershipOf(l wire.Leadership) controller.Leadership {
	id := kafka.TopicIDPartition{TopicID: l.TopicID, Partition: kafka.PartitionIndex(l.Partition)}
	return controller.Leadership{ID: id, Epoch: kafka.LeaderEpoch(l.LeaderEpoch)}
}

// handleYieldRequests processes the controller's requests, from a heartbeat response, to give up leadership of some
// partitions. If there are any, it triggers an immediate heartbeat to carry the replies.
func (d *BrokenLinkHandler) handleYieldRequests(asked []wire.Leadership) {
	for i := range asked {
		asked[i].Holds = !d.l.o.Yield(leadershipOf(asked[i]))
	}
	d.mu.Lock()
	d.mu.answers = asked
	d.mu.Unlock()
	if len(asked) > 0 {
		clock.Signal(d.l.kick)
	}
}

func (d *BrokenLinkHandler) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.judge = unreachable.Evaluator{}
}

// act hands the controller role to a better connected voter if that is due. Otherwise it updates the broken links
// in the metadata and replaces the leaders that have agreed to step down. The active controller calls act several
// times per second.
func (d *BrokenLinkHandler) act(ctx context.Context) {
	var successors []kafka.BrokerID
	voters := d.voters()
	var note, move controller.Command
	d.with(func(j *unreachable.Evaluator, m unreachable.Input) {
		j.Yields.Refresh(m)
		note, move, successors = j.MetadataUpdate(m), j.Yields.MoveCommand(m.Image), j.Successors(m, d.l.self, voters)
	})
	if len(successors) > 0 {
		d.handOver(ctx, successors)
		return
	}
	if note != nil {
		d.l.try(ctx, "the note of broken links", note)
	}
	if move != nil && !d.l.o.Faults.Plants(d.l.o.Faults.LeadersStay) {
		d.l.try(ctx, "its leader reaches too few brokers", move)
	}
}

// handOverTimeout limits the handover of the controller role. It is longer than a controller election takes.
const handOverTimeout = 3 * time.Second

func (d *BrokenLinkHandler) handOver(ctx context.Context, successors []kafka.BrokerID) {
	d.l.o.Log.Warn("handing the role of controller over: another voter reaches more brokers", "to", successors)
	ctx, cancel := clock.Within(ctx, d.l.o.Env.Clock, handOverTimeout)
	defer cancel()
	if err := d.l.o.Quorum.Resign(ctx, successors...); err != nil {
		d.l.o.Log.Warn("the role of controller could not be handed over; trying again later", "error", err)
	}
}
