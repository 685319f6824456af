package api

// Before a group's committed offsets are returned or replaced, any offset whose log may have lost records is
// checked against that log. This is rare, and blocks the connection's reader goroutine.
//
// Deviations from Apache Kafka:
//   - A committed offset beyond the point at which a recovery truncated the log is moved back to that point.
//   - While the partition leader cannot be reached for this check, an OffsetFetch that names the partition gets
//     UNSTABLE_OFFSET_COMMIT, even without RequireStable.
//   - If a topic was recreated and the group had an offset in the old topic, members get the log start offset
//     instead of "no offset". The same holds for a partition that was added after the group's first commit in the
//     topic.

import (
	"time"

	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) checkBeforeFetch(q wire.OffsetFetchRequestGroup, deadline func() time.Time) {
	if q.Topics == nil {
		a.checkOffsets(a.o.Coord.GroupTruncationChecks(q.Group), deadline)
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
	a.checkOffsets(a.o.Coord.TruncationChecks(q.Group, asked), deadline)
}

func (a *API) checkBeforeCommit(q *wire.OffsetCommitRequest) {
	deadline := func() time.Time { return a.o.Clock.Now().Add(startsWait) }
	a.checkOffsets(a.o.Coord.TruncationChecks(q.Group, group.PartitionsOf(q.Topics)), deadline)
}

func (a *API) checkOffsets(checks []group.TruncationCheck, deadline func() time.Time) {
	if len(checks) == 0 {
		return
	}
	ctx, end := inReader()
	defer end()
	ctx, cancel := clock.Within(ctx, a.o.Clock, deadline().Sub(a.o.Clock.Now()))
	defer cancel()
	a.o.Readers.Check(ctx, checks)
}

// restartOffsets holds the log start offsets of the partitions in which a group starts over, as after a topic was
// recreated or a partition was added. The value kafka.NoOffset means that the leader did not respond.
type restartOffsets map[kafka.TopicIDPartition]kafka.Offset

// fetchRestartOffsets asks the leaders for the log start offsets of the partitions in which the group starts over.
// Records that are already deleted are recorded as missed by the group.
func (a *API) fetchRestartOffsets(q wire.OffsetFetchRequestGroup, deadline func() time.Time) restartOffsets {
	ids := a.o.Coord.UnstartedPartitions(q)
	if len(ids) == 0 {
		return nil
	}
	ctx, end := inReader()
	defer end()
	ctx, cancel := clock.Within(ctx, a.o.Clock, deadline().Sub(a.o.Clock.Now()))
	defer cancel()
	starts := a.o.Readers.Starts(ctx, a.o.Quorum.Image(), ids)
	a.o.Coord.NoteLogStarts(q.Group, ids, starts)
	for _, id := range ids {
		if _, known := starts[id]; !known {
			starts[id] = kafka.NoOffset
		}
	}
	return starts
}

// apply replaces the offset 0 in an OffsetFetch response with the log start offset. If that is unknown, it sets
// UNSTABLE_OFFSET_COMMIT so that the consumer retries.
func (b restartOffsets) apply(topics []wire.OffsetFetchResponseGroupTopic) {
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
