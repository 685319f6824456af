package broker

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
)

// deletedTopic is what a topic was when the metadata log deleted it.
type deletedTopic struct {
	dir        string
	partitions int
}

// noteDroppedLocked remembers the replicas that an entry has taken away from this
// broker, though their topics stay: a reassignment is done.
func (b *Broker) noteDroppedLocked(delta meta.Delta, image *meta.Image) {
	for _, id := range delta.Partitions() {
		before, was := delta.From().Partition(id)
		after, is := image.Partition(id)
		if !was || !is || !before.HasReplica(b.o.Self) {
			continue
		}
		if !after.HasReplica(b.o.Self) {
			b.noteRemovedLocked(id, delta.From(), image)
		}
		if b.mu.last == nil {
			b.mu.witnesses.note(id, before, after, image)
		}
	}
}

// noteDeletedLocked remembers the topics that an entry of the metadata log has
// deleted: the only evidence that their directories may go. At a start the
// entries since the snapshot are told again, so that a crash before the
// directories went is made good.
func (b *Broker) noteDeletedLocked(delta meta.Delta, image *meta.Image) {
	for _, id := range delta.TopicIDs() {
		if image.TopicByID(id) != nil {
			continue
		}
		if t := delta.From().TopicByID(id); t != nil {
			b.mu.deleted[id] = deletedTopic{dir: t.Dir(), partitions: len(t.Partitions)}
		}
		// Its name may be given again before the work here is done, and what is
		// acknowledged under it then must not go with the old topic.
		if t := b.table.Load().topic(id); t != nil {
			t.gone.Store(true)
		}
	}
}

// removeLimit bounds how long a deletion waits for flush rounds, also when the
// broker is stopping.
const removeLimit = 30 * time.Second

// deleteAll deletes what is here of topics that are no more: logs that are open,
// and directories whose log never opened. What cannot be deleted now is tried
// again, with the next change or after a moment.
func (b *Broker) deleteAll(ctx context.Context, removed []*topic, deleted map[kafka.TopicID]deletedTopic) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeLimit)
	defer cancel()
	for _, t := range removed {
		for _, p := range t.partitions {
			if p != nil {
				b.assigner.forget(p.ID())
			}
		}
		// A topic of the table is one of the metadata's, whatever was told.
		deleted[t.id] = deletedTopic{dir: t.dir, partitions: max(len(t.partitions), deleted[t.id].partitions)}
	}
	open := make(map[kafka.TopicID]*topic, len(removed))
	for _, t := range removed {
		open[t.id] = t
	}
	var list []datadir.Removal
	for id, was := range deleted {
		list = appendRemovals(list, id, was, open[id])
	}
	if len(list) == 0 {
		return
	}
	if err := b.o.Dir.Remove(ctx, list); err != nil {
		b.o.Log.Error("cannot delete directories of deleted topics; trying again later", "topics", len(deleted), "error", err)
		b.mu.Lock()
		maps.Copy(b.mu.deleted, deleted)
		b.mu.Unlock()
		return
	}
	b.dropDamaged(func(id kafka.TopicIDPartition, _ kafka.LeaderEpoch) bool {
		_, gone := deleted[id.TopicID]
		return gone
	})
}

func appendRemovals(list []datadir.Removal, id kafka.TopicID, was deletedTopic, t *topic) []datadir.Removal {
	for i := range was.partitions {
		r := datadir.Removal{Topic: was.dir, ID: kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(i)}, Deleted: true}
		if t != nil && i < len(t.partitions) && t.partitions[i] != nil {
			r.Log = t.partitions[i].Log()
		}
		list = append(list, r)
	}
	return list
}

// retire ends everything that p does here. It is the assignment of a removed replica.
func (b *Broker) retire(p *partition.Partition) {
	b.o.Followers.Forget(p)
	b.proposals.drop(p.ID())
	p.Resign()
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.mu.joining, p.ID())
}

// dropAll deletes what is here of replicas that this broker is to have no more. A
// replica that it has been given again meanwhile stays. What cannot be deleted now
// is tried again.
func (b *Broker) dropAll(ctx context.Context, next *table, image *meta.Image, dropped map[kafka.TopicIDPartition]string) {
	var list []datadir.Removal
	for id, dir := range dropped {
		state, known := image.Partition(id)
		if !known || state.HasReplica(b.o.Self) {
			b.mu.Lock()
			delete(b.mu.witnesses.unverified, id)
			if s := b.mu.spares[id]; s != nil && s.disposition != keepInPlace {
				delete(b.mu.spares, id)
			}
			b.mu.Unlock()
			delete(b.parked, id)
			continue // deleted as a whole, or back
		}
		if r, goes := b.takeOut(next, id, dir); goes {
			list = append(list, r)
		}
	}
	if len(dropped) > 0 {
		b.table.Store(next)
	}
	if len(list) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeLimit)
	defer cancel()
	if err := b.o.Dir.Remove(ctx, list); err != nil {
		b.o.Log.Error("cannot delete directories of replicas that were moved away; trying again later", "replicas", len(list), "error", err)
		b.mu.Lock()
		for _, r := range list {
			b.mu.dropped[r.ID] = r.Topic
		}
		b.mu.Unlock()
		return
	}
	b.mu.Lock()
	for _, r := range list {
		delete(b.mu.witnesses.unverified, r.ID)
		if s := b.mu.spares[r.ID]; s != nil && (s.disposition != keepInPlace || r.Stray) {
			delete(b.mu.spares, r.ID)
		}
	}
	b.mu.Unlock()
	b.o.Log.Info("deleted replicas that were moved away", "replicas", len(list))
}

// takeOut takes a removed replica out of the table, and returns its removal unless it stays as a spare.
func (b *Broker) takeOut(next *table, id kafka.TopicIDPartition, dir string) (r datadir.Removal, goes bool) {
	if t := next.topic(id.TopicID); t != nil && int(id.Partition) < len(t.partitions) && t.partitions[id.Partition] != nil {
		b.parked[id] = t.partitions[id.Partition]
		b.assigner.forget(id)
		next.set(t, id.Partition, nil)
	}
	b.mu.Lock()
	_, isUnreadable := b.mu.failed[id]
	b.mu.Unlock()
	b.forgetFailure(id)
	r = datadir.Removal{Topic: dir, ID: id}
	if p := b.parked[id]; p != nil {
		r.Log = p.Log()
	}
	isEmpty := b.holdsNothing(r)
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.mu.spares[id]
	r.Stray = r.Log == nil && b.mu.witnesses.unverified[id] || s != nil && s.disposition == setDirAside
	if s != nil && s.disposition == keepInPlace && isEmpty {
		s.disposition = deleteDir
	}
	if s != nil && s.disposition == keepInPlace && !r.Stray {
		s.isUnreadable = s.isUnreadable || isUnreadable
		if r.Log != nil && s.removed > b.mu.done { // runRetained has not begun with it
			s.ownEnd = r.Log.End()
		}
		return r, false
	}
	if r.Stray {
		b.setAsideSince.Store(true)
	}
	delete(b.parked, id)
	return r, true
}

// holdsNothing is true of a replica without records, and of one that an earlier run has deleted: a start hears of removals again.
func (b *Broker) holdsNothing(r datadir.Removal) bool {
	if r.Log != nil {
		return r.Log.Start() == r.Log.End()
	}
	_, err := b.o.Env.FS.Stat(path.Join(b.o.Dir.Path(), kafka.TopicPartition{Topic: r.Topic, Partition: r.ID.Partition}.String()))
	return errors.Is(err, fs.ErrNotExist)
}
