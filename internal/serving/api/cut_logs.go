package api

// Before a group's offsets are told or replaced, those whose log may have lost records are checked against it. That is rare, and
// happens in the reader of the connection.
//
// Deviations from Apache Kafka:
//   - An offset beyond the place where a recovery has cut the log goes back to that place.
//   - While the partition's leader cannot be asked about such an offset, an OffsetFetch that names the partition gets
//     UNSTABLE_OFFSET_COMMIT, also without RequireStable.
//   - In a topic that was made anew, members whose group had an offset in the old one are told the log start, not "no offset".

import (
	"time"

	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) checkBeforeFetch(q wire.OffsetFetchRequestGroup, deadline func() time.Time) {
	if q.Topics == nil {
		a.checkOffsets(a.o.Coord.DoubtsOfGroup(q.Group), deadline)
		return
	}
	asked := func(yield func(kafka.TopicIDPartition) bool) {
		for _, t := range q.Topics {
			for _, index := range t.Partitions {
				if !yield(kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(index)}) {
					return
				}
			}
		}
	}
	a.checkOffsets(a.o.Coord.Doubts(q.Group, asked), deadline)
}

func (a *API) checkBeforeCommit(q *wire.OffsetCommitRequest) {
	deadline := func() time.Time { return a.o.Clock.Now().Add(startsWait) }
	a.checkOffsets(a.o.Coord.Doubts(q.Group, group.PartitionsOf(q.Topics)), deadline)
}

func (a *API) checkOffsets(doubts []group.Doubt, deadline func() time.Time) {
	if len(doubts) == 0 {
		return
	}
	ctx, end := inReader()
	defer end()
	ctx, cancel := clock.Within(ctx, a.o.Clock, deadline().Sub(a.o.Clock.Now()))
	defer cancel()
	a.o.Readers.Check(ctx, doubts)
}

// beginnings are the log starts of the partitions in which a group begins anew. kafka.NoOffset: the leader has not answered.
type beginnings map[kafka.TopicIDPartition]kafka.Offset

// beginningsOf asks the leaders, and leaves the group a gap for what has gone already.
func (a *API) beginningsOf(q wire.OffsetFetchRequestGroup, deadline func() time.Time) beginnings {
	ids := a.o.Coord.Beginnings(q)
	if len(ids) == 0 {
		return nil
	}
	ctx, end := inReader()
	defer end()
	ctx, cancel := clock.Within(ctx, a.o.Clock, deadline().Sub(a.o.Clock.Now()))
	defer cancel()
	starts := a.o.Readers.Starts(ctx, a.o.Quorum.Image(), ids)
	a.o.Coord.NoteStarts(q.Group, ids, starts)
	for _, id := range ids {
		if _, known := starts[id]; !known {
			starts[id] = kafka.NoOffset
		}
	}
	return starts
}

// lift raises the offset 0 to the log start, or has the consumer ask again.
func (b beginnings) lift(topics []wire.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			start, begins := b[kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}]
			if !begins || p.Offset != 0 {
				continue
			}
			p.Offset = int64(start)
			if start == kafka.NoOffset {
				p.ErrorCode = int16(kafka.ErrUnstableOffsetCommit)
			}
		}
	}
}
