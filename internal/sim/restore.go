package sim

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

// Features in which directories go back in time.
const (
	restoredOne  = "restored directory"
	restoredMost = "restored voters"
	foundOlder   = "older copies found"
)

// backup is the disk of one broker, from before its last start.
type backup struct {
	of        *node
	disk      *vfs.Mem
	directory kafka.DirectoryID
}

func (n *node) snapshot() *vfs.Mem { return n.disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep}) }

// restoreOne takes a backup of a broker, and the next time puts it back, where the others have everything.
func restoreOne(w *World) {
	if !w.isWhole() || slices.ContainsFunc(w.nodes, func(n *node) bool { return n.applied < w.check.newest.Offset() }) {
		return
	}
	b := w.backup
	if b == nil || b.of.dir == nil || b.of.dir.Identity().DirectoryID != b.directory {
		if n := w.someNode(); !n.full && n.faulty == "" {
			w.backup = &backup{n, n.snapshot(), n.dir.Identity().DirectoryID}
			n.die(death{kind: processEnd, back: w.upTo(200 * time.Millisecond)})
		}
		return
	}
	n, epoch := b.of, b.of.epoch
	w.happened(restoredOne, "%s", n)
	n.die(death{kind: processEnd, back: w.plan.downtime(w)})
	n.disk, n.restored, n.wiped, w.backup = b.disk, restoredCopy{directory: b.directory}, true, nil
	w.check.wiped(n, epoch)
}

// restoredCopy is a directory that was put back.
type restoredCopy struct {
	directory kafka.DirectoryID
	found     bool // the next start makes it a new member
}

// explains reports whether a process ends because it was found to run on this copy.
func (x *restoredCopy) explains(n *node, err error) bool {
	if !errors.Is(err, quorum.ErrOlderCopy) || n.dir.Identity().DirectoryID != x.directory {
		return false
	}
	n.w.happened(foundOlder, "%s", n)
	x.found = true
	return true
}

// reportTails tells the controller what was set aside here.
func (n *node) reportTails() {
	list := n.dir.UnreportedTails()
	if len(list) == 0 || n.epoch < 0 {
		return
	}
	n.submit(broker.TailsReport(n.id, n.epoch, list), func(_ controller.Reply, err error) {
		if err == nil && n.dir.Reported(list) == nil {
			n.w.result.Faults["tails set aside"] += len(list)
		}
	})
}

// restoreMost begins at rest. The power fails just when a write is acknowledged, and all brokers but one follower come back on
// snapshots from before it. The checkers do not see that acknowledgement, and the producer sends the batch again.
func (w *World) restoreMost() {
	if w.plan.pageCache && !w.load.isPurged() {
		w.leavePageCache()
	}
	p, ok := w.somePartition()
	if !ok || len(p.ISR) < 2 {
		return
	}
	id, metadata := idOf(p), w.check.newest
	good := w.node(p.ISR[slices.IndexFunc(p.ISR, func(id kafka.BrokerID) bool { return id != p.Leader })])
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == good })
	var snapshots []*vfs.Mem
	for _, n := range others {
		snapshots = append(snapshots, n.snapshot())
	}
	at := w.check.historyOf(id).end()
	if w.writeUnseen(p) && w.check.newest == metadata {
		w.happened(restoredMost, "all but %s, which has offset %d of partition %d", good, at, p.Index)
		good.die(death{kind: w.lossKind(), back: -1})
		for i, n := range others {
			n.die(death{kind: powerDrop, back: w.upTo(200 * time.Millisecond)})
			n.disk = snapshots[i]
		}
		goOnWithout(good, p)
		w.await("SILENT", func() string {
			return unless(isAccountedFor(good, p, at), "the good copy has cut an acknowledged record, and the loss ledger does not say so")
		})
	}
	for _, n := range w.nodes { // all that was not undone
		for _, r := range n.order {
			w.check.look(r)
		}
	}
	w.await("after a restore", w.unrest)
	w.check.rest()
}

// writeUnseen has one batch written, and reports whether its leader has just acknowledged it.
func (w *World) writeUnseen(p meta.Partition) bool {
	leader := w.node(p.Leader).replicas[idOf(p)]
	before := leader.p.Offsets().HighWatermark
	writer := w.load.producers[slices.IndexFunc(w.load.producers, func(x *producer) bool { return x.partition == p.Index })]
	writer.window = append(writer.window, writer.build())
	writer.pump()
	w.check.looksAway = true
	defer func() { w.check.looksAway = false }()
	for until := w.now + commandLimit; w.now < until && leader.p.Offsets().HighWatermark == before; {
		for _, n := range w.nodes {
			w.net.cut[n.id][clients] = true
		}
		w.step()
	}
	w.after(10*hopMax, w.net.heal)
	return leader.p.Offsets().HighWatermark > before
}

// goOnWithout starts the good copy when a restored broker leads, or cannot without it.
func goOnWithout(good *node, p meta.Partition) {
	w, before := good.w, kafka.BrokerEpoch(good.w.check.newest.Offset())
	for until := w.now + peaceMax/4; w.now < until; w.goOn(tickEvery) {
		now, _ := w.check.newest.Partition(idOf(p))
		if b := w.check.newest.Broker(now.Leader); b != nil && b.Epoch > before {
			break
		}
	}
	good.rise(0)
}

// isAccountedFor reports whether the record at an offset, of the epoch of p, is served, in the ledger, or was deleted in order.
func isAccountedFor(good *node, p meta.Partition, at kafka.Offset) bool {
	c := good.w.check
	now, _ := c.newest.Partition(idOf(p))
	if x, ok := c.historyOf(idOf(p)).at(at); ok && x.epoch == p.LeaderEpoch || !now.HasReplica(good.id) {
		return true
	}
	if s := c.shadows[place{now.Leader, idOf(p)}]; s != nil && s.start > at {
		return true
	}
	names := func(r meta.Range) bool { return r.Partition == p.Index && r.From == at }
	return slices.ContainsFunc(c.newest.Losses(), func(x *meta.Incident) bool { return slices.ContainsFunc(x.Ranges, names) })
}
