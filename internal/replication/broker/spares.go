package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/repair"
)

// A replica that is removed without a new copy in its place may be the only good one: nobody knows of rot before it is read. It
// stays here as a spare until this broker has read every record from the replicas that remain, as a new copy would have. Its
// directory keeps its place meanwhile, so a spare that is assigned here again repairs the others.

// spareRetry is the pause of a spare whose reading has failed.
const spareRetry = 5 * time.Second

var errNoLeaderTells = errors.New("no leader tells what the partition holds")

// Spare is a removed replica that is kept.
type Spare struct {
	ID    kafka.TopicIDPartition
	Since time.Time
	// Next is the first offset that no other replica has sent, and End where the partition ended; NoOffset: not known yet.
	Next, End kafka.Offset
	Err       error // why the last attempt has failed
}

// IsNeeded reports whether another replica has answered that it cannot read its copy, and none has sent one.
func (s Spare) IsNeeded() bool { return errors.Is(s.Err, kafka.ErrKafkaStorageError) }

func (s Spare) isRead() bool { return s.End != kafka.NoOffset && s.Next >= s.End }

// fate is what becomes of a spare's directory.
type fate int

const (
	stays fate = iota
	isDeleted
	isSetAside // the others have gone on without records, so reading them proves nothing
)

// spare is changed under Broker.mu; Spare by runSpares alone.
type spare struct {
	Spare
	dir     string
	removed kafka.Offset // of the metadata that says so
	// incident and epoch were the newest ones before that.
	incident int64
	epoch    kafka.LeaderEpoch
	ownEnd   kafka.Offset // of its log, if that is open
	due      time.Time
	fate     fate
	// isUnreadable: its log did not open, so that it would repair nobody.
	isUnreadable bool
}

// isOutlived reports whether the partition may have lost records since the removal.
func (s *spare) isOutlived(image *meta.Image, state meta.Partition) bool {
	isLater := func(x *meta.Incident) bool { return x.Number > s.incident && x.Cause < meta.MirrorSkipped }
	return state.Forced != nil && state.Forced.LeaderEpoch > s.epoch || hasLoss(image, s.ID, isLater)
}

// hasLoss reports whether one of some incidents may concern a partition.
func hasLoss(image *meta.Image, id kafka.TopicIDPartition, counts func(*meta.Incident) bool) bool {
	topic := image.TopicByID(id.TopicID)
	isOurs := func(r meta.Range) bool {
		other := image.TopicByName(r.Topic) // nil: it was renamed, as this one may have been
		return (other == nil || other == topic) && (r.Partition == id.Partition || r.Partition == meta.EveryPartition)
	}
	return slices.ContainsFunc(image.Losses(), func(x *meta.Incident) bool {
		namesAll := len(x.Ranges) > 0 && len(x.Ranges) >= x.Partitions
		return counts(x) && (!namesAll || slices.ContainsFunc(x.Ranges, isOurs))
	})
}

// isReplaced reports whether a change has ended a new copy, which has read every record; see joining.go.
func isReplaced(before, after meta.Partition) bool {
	return !after.IsReassigning() && slices.ContainsFunc(before.Adding, after.InSync)
}

// noteRemovedLocked takes a change that has removed the replica here.
func (b *Broker) noteRemovedLocked(id kafka.TopicIDPartition, from, image *meta.Image) {
	before, _ := from.Partition(id)
	after, _ := image.Partition(id)
	dir := image.TopicByID(id.TopicID).Dir()
	b.mu.dropped[id] = dir
	delete(b.mu.spares, id)
	if !isReplaced(before, after) {
		begun := Spare{ID: id, Since: b.o.Env.Clock.Now(), Next: kafka.NoOffset, End: kafka.NoOffset}
		b.mu.spares[id] = &spare{Spare: begun, dir: dir, removed: image.Offset(), incident: from.LastIncident(), epoch: before.LeaderEpoch,
			ownEnd: math.MaxInt64}
	}
}

// setAsideIfOutlived is for a stray in place. Nobody knows when its replica was removed, so all records that were ever given up
// count: assigned here again, it would serve them. After a forced recovery it would cut its tail and keep that, as any replica does.
func (b *Broker) setAsideIfOutlived(id kafka.TopicIDPartition, image *meta.Image) {
	if !hasGivenUp(image, id) {
		return
	}
	s := &spare{Spare: Spare{ID: id}, dir: image.TopicByID(id.TopicID).Dir()}
	b.mu.Lock()
	b.mu.spares[id] = s
	b.mu.Unlock()
	b.noteSpare(s, s.Spare, isSetAside)
}

// unpark returns the open log of a spare that is assigned here again; nil: there is none.
func (b *Broker) unpark(id kafka.TopicIDPartition, t *meta.Topic) *partition.Partition {
	p := b.parked[id]
	if p != nil {
		delete(b.parked, id)
		p.SetName(nameOf(t)) // it may have been undeleted under another one
	}
	return p
}

// Spares lists them in order.
func (b *Broker) Spares() (list []Spare) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.mu.spares {
		list = append(list, s.Spare)
	}
	slices.SortFunc(list, func(x, y Spare) int { return compareIDs(x.ID, y.ID) })
	return list
}

