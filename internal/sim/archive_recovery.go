package sim

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	table "holdfast/internal/storage/producer"
)

// rewound names a final scenario for backups: `topic recover` discards records that have been backed up, and new
// records take their offsets.
const rewound = "archived records given up"

// rewind runs the forced-recovery scenario for backups on an idle cluster. The checkers never see the discarded
// records, and the brokers that hold them never serve again.
func (x *archiveFeature) rewind() {
	if x == nil || x.w.load.isPurged() || slices.ContainsFunc(x.w.nodes, (*node).isDown) || x.w.chance(2) {
		return
	}
	w := x.w
	if w.plan.pageCache {
		w.leavePageCache()
	}
	w.await("before a forced recovery", w.unrest)
	p, _ := w.somePartition() // The topic exists, as checked above.
	id, state := idOf(p), func() meta.Partition { now, _ := w.check.newest.Partition(idOf(p)); return now }
	if len(p.Replicas) < 2 {
		return
	}
	change := controller.ResourceChange{Resource: meta.TopicResource(w.load.name()),
		Changes: []controller.ConfigChange{{Key: "min.insync.replicas", Op: controller.ConfigSet, Value: new("1")}}}
	w.submitUntil(controller.AlterConfigs{Resources: []controller.ResourceChange{change}}, func() bool { return state().MinISR == 1 })
	behind := w.node(p.Replicas[w.r.IntN(len(p.Replicas))])
	behind.die(death{kind: processEnd, back: -1})
	w.await("a follower stays in sync", func() string {
		return unless(!state().InSync(behind.id) && len(state().ELR) == 0 && state().Leader != kafka.NoBroker, state().String())
	})

	x.archiveUnseen(id, state)
	for _, n := range w.nodes {
		if n != behind && state().HasReplica(n.id) {
			n.die(death{kind: processEnd, back: -1})
			n.boot()
			n.asking = true // The broker votes in the quorum but never registers.
		}
	}
	w.check.unseen = kafka.TopicIDPartition{}
	behind.boot()
	w.net.heal()
	w.forceRecovery(rewound, behind, id, state)

	for range 1 + w.r.IntN(6) {
		w.load.writeNow()
		w.goOn(uploadEvery)
	}
	x.check.rewoundUntil = w.now
	x.awaitComplete(id, w.now)
}

// archiveUnseen gets records committed and backed up without any client or checker seeing them.
func (x *archiveFeature) archiveUnseen(id kafka.TopicIDPartition, state func() meta.Partition) {
	w := x.w
	w.check.unseen, x.check.rewound, x.check.rewoundUntil = id, id, time.Duration(1<<62)
	for _, n := range w.nodes {
		w.net.cut[n.id][clients], w.net.cut[clients][n.id] = true, true
	}
	end := w.check.historyOf(id).end()
	w.await("records are not uploaded", func() string {
		if n := w.node(state().Leader); n != nil && n.replicas[id] != nil && n.replicas[id].l.End() == end {
			n.after(0, func() { n.replicas[id].appendUnseen() })
		}
		m := w.check.newest.Manifest(id)
		return unless(m != nil && m.End > end, fmt.Sprintf("the manifest is %+v", m))
	})
}

func (r *replica) appendUnseen() {
	w, builder := r.n.w, record.NewBuilder(record.Options{})
	for range 1 + w.r.IntN(20) {
		builder.Append(w.recordTime(), []byte("unseen"), []byte("given up"))
	}
	data, err := builder.Build(nil)
	if err != nil {
		w.find("a batch is not built: %v", err)
	}
	r.p.Append(partition.AppendRequest{Records: data, Internal: &table.Internal{Epoch: r.p.Offsets().Epoch}})
}

// forceRecovery does what `topic recover` does: it fences the other replicas and makes the broker `behind` the
// leader, although that broker lacks records.
func (w *World) forceRecovery(kind string, behind *node, id kafka.TopicIDPartition, state func() meta.Partition) {
	before := state().Forced.LostAt()
	for _, other := range state().Replicas {
		if b := w.check.newest.Broker(other); other != behind.id {
			w.submitUntil(controller.FenceBroker{Broker: other, Epoch: b.Epoch, Reason: "silent"},
				func() bool { return w.check.newest.Broker(other).Fenced })
		}
	}
	w.await("a forced recovery", func() string {
		if state().Forced.LostAt() > before {
			return ""
		}
		if held, ok := behind.holds(id); ok {
			w.order(kind, controller.ForceRecovery{TopicID: id.TopicID, Partition: id.Partition, Broker: behind.id,
				Reports: []controller.LogReport{held.LogReport}, Reason: "the others are lost"})
		}
		return state().String()
	})
}
