package broker

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// opensAtOnce bounds how many logs are opened side by side.
const opensAtOnce = 8

// appliedWaiter waits until the image of an offset is reconciled.
type appliedWaiter struct {
	offset kafka.Offset
	done   chan struct{}
}

func compareTopicIDs(x, y kafka.TopicID) int { return bytes.Compare(x[:], y[:]) }

// Changed tells that the metadata has moved to image. It only notes what changed
// and never waits; the work happens in Run.
func (b *Broker) Changed(delta meta.Delta, image *meta.Image) {
	b.mu.Lock()
	b.mu.next = image
	b.newest.Store(image)
	if b.renamed.Load() != nil || isRenaming(delta) {
		b.renamed.Store(image)
	}
	b.noteChangedLocked(delta, image)
	b.noteDeletedLocked(delta, image)
	b.noteDroppedLocked(delta, image)
	b.mu.due.leaders = b.mu.due.leaders || len(delta.Brokers()) > 0
	b.mu.due.all = b.mu.due.all || delta.ConfigsOfBrokers()
	b.mu.all = b.mu.all || delta.ConfigsOfBrokers()
	b.mu.Unlock()
	b.poke()
}

// poke has Run assign and reconcile.
func (b *Broker) poke() {
	clock.Signal(b.kick)
	clock.Signal(b.assigner.kick)
}

// onceMoreLocked has the next reconciliation take place though the metadata has not
// moved. One that runs now may have begun with newer metadata than was reconciled last:
// partitions must not be told to go back.
func (b *Broker) onceMoreLocked() {
	if b.mu.next == nil {
		b.mu.next = b.mu.begun
	}
}

// againLocked has partitions assigned and their topics looked at once more, though the metadata has not moved.
func (b *Broker) againLocked(ids []kafka.TopicIDPartition) {
	for _, id := range ids {
		b.mu.changed[id.TopicID], b.mu.due.partitions[id] = struct{}{}, struct{}{}
	}
	b.onceMoreLocked()
}

// Start reconciles the first image before the doors open: every topic.
func (b *Broker) Start(ctx context.Context, image *meta.Image) {
	b.stater.report(ctx, image) // so that the first client sees what the file says; Run tries again
	b.mu.Lock()
	// The metadata may have moved on since the caller looked.
	if b.mu.next == nil || b.mu.next.Offset() < image.Offset() {
		b.mu.next = image
		b.newest.Store(image)
	}
	b.mu.all, b.mu.due.all = true, true
	b.mu.Unlock()
	b.reconcile(ctx)
	b.scanStrays()
}