// Kept lists the partitions without a replica here whose files are in place, and might repair the others.
func (b *Broker) Kept() []kafka.TopicIDPartition {
	ids := slices.Clone(b.strays.Load().inPlace)
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, s := range b.mu.spares {
		if s.fate == stays && !s.isUnreadable {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// runSpares is the goroutine that reads for the spares, a little for each in turn.
func (b *Broker) runSpares(ctx context.Context) {
	b.workThrough(ctx, b.spareKick, func() (worked, waiting bool) {
		due, others := b.dueSpares()
		for _, s := range due {
			b.paceSpares(ctx, b.advanceSpare(ctx, s))
		}
		return len(due) > 0, others > 0
	})
}

// dueSpares leaves out those whose removal is not reconciled yet.
func (b *Broker) dueSpares() (due []*spare, waiting int) {
	now := b.o.Env.Clock.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(b.mu.spares), compareIDs) {
		if s := b.mu.spares[id]; s.fate == stays && s.removed <= b.mu.done && !s.due.After(now) {
			due = append(due, s)
		}
	}
	return due, len(b.mu.spares) - len(due)
}

// paceSpares keeps to the rate of moves, which may be raised meanwhile, unless the disk is full and waits for the space.
func (b *Broker) paceSpares(ctx context.Context, read int) {
	for owed := int64(read); owed > 0 && !b.o.Dir.Full() && ctx.Err() == nil; {
		rate := b.Settings().Growth.MoveRate
		part := min(owed, rate)
		b.pause(ctx, time.Duration(part)*time.Second/time.Duration(rate))
		owed -= part
	}
}

// advanceSpare takes one step, and returns how many bytes it has read.
func (b *Broker) advanceSpare(ctx context.Context, s *spare) (read int) {
	progress := s.Spare
	fate := b.fateOf(s, stays)
	if fate == stays {
		read = b.readForSpare(ctx, &progress)
		progress.End = min(progress.End, s.ownEnd)
	}
	if fate == stays && progress.isRead() {
		// What was read may stand in the place of records that were given up a moment ago.
		if progress.Err = b.Confirmer().AwaitCommitted(ctx); progress.Err == nil {
			fate = b.fateOf(s, isDeleted)
		}
	}
	if fate == isSetAside { // the log may have records that are only in the journal
		if progress.Err = b.o.Dir.Checkpoint(ctx); progress.Err != nil {
			fate = stays
		}
	}
	b.noteSpare(s, progress, fate)
	return read
}

// fateOf is what the metadata has decided, if anything. dropAll keeps a replica that is assigned here again.
func (b *Broker) fateOf(s *spare, otherwise fate) fate {
	switch image, state, exists := b.stateOf(s.ID); {
	case !exists || state.HasReplica(b.o.Self):
		return isDeleted
	case s.isOutlived(image, state):
		return isSetAside
	}
	return otherwise
}

func (b *Broker) noteSpare(s *spare, progress Spare, fate fate) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s.Spare, s.fate = progress, fate
	if s.Err != nil {
		s.due = b.o.Env.Clock.Now().Add(spareRetry)
	}
	if fate != stays && b.mu.spares[s.ID] == s { // otherwise it was removed once more
		b.mu.dropped[s.ID] = s.dir
		b.onceMoreLocked()
		b.poke()
	}
}

func (b *Broker) readForSpare(ctx context.Context, s *Spare) (read int) {
	s.Err = nil
	if s.Next < s.End {
		read, s.Err = b.readOthers(ctx, s)
	}
	if _, state, exists := b.stateOf(s.ID); exists && read == 0 && (s.End == kafka.NoOffset || s.Err != nil) {
		b.askLeaderForSpare(ctx, s, state.Leader)
	}
	return read
}

// askLeaderForSpare finds what is left to read: retention and trims move the start, and the end may have been cut.
func (b *Broker) askLeaderForSpare(ctx context.Context, s *Spare, leader kafka.BrokerID) {
	switch held, isTold := b.logOf(ctx, leader, s.ID); {
	case !isTold:
		s.Err = errors.Join(errNoLeaderTells, s.Err)
	case s.End == kafka.NoOffset:
		s.Next, s.End, s.Err = held.Start, held.End, nil
	case held.Start > s.Next:
		s.Next, s.Err = held.Start, nil
	default:
		s.End = min(s.End, held.End)
	}
}

// logOf asks what another replica holds.
func (b *Broker) logOf(ctx context.Context, replica kafka.BrokerID, id kafka.TopicIDPartition) (held controller.StartedLog, isTold bool) {
	if b.o.Logs == nil {
		return held, false
	}
	for _, l := range b.o.Logs(ctx, id) {
		if l.Broker == replica {
			return l, true
		}
	}
	return held, false
}

// readOthers asks one replica after the other for the next records.
func (b *Broker) readOthers(ctx context.Context, s *Spare) (read int, err error) {
	var failed []error
	for _, from := range b.repairer.Donors(s.ID) {
		batches, _, err := b.o.Followers.Copy(ctx, from, s.ID, s.Next, repair.MendBytes)
		if end := repair.SoundEnd(batches); err == nil && end > s.Next {
			s.Next = end
			return len(batches), nil
		}
		if err == nil {
			err = fmt.Errorf("broker %d: %w", from, repair.ErrNothingSound)
		}
		failed = append(failed, err)
	}
	if len(failed) == 0 {
		return 0, repair.ErrNoReplica
	}
	return 0, errors.Join(failed...)
}
