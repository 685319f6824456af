package restoresvc

import (
	"context"
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

// rereadListsEvery is how often a partition that damage has stopped reads its manifest and pages again. The cursor may
// hold a rebuilt list with a hole, while the operator has put the real list back. A rebuild may take many requests.
const rereadListsEvery = 30 * time.Second

// canSkipDamage reports whether `archive finish` lets the restore go on, instead of ending it at once.
func (s *Service) canSkipDamage(x restoreProgress) bool {
	if x.restore.Phase != meta.Restoring {
		return false
	}
	for _, why := range x.causes {
		if why != nil && objects.Cause(why.Cause).IsDamage() {
			return true
		}
	}
	return x.restore.SkipsDamage
}

// SkipFailing lets a restore that skips damage also give up objects that may be intact. The metadata does not record
// this, so after a restart this broker stops at such objects until an operator decides again.
func (s *Service) SkipFailing(number int64) { s.skipsFailing.Store(number, true) }

// readOrSkip reads batches from the offset `from` on, and reports the damage that it meets. For offsets that the
// restore has given up, it returns a gap even if their object is back, so that every leader copies the same log.
func (l *pointFetcher) readOrSkip(ctx context.Context, point *loadedPoint, w mirrorsource.FetchPartition, from kafka.Offset,
	room int) (archivestore.Piece, error) {
	image, cursor := l.s.o.Quorum.Image(), l.cursor(ctx, point, w)
	r, id := image.RestoreOf(l.restore.Link()), kafka.TopicIDPartition{Partition: w.Partition}
	if t := image.TopicByName(w.Topic); t != nil && t.Mirror != nil && t.Mirror.SourceID == w.ID {
		id.TopicID = t.ID
	}
	if skipped, has := r.NextSkipped(id, from); has && skipped.From <= from {
		return l.gap(from, skipped.To)
	} else if has {
		room = 0 // Skipped ranges begin at the start of a block, so a read of one block does not reach into the range.
	}
	piece, err := l.readPiece(ctx, cursor, from, room)
	if !archivestore.IsDamage(err) {
		return piece, err
	}
	l.s.o.Damaged(ctx, Damage{l.restore.Origin, point.topics[w.ID], w.Partition, err})
	if now := l.s.o.Clock.Now(); !now.Before(l.rereadAt[id]) {
		if l.rereadAt == nil {
			l.rereadAt = map[kafka.TopicIDPartition]time.Time{}
		}
		l.rereadAt[id] = now.Add(rereadListsEvery)
		cursor.Forget()
	}
	// The objects of an expired restore point are not lost: a later point has them.
	if r == nil || !r.SkipsDamage || objects.CauseOf(l.orExpired(ctx, point, err)) == archivecall.Expired {
		return piece, err
	}
	return l.skip(ctx, cursor, id, from)
}

// skip gives up the offsets from `from` on that damage makes unreadable, and returns a gap for them. If the block at
// that offset is intact, skip returns the block.
func (l *pointFetcher) skip(ctx context.Context, cursor *archivestore.Cursor, id kafka.TopicIDPartition,
	from kafka.Offset) (archivestore.Piece, error) {
	to, damage := cursor.Unreadable(ctx, from)
	if damage == nil {
		return cursor.Read(ctx, from, 0)
	}
	if _, maySkip := l.s.skipsFailing.Load(l.restore.Number); !maySkip && objects.CauseOf(damage) == objects.Failing {
		return archivestore.Piece{}, damage
	}
	replica, _ := l.s.o.Broker.ByID(id.TopicID, id.Partition) // Cluster health reports replicas that fail to open.
	if to == from || replica == nil {
		return archivestore.Piece{}, damage
	}
	// The mirror reads its last records again, to compare them. Records that are already copied are not given up.
	o := replica.Offsets()
	if !o.Leading || from < o.LogEnd {
		return archivestore.Piece{}, damage
	}
	command := controller.SkipRestored{Number: l.restore.Number, Epoch: o.Epoch, Range: meta.SkippedRange{ID: id, From: from, To: to}}
	if _, err := l.s.o.Quorum.Submit(ctx, command); err != nil {
		return archivestore.Piece{}, fmt.Errorf("%w, and its offsets cannot be skipped: %v", damage, err)
	}
	l.s.o.Log.Error("a restore gives up records whose backup is damaged", "restore", l.restore.Number, "topic", replica.Name(),
		"partition", id.Partition, "from", from, "to", to-1, "error", damage)
	return l.gap(from, to)
}

func (l *pointFetcher) gap(from, to kafka.Offset) (archivestore.Piece, error) {
	batch, end, err := archive.GapBatch(from, to,
		fmt.Sprintf("%s damaged in point %s", timeText(l.restore.Began), l.restore.Point))
	return archivestore.Piece{Batches: batch, End: end}, err
}

// tellGroupsOfSkipped has the coordinators record the skipped ranges as missed, for the groups whose restored offsets
// lie before them.
func (s *Service) tellGroupsOfSkipped(r *meta.Restore) {
	for _, x := range r.Skipped {
		if s.o.Removals.Listens() {
			s.o.Removals.Removed(partition.Removal{ID: x.ID, From: x.From, To: x.To, IsLoss: true})
		}
	}
}

// addSkipped adds the ranges that the restore `r` has given up to its status.
func addSkipped(image *meta.Image, r *meta.Restore, x *archivecall.RestoreStatus) {
	partitions := map[kafka.TopicIDPartition]bool{}
	for _, s := range r.Skipped {
		t := image.TopicByID(s.ID.TopicID)
		if t == nil || t.Deleted != nil {
			continue
		}
		partitions[s.ID], x.SkippedOffsets = true, x.SkippedOffsets+int64(s.To-s.From)
		if len(x.Skipped) < archivecall.ItemsMax {
			x.Skipped = append(x.Skipped, archivecall.PartitionError{Topic: t.Name, Partition: s.ID.Partition, Error: objects.Error{
				Cause: archivecall.Incomplete, Text: fmt.Sprintf("offsets %d to %d were given up", s.From, s.To-1)}})
		}
	}
	x.SkippedPartitions = len(partitions)
}