// AwaitApplied waits until the partitions here have the roles, settings and logs of the metadata at offset, or of
// newer metadata, or until ctx ends.
func (b *Broker) AwaitApplied(ctx context.Context, offset kafka.Offset) error {
	b.mu.Lock()
	if b.mu.done >= offset {
		b.mu.Unlock()
		return nil
	}
	w := appliedWaiter{offset: offset, done: make(chan struct{})}
	b.mu.waiting = append(b.mu.waiting, w)
	b.mu.Unlock()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// logChanges are what one reconciliation works on: an image, and what has changed up to exactly that image. Broker.mu
// describes the fields.
type logChanges struct {
	image        *meta.Image
	changed      map[kafka.TopicID]struct{}
	moved        map[kafka.TopicIDPartition]struct{}
	deleted      map[kafka.TopicID]deletedTopic
	dropped      map[kafka.TopicIDPartition]string
	all, isFirst bool
}

// takeChanges returns what is to be reconciled, and starts the assignments of the same image. The image is nil if
// there is nothing to do.
func (b *Broker) takeChanges() (c logChanges) {
	b.assigner.advance(func() {
		if b.mu.next == nil {
			return
		}
		c = logChanges{image: b.mu.begun, changed: b.mu.changed, moved: b.mu.moved, deleted: b.mu.deleted, dropped: b.mu.dropped,
			all: b.mu.all, isFirst: b.mu.last == nil}
		b.mu.next, b.mu.changed, b.mu.all = nil, make(map[kafka.TopicID]struct{}), false
		b.mu.deleted = make(map[kafka.TopicID]deletedTopic)
		b.mu.dropped, b.mu.moved = make(map[kafka.TopicIDPartition]string), make(map[kafka.TopicIDPartition]struct{})
	})
	return c
}

// reconcile makes the table and the logs here what the newest image says. It waits for the disk. Meanwhile the open
// partitions get the settings and roles of newer images, see assign.go.
func (b *Broker) reconcile(ctx context.Context) {
	c := b.takeChanges()
	image, changed := c.image, c.changed
	if image == nil {
		return
	}
	b.repairAll(ctx, image, changed)
	old := b.table.Load()
	next := old.clone()
	if c.all {
		for id := range ordered.All(old.byID) {
			changed[id] = struct{}{}
		}
		for _, t := range image.Topics() {
			changed[t.ID] = struct{}{}
		}
	}
	b.examineMoved(image, c.moved, changed)
	ids := slices.SortedFunc(maps.Keys(changed), compareTopicIDs)
	removed := b.removeTopics(next, image, ids)
	next.rename(image, ids)
	b.table.Store(next) // deleted topics are gone before their logs are
	openings := b.beginTopics(image, ids)
	for _, o := range openings {
		for _, id := range o.leaving {
			c.dropped[id] = o.topic.Dir()
		}
	}
	b.assigner.await()
	b.noteCached(openings)
	b.deleteAll(ctx, removed, c.deleted)
	b.dropAll(ctx, next.clone(), image, c.dropped)
	b.openTopics(openings)
	if c.isFirst {
		// Before this broker counts as caught up: who elects must know what is missing.
		b.reportDamage(ctx)
	}
	b.finishReconcile(image)
}

// resettle takes the dynamic broker settings and the cluster's defaults over.
func (b *Broker) resettle(image *meta.Image) {
	next := policy.Settings(b.o.Config, b.o.Self, image)
	for _, d := range next.InvalidSettings() {
		b.o.Log.Error("a dynamic broker setting is invalid", "error", d.String())
	}
	b.settings.Store(next)
	b.stater.setImage(image)
}

// removeTopics takes topics that no longer exist out of the table.
func (b *Broker) removeTopics(next *table, image *meta.Image, ids []kafka.TopicID) (removed []*topic) {
	for _, id := range ids {
		t := next.topic(id)
		if t == nil || image.TopicByID(id) != nil {
			continue
		}
		b.Doubted.note(id, nil)
		next.byID = ordered.Delete(next.byID, id)
		if named, _ := ordered.Get(next.byName, t.name); named == t {
			next.byName = ordered.Delete(next.byName, t.name)
		}
		removed = append(removed, t)
		b.forgetFailures(t)
	}
	return removed
}

func (b *Broker) forgetFailure(id kafka.TopicIDPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.mu.failed, id)
	delete(b.mu.damaged, id)
}

// forgetFailures drops what was noted about the logs of a deleted topic.
func (b *Broker) forgetFailures(t *topic) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range t.partitions {
		id := kafka.TopicIDPartition{TopicID: t.id, Partition: kafka.PartitionIndex(i)}
		delete(b.mu.failed, id)
		delete(b.mu.damaged, id)
	}
}

// retryOpens looks again at the topics with a log that did not open because the
// disk was full, no file descriptor was left, the permissions were wrong or somebody else had it, and at those with one that could
// not be set aside. Any other reason stays until somebody looks: a sync that failed
// must never be tried again.
func (b *Broker) retryOpens(ctx context.Context) {
	if b.o.Dir.Full() {
		b.dropOldCopies()
	}
	b.mu.Lock()
	for id, err := range b.mu.failed {
		aside := b.mu.damaged.isReady(id)
		room := errors.Is(err, datadir.ErrTooManyLogs) && b.o.Dir.HasRoom() || errors.Is(err, datadir.ErrBusy)
		if !errors.Is(err, vfs.ErrNoSpace) && !vfs.NoDescriptor(err) && !errors.Is(err, fs.ErrPermission) && !aside && !room {
			continue
		}
		b.mu.changed[id.TopicID] = struct{}{}
		b.onceMoreLocked()
	}
	if len(b.mu.deleted)+len(b.mu.dropped) > 0 && b.o.Dir.Err() == nil {
		b.onceMoreLocked() // what could not be deleted the last time
	}
	b.mu.Unlock()
	b.reconcile(ctx)
	b.forgetCached()
	b.rescanStrays()
}

// opening is a topic whose partitions here are being opened.
type opening struct {
	image    *meta.Image
	topic    *meta.Topic
	settings *config.Topic // partitions keep it, and must not keep the opening and its image by that
	entry    *topic
	leaving  []kafka.TopicIDPartition // open, and to be here no more
	// created are logs that were made just now, together.
	created map[kafka.TopicIDPartition]*log.Log
	// logs, by index, were opened or made just now.
	logs []*log.Log
}

// beginTopics makes the table's entries of the topics that exist.
func (b *Broker) beginTopics(image *meta.Image, ids []kafka.TopicID) (openings []*opening) {
	for _, id := range ids {
		if t := image.TopicByID(id); t != nil {
			openings = append(openings, b.beginTopic(image, t))
		}
	}
	return openings
}

