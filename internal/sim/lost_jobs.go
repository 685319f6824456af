package sim

import (
	"fmt"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	dispatching "holdfast/internal/coordinator/dispatch"
	"holdfast/internal/protocol/kafka"
)

// jobsRewound is a last act of a world with a share group: `topic recover` gives up jobs that were accepted, and others take their
// offsets. It has a topic of its own with two replicas, so that the coordinator outlives the loss. The checkers of logs look away.
const jobsRewound = "accepted jobs given up"

const lostTopic = "lost_jobs"

// lostJobs is that topic's partition.
type lostJobs struct {
	id   kafka.TopicIDPartition
	seen map[kafka.Offset]bool // by workers, since they were last stopped
}

func (l *lostJobs) delivered(o *dispatching.Outcome) {
	for _, d := range o.Deliveries {
		for offset := d.First; offset < d.End; offset++ {
			l.seen[offset] = true
		}
	}
}

// rewind begins at rest. A planner would give the partition other replicas, and an archive has an act of its own.
func (x *jobs) rewind() {
	if x == nil || x.w.plan.growing || x.w.archiving != nil || x.w.load.isPurged() || slices.ContainsFunc(x.w.nodes, (*node).isDown) {
		return
	}
	w := x.w
	if w.plan.pageCache {
		w.leavePageCache()
	}
	w.await("before a forced recovery", w.unrest)
	w.insist(keptTopic(lostTopic, 1, 2, 1), func() bool { return w.check.newest.TopicByName(lostTopic) != nil })
	id := kafka.TopicIDPartition{TopicID: w.check.newest.TopicByName(lostTopic).ID}
	state := func() meta.Partition { now, _ := w.check.newest.Partition(id); return now }
	w.await("the topic for a forced recovery", w.unrest)
	w.check.unseen, x.book.lost = id, &lostJobs{id: id}
	x.workOff(state, math.MaxInt64) // the group may begin at the end

	ahead := w.node(state().Leader)
	kept := ahead.replicas[id].l.End()
	behind := w.node(state().Replicas[1-slices.Index(state().Replicas, ahead.id)])
	behind.die(death{kind: processEnd, back: -1})
	w.await("a follower stays in sync", func() string {
		return unless(!state().InSync(behind.id) && len(state().ELR) == 0 && state().Leader == ahead.id, state().String())
	})
	x.workOff(state, kept)

	ahead.die(death{kind: processEnd, back: -1})
	behind.boot()
	w.force(jobsRewound, behind, id, state)
	x.workOff(state, kept)
}

// workOff appends jobs while no worker runs, and then wants every job from an offset on delivered and finished.
func (x *jobs) workOff(state func() meta.Partition, from kafka.Offset) {
	w, lost := x.w, x.book.lost
	var r *replica
	w.await("the jobs have no leader", func() string {
		if n := w.node(state().Leader); n != nil {
			r = n.replicas[lost.id]
		}
		return unless(r != nil && r.p.Admits() == kafka.ErrNone, state().String())
	})
	r.n.after(0, r.appendUnseen)
	w.goOn(tickEvery)
	lost.seen = map[kafka.Offset]bool{}
	x.hire()
	w.await("UNDELIVERED, or not finished", func() string {
		s := x.stored(lost.id)
		return unless(s != nil && s.Epoch == state().LeaderEpoch && s.Start() == r.l.End(), fmt.Sprintf("the share group has %+v", s))
	})
	for o := from; o < r.l.End(); o++ {
		if !lost.seen[o] {
			w.find("UNDELIVERED: job %d of %s counts as finished, and no worker has seen it", o, lostTopic)
		}
	}
	x.stop()
	x.closeIdle()
	w.goOn(lateMax)
}
