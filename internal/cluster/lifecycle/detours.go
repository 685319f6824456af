package lifecycle

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle/detour"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// linksTold is how many links a heartbeat names: it has to fit into a small packet. The other ends name the rest.
const linksTold = 48

// Detours carries what brokers know of their links to the controller, on heartbeats, and there acts on it.
type Detours struct {
	l  *Lifecycle
	mu struct {
		sync.Mutex
		judge detour.Judge
		// answers are those of this broker that no controller has taken yet.
		answers []wire.Leadership
	}
}

// with calls f, which does not wait, under the lock.
func (d *Detours) with(f func(*detour.Judge, detour.Moment)) {
	o := &d.l.o
	m := detour.Moment{Image: o.Quorum.Image(), Now: o.Env.Clock.Now(), Fresh: Mute(o.Settings().HeartbeatInterval)}
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.mu.judge, m)
}

// Holds are the leaders that are stranded and do not yield. Only the active controller knows of any.
func (d *Detours) Holds() (list []detour.Hold) {
	d.with(func(j *detour.Judge, _ detour.Moment) { list = j.Yields.Holds() })
	return list
}

func (d *Detours) cutOff() (ids []kafka.BrokerID) {
	d.with(func(j *detour.Judge, m detour.Moment) { ids = j.CutOff(m) })
	return ids
}

// isNeeded reports whether this controller is the one voter that reaches most members.
func (d *Detours) isNeeded() (is bool) {
	voters := d.voters()
	d.with(func(j *detour.Judge, m detour.Moment) { is = j.IsNeeded(m, d.l.self, voters) })
	return is
}

func (d *Detours) voters() (ids []kafka.BrokerID) {
	for _, v := range d.l.o.Quorum.Describe().Voters {
		ids = append(ids, v.Node)
	}
	return ids
}

// tell puts this broker's links and answers into a heartbeat.
func (d *Detours) tell(q *wire.ReportHeartbeatRequest) {
	links := d.l.Links.All()
	q.KnowsLinks, q.Links = true, peer.WireLinks(links[:min(len(links), linksTold)])
	d.mu.Lock()
	defer d.mu.Unlock()
	q.Answers = d.mu.answers
}

// hear is the controller's part. It returns the leaderships that the broker is asked to yield.
func (d *Detours) hear(q *wire.ReportHeartbeatRequest) (asked []wire.Leadership) {
	if !q.KnowsLinks || q.WantFence {
		return nil
	}
	id := kafka.BrokerID(q.BrokerID)
	answers := make([]detour.Answer, len(q.Answers))
	for i, a := range q.Answers {
		answers[i] = detour.Answer{Leadership: leadershipOf(a), Holds: a.Holds}
	}
	d.with(func(j *detour.Judge, m detour.Moment) {
		if b := m.Image.Broker(id); b == nil || b.Epoch != kafka.BrokerEpoch(q.BrokerEpoch) {
			return // what another incarnation has promised does not bind this one
		}
		j.Hear(id, detour.Report{Epoch: kafka.BrokerEpoch(q.BrokerEpoch), At: m.Now, Links: peer.LinksOf(q.Links)})
		j.Yields.Answered(m.Image, id, answers)
		for _, l := range j.Yields.Ask(id) {
			asked = append(asked, wire.Leadership{TopicID: l.ID.TopicID, Partition: int32(l.ID.Partition), LeaderEpoch: int32(l.Epoch)})
		}
	})
	return asked
}

func leadershipOf(l wire.Leadership) controller.Leadership {
	id := kafka.TopicIDPartition{TopicID: l.TopicID, Partition: kafka.PartitionIndex(l.Partition)}
	return controller.Leadership{ID: id, Epoch: kafka.LeaderEpoch(l.LeaderEpoch)}
}

// answer takes the question of a controller that has accepted a heartbeat. The next heartbeat leaves at once.
func (d *Detours) answer(asked []wire.Leadership) {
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

func (d *Detours) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.judge = detour.Judge{}
}

// act does what is due. The controller calls it several times a second.
func (d *Detours) act(ctx context.Context) {
	var heirs []kafka.BrokerID
	voters := d.voters()
	var note, move controller.Command
	d.with(func(j *detour.Judge, m detour.Moment) {
		j.Yields.Look(m)
		note, move, heirs = j.Note(m), j.Yields.Move(m.Image), j.Heirs(m, d.l.self, voters)
	})
	if len(heirs) > 0 {
		d.handOver(ctx, heirs)
		return
	}
	if note != nil {
		d.l.try(ctx, "the note of broken links", note)
	}
	if move != nil && !d.l.o.Faults.Plants(d.l.o.Faults.LeadersStay) {
		d.l.try(ctx, "its leader reaches too few brokers", move)
	}
}

// handOverWait is longer than an election takes.
const handOverWait = 3 * time.Second

func (d *Detours) handOver(ctx context.Context, heirs []kafka.BrokerID) {
	d.l.o.Log.Warn("handing the role of controller over: another voter reaches more brokers", "to", heirs)
	ctx, cancel := clock.Within(ctx, d.l.o.Env.Clock, handOverWait)
	defer cancel()
	if err := d.l.o.Quorum.Resign(ctx, heirs...); err != nil {
		d.l.o.Log.Warn("the role of controller could not be handed over; trying again later", "error", err)
	}
}