// beginTopic makes the table's entry for t with the partitions that are open.
func (b *Broker) beginTopic(image *meta.Image, t *meta.Topic) *opening {
	settings, doubts := policy.InForce(b.Settings(), t)
	if b.Doubted.note(t.ID, doubts) {
		b.o.Log.Warn("a topic's settings cannot be obeyed as they are written", "topic", t.Name, "error", doubts[0].String())
	}
	n := len(t.Partitions)
	e := &topic{name: t.Name, dir: t.Dir(), id: t.ID, deleted: t.Deleted != nil, held: t.IsHeld(),
		partitions: make([]*partition.Partition, n), hosted: make([]bool, n)}
	o := &opening{image: image, topic: t, settings: &settings, entry: e}
	for i := range t.Partitions {
		// The metadata log lies where such a topic's would. An older version let it be made.
		e.hosted[i] = t.Partitions[i].HasReplica(b.o.Self) && t.Name != kafka.MetadataTopic
	}
	old := b.table.Load().topic(t.ID)
	if old == nil {
		return o
	}
	for i, p := range old.partitions {
		switch {
		case i >= n:
		case p == nil && e.hosted[i]:
			e.partitions[i] = b.unpark(o.id(i), t)
		case p == nil:
		case e.hosted[i]:
			e.partitions[i] = p
		default:
			o.leaving = append(o.leaving, p.ID())
		}
	}
	return o
}

// openTopics opens the partitions of the topics that are not, several logs at a
// time, and publishes every topic when all are whole and have their roles.
func (b *Broker) openTopics(openings []*opening) {
	b.createAll(openings)
	for _, deleted := range []bool{false, true} { // where not every log may be open, those of deleted topics stay closed
		var group errgroup.Group
		group.SetLimit(opensAtOnce)
		for _, o := range openings {
			if o.entry.deleted == deleted {
				b.openTopic(&group, o)
			}
		}
		_ = group.Wait() // opening notes its failures per partition
	}
	// Only now: followers that begin one by one take the processors from the logs that are not open.
	var made []*topic
	for _, o := range openings {
		for i, l := range o.logs {
			if l != nil {
				o.entry.partitions[i] = b.host(o, o.topic.Partitions[i], l)
			}
		}
		for _, p := range o.entry.partitions {
			if p != nil {
				b.assigner.add(p)
			}
		}
		made = append(made, o.entry)
	}
	if len(made) == 0 {
		return
	}
	b.assigner.await()
	b.publish(made)
}

// createAll creates the logs that are not there yet, if they are many: together
// they cost two syncs. At a start nearly all are there.
func (b *Broker) createAll(openings []*opening) {
	b.mu.Lock()
	starting := b.mu.last == nil
	b.mu.Unlock()
	if starting {
		return
	}
	var list []datadir.NewLog
	for _, o := range openings {
		c := LogConfig(o.settings)
		for i := range o.topic.Partitions {
			if o.entry.partitions[i] == nil && o.entry.hosted[i] && !b.staysClosed(o.id(i), o.topic.Partitions[i]) {
				list = append(list, datadir.NewLog{Topic: o.topic.Dir(), ID: o.id(i), Config: c})
			}
		}
	}
	created := b.o.Dir.CreateLogs(list)
	for _, o := range openings {
		o.created = created
	}
}

func (o *opening) id(i int) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: o.topic.ID, Partition: o.topic.Partitions[i].Index}
}

// openTopic opens the logs that are not open, on the group.
func (b *Broker) openTopic(group *errgroup.Group, o *opening) {
	partitions := o.entry.partitions
	o.logs = make([]*log.Log, len(partitions))
	for i := range o.topic.Partitions {
		state := o.topic.Partitions[i]
		if !o.entry.hosted[i] || partitions[i] != nil || b.staysClosed(o.id(i), state) {
			continue
		}
		if o.logs[i] = o.created[o.id(i)]; o.logs[i] == nil {
			run(group, func() { o.logs[i] = b.open(o, state) })
		}
	}
}

// open opens one log. It returns nil when the log does not open; the reason is kept and shown.
func (b *Broker) open(o *opening, state meta.Partition) *log.Log {
	t, id := o.topic, kafka.TopicIDPartition{TopicID: o.topic.ID, Partition: state.Index}
	l, report, err := b.o.Dir.OpenLog(t.Dir(), id, LogConfig(o.settings))
	if err != nil {
		b.noteFailed(id, state, err)
		say := b.o.Log.Error
		if errors.Is(err, datadir.ErrTooManyLogs) { // there are many, and the node says why
			say = b.o.Log.Debug
		}
		say("partition is offline: its log cannot be opened", "topic", t.Name, "partition", state.Index, "error", err)
		return nil
	}
	if report.Rewritten+report.Cut > 0 || report.Dropped > 0 || len(report.Rebuilt) > 0 {
		say := b.o.Log.Info
		if report.Unsynced && len(report.Rebuilt) == 0 { // as after every crash, in thousands of logs
			say = b.o.Log.Debug
		}
		say("log recovered", "topic", t.Name, "partition", state.Index, "case", report.Case, "action", report.Action,
			"end", report.End, "scanned_bytes", report.Scanned, "rewritten_bytes", report.Rewritten, "cut_bytes", report.Cut,
			"dropped_segments", report.Dropped, "rebuilt", report.Rebuilt)
	}
	return l
}

