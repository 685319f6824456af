package sim

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// heard notes that the metadata has moved; the partitions follow a little later.
func (n *node) heard() {
	if n.wanted {
		return
	}
	n.wanted = true
	n.after(n.w.upTo(n.w.plan.reconcileMax), func() { n.whenDiskWorks(n.reconcile) })
}

// reconcile makes the partitions here what the metadata says.
func (n *node) reconcile() {
	n.wanted = false
	image := n.quorum.Image()
	if n.epoch < 0 || image.Offset() < kafka.Offset(n.epoch) {
		return
	}
	n.dropPurged(image)
	n.repair(image)
	all := n.settings.at(n, image)
	for _, t := range image.Topics() {
		settings := n.policyOf(image, all, t)
		for _, p := range t.Partitions {
			n.reconcilePartition(image, t, p, &settings)
		}
	}
	n.leftovers.remove(n, image)
	n.coordinator.reconciled()
	n.groups.reconciled()
	n.findLeaders(image)
	n.w.check.reconciled(n)
	if n.applied < kafka.Offset(n.epoch) && !n.isTold() {
		// Who elects must know what is missing before this broker counts as caught up.
		n.tellDamage()
		n.after(50*time.Millisecond, n.heard)
		return
	}
	n.applied = image.Offset()
	if lifecycle.HasPendingShutdown(n.quorum.Image()) {
		n.beats.wake()
	}
	n.forgetCached()
}

func (n *node) reconcilePartition(image *meta.Image, t *meta.Topic, state meta.Partition, settings *config.Topic) {
	id := kafka.TopicIDPartition{TopicID: t.ID, Partition: state.Index}
	r := n.replicas[id]
	if !state.HasReplica(n.id) {
		if r != nil {
			n.drop(r, t.Name)
		}
		return
	}
	if r == nil {
		if r = n.open(t, id, state, settings); r == nil {
			return
		}
	}
	r.p.SetName(partition.Name{Topic: t.Name, Plain: t.PlainName()})
	settings = n.noteCached(id, settings)
	r.l.SetConfig(logConfig(settings))
	r.p.SetConfig(settings)
	r.assume(state, image)
}

// noteCached notes that a partition is in page-cache mode before it is. Where that cannot be
// written down, it goes on waiting for the disk.
func (n *node) noteCached(id kafka.TopicIDPartition, settings *config.Topic) *config.Topic {
	if settings.Durability != config.DurabilityPageCache || n.dir.NoteCached([]kafka.TopicIDPartition{id}) == nil {
		return settings
	}
	n.after(200*time.Millisecond, n.heard)
	strict := *settings
	strict.Durability = config.DurabilityFsync
	return &strict
}

// forgetCached takes the partitions off the list whose records are all synced again.
func (n *node) forgetCached() {
	untold := n.damage.Report().Replicas
	_ = n.dir.ForgetCached(func(id kafka.TopicIDPartition) bool { // otherwise later
		r := n.replicas[id]
		return r != nil && !r.p.IsCached() && !slices.Contains(untold, id)
	})
	if n.isTold() {
		n.dir.NoteCacheLife()
	}
}

func logConfig(c *config.Topic) log.Config {
	settings := broker.LogConfig(c)
	settings.FileDeleteDelay = 0 // a world is over before a minute is
	return settings
}

// open opens a log and makes a partition of it; nil when it does not open.
func (n *node) open(t *meta.Topic, id kafka.TopicIDPartition, state meta.Partition, settings *config.Topic) *replica {
	if n.damage.StayClosed(n.id, id, state) {
		return nil
	}
	if !n.syncTime() {
		n.after(200*time.Millisecond, n.heard)
		return nil
	}
	l, report, err := n.dir.OpenLog(n.dirOf(t), id, logConfig(settings))
	if err != nil {
		n.w.note("%s-%d does not open: %v", n, id.Partition, err)
		damaged := n.damage.NoteOpenFailed(n.id, id, state, n.quorum.Image(), err)
		if !damaged && !n.disk.Crashed() && !n.w.mayFail(n, err) {
			n.w.find("%s-%d does not open: %v", n, id.Partition, err)
		} else if damaged {
			n.w.check.mayRot(n, err)
		}
		if errors.Is(err, vfs.ErrNoSpace) {
			n.after(200*time.Millisecond, n.heard) // there may be room then
		}
		return nil
	}
	if n.w.plant.cutAtHighWatermark {
		if high := n.dir.HighWatermark(l.Key()); high < l.End() {
			_ = n.dir.Cut(l, high)
		}
	}
	r := &replica{n: n, id: id, l: l}
	r.p = partition.New(partition.Options{Topic: t.Name, ID: id, Self: n.id, Log: l, Storage: n.gate, Clock: n.clock, Config: settings, OldProducers: t.OldProducers,
		HighWatermark: n.dir.HighWatermark(l.Key()), LagMax: lagMax, Faults: n.w.plant.partition, FullFollowers: n.fullFollowers,
		ISR:        func(_ *partition.Partition, change isr.Proposal) { r.propose(change) },
		Fills:      n.fills,
		Missed:     n.noteMissed,
		Starved:    n.relief.noteStarved,
		Unreadable: r.noteUnreadable,
		Pace:       n.pace,
		Stamp:      n.time.Stamp,
		RecordTime: n.time.RecordTime,
		Blind:      broker.InitialBlindSpot(n.runs.last),
		Progressed: n.fetcher.Progressed})
	n.w.note("%s opens at %d, high watermark %d (%s %s)", r, l.End(), n.dir.HighWatermark(l.Key()), report.Case, report.Action)
	n.replicas[id] = r
	n.order = append(n.order, r)
	lacks := broker.DetectLoss(n.id, r.p, state, n.dir.MayLack(id) && !n.w.plant.forgetCached)
	n.damage.NoteOpened(id, state, lacks)
	if lacks != nil {
		n.w.note("%s: %v", r, lacks)
	}
	if lacks != nil && lacks.HighWatermark != kafka.NoOffset {
		n.w.check.mayRot(n, lacks)
	}
	n.w.check.opened(r)
	return r
}