// host makes a partition of an open log. The partition has no role yet.
func (b *Broker) host(o *opening, state meta.Partition, l *log.Log) *partition.Partition {
	id := kafka.TopicIDPartition{TopicID: o.topic.ID, Partition: state.Index}
	b.mu.Lock()
	delete(b.mu.failed, id)
	b.mu.Unlock()
	options := b.forPartitions
	options.Topic, options.ID, options.Log, options.Config, options.OldProducers = o.topic.Name, id, l, o.settings, o.topic.OldProducers
	options.HighWatermark, options.LagMax = b.o.Dir.HighWatermark(l.Key()), b.Settings().ReplicaLagMax
	p := partition.New(options)
	p.SetName(nameOf(o.topic))
	b.noteOpened(p, state)
	b.noteShort(p, state)
	return p
}

// clone is a table that may be changed. It shares what stays the same.
func (t *table) clone() *table {
	next := *t
	return &next
}

// clone is an entry that may be changed.
func (t *topic) clone() *topic {
	n := &topic{name: t.name, dir: t.dir, id: t.id, deleted: t.deleted, held: t.held, partitions: slices.Clone(t.partitions),
		hosted: slices.Clone(t.hosted)}
	n.gone.Store(t.gone.Load())
	return n
}

// set puts p, or nil, in the place of a topic's partition. The table is not
// published yet.
func (t *table) set(of *topic, index kafka.PartitionIndex, p *partition.Partition) {
	n := of.clone()
	n.partitions[index], n.hosted[index] = p, p != nil
	t.byID = ordered.Set(t.byID, n.id, n)
	if named, _ := ordered.Get(t.byName, n.name); named == of {
		t.byName = ordered.Set(t.byName, n.name, n)
	}
}

func (b *Broker) publish(made []*topic) {
	next := b.table.Load().clone()
	b.mu.Lock()
	defer b.mu.Unlock()
	byName, byID := make(map[string]*topic, len(made)), make([]ordered.Change[kafka.TopicID, *topic], 0, len(made))
	for _, t := range made {
		byName[t.name] = t
		byID = append(byID, ordered.Change[kafka.TopicID, *topic]{Key: t.id, Value: t})
		if _, deleted := b.mu.deleted[t.id]; deleted { // while it was being opened
			t.gone.Store(true)
		}
	}
	next.byID = ordered.With(next.byID, byID)
	names := make([]ordered.Change[string, *topic], 0, len(byName))
	for name, t := range byName {
		names = append(names, ordered.Change[string, *topic]{Key: name, Value: t})
	}
	next.byName = ordered.With(next.byName, names)
	b.table.Store(next)
}

func (b *Broker) finishReconcile(image *meta.Image) {
	b.mu.Lock()
	b.mu.last = image
	if ahead := b.renamed.Load(); ahead != nil && ahead.Offset() <= image.Offset() {
		b.renamed.Store(nil)
	}
	b.mu.done = max(b.mu.done, image.Offset())
	rest := b.mu.waiting[:0]
	for _, w := range b.mu.waiting {
		if w.offset <= b.mu.done {
			close(w.done)
		} else {
			rest = append(rest, w)
		}
	}
	b.mu.waiting = rest
	if len(b.mu.spares) > 0 {
		clock.Signal(b.spareKick)
	}
	b.mu.Unlock()
	b.tellRoles()
}

// LogConfig is the part of a topic's settings that its logs obey.
func LogConfig(c *config.Topic) log.Config {
	retention := c.RetentionMs
	bytes := c.RetentionBytes
	if !c.Delete {
		// Compacted only: nothing is deleted by age or size.
		retention, bytes = -1, -1
	}
	return log.Config{SegmentBytes: c.SegmentBytes, SegmentMs: c.SegmentMs, SegmentIndexBytes: c.SegmentIndexBytes,
		IndexIntervalBytes: c.IndexIntervalBytes, RetentionMs: retention, RetentionBytes: bytes, FileDeleteDelay: c.FileDeleteDelay,
		Groups: string(c.Groups), GroupsMaxMs: c.GroupsMaxMs, Journaled: c.Durability != config.DurabilityPageCache,
		HasFillers: c.Mirrored, Compacts: c.Compact, Compaction: partition.CompactionOf(c)}
}