// drop ends a replica that the metadata gives to others.
func (n *node) drop(r *replica, topic string) {
	n.w.note("%s goes", r)
	delete(n.damage, r.id) // others have it: nothing is left to repair
	r.retire()
	if err := n.dir.RemoveLog(n.w.context, r.l); err != nil {
		n.w.note("%s is not removed: %v", r, err)
	}
	n.w.check.dropped(r)
}

func (r *replica) retire() {
	r.Forget(r.p)
	r.p.Resign()
	delete(r.n.replicas, r.id)
	delete(r.n.proposals, r.id)
	r.n.order = slices.DeleteFunc(r.n.order, func(x *replica) bool { return x == r })
}

// assume gives the replica the role that the metadata says.
func (r *replica) assume(state meta.Partition, image *meta.Image) {
	n := r.n
	n.proposals.Settle(r.id, state)
	r.inSync, r.minISR = state.ISR, state.MinISR
	standing := broker.LocalState{Self: n.id, Isolated: n.isolated, Lost: n.damage.MayNotLead(r.id, state, image)}
	standing.ApplyRole(r.p, state, image, r)
}

// Follow implements broker.FetchControl. The fetcher hears of it a little later: an answer to what was
// asked before may come first.
func (r *replica) Follow(p *partition.Partition, leader kafka.BrokerID) {
	r.follows++
	turn := r.follows
	r.n.after(r.n.w.upTo(500*time.Microsecond), func() {
		if r.follows == turn {
			r.n.fetcher.Follow(p, leader)
		}
	})
}

// Forget implements broker.FetchControl.
func (r *replica) Forget(p *partition.Partition) {
	r.follows++
	r.n.fetcher.Forget(p)
}

func (r *replica) propose(change isr.Proposal) {
	if o := r.p.Offsets(); o.Leading {
		r.n.proposals.Add(r.p, o.Epoch, change)
		r.n.asksISR.wake()
	}
}

// sendProposals asks the controller for what is wanted here.
func (n *node) sendProposals(rest func(time.Duration)) {
	list := n.proposals.Next()
	switch {
	case len(list) == 0:
		rest(sessionTimeout)
		return
	case n.epoch < 0 || n.isolated:
		rest(tickEvery)
		return
	}
	command := broker.AlterISRCommand(n.id, n.epoch, list)
	n.w.note("%s proposes %+v", n, command.Changes)
	for i, x := range list {
		if state, ok := n.quorum.Image().Partition(x.Partition.ID()); ok {
			n.w.proposed(n, command.Changes[i].ISR, state.ISR)
			n.w.trials.proposed(n, command.Changes[i].ISR, state)
		}
		if n.w.plant.believeProposal {
			n.believe(x)
		}
	}
	if n.w.plant.believeAnswer { // nor may it ask again before it has the answer, which is late then
		rest(tickEvery)
		rest = func(time.Duration) {}
	}
	n.submit(command, func(reply controller.Reply, err error) {
		if err == nil && len(reply.ISR) == len(list) {
			for i, x := range list {
				n.answeredISR(x, reply.ISR[i])
			}
		} else {
			n.proposals.NoteFailed(list, err)
		}
		rest(tickEvery)
	})
}

// believe is what no leader may do: it takes what it asks for as given.
func (n *node) believe(x *broker.Proposal) {
	image := n.quorum.Image()
	state, ok := image.Partition(x.Partition.ID())
	if !ok || state.LeaderEpoch != x.Change.LeaderEpoch {
		return
	}
	t := broker.Leadership(state, image)
	t.ISR = nil
	for _, m := range x.Change.ISR {
		t.ISR = append(t.ISR, m.ID)
	}
	x.Partition.Lead(t)
}

func (n *node) answeredISR(x *broker.Proposal, result controller.ISRResult) {
	n.w.note("%s-%d is answered %d %s", n, x.Partition.ID().Partition, result.Code, result.Message)
	if refused, _ := n.proposals.HandleResult(x, result); refused {
		x.Refuse()
	}
	if n.w.plant.believeAnswer && result.Code == kafka.ErrNone {
		n.after(n.w.upTo(2*time.Second), func() { n.believe(x) })
	}
}
