package api

// Before a group's offsets are told or replaced, those whose log may have lost records are checked against it. That is rare, and
// happens in the reader of the connection.
//
// Deviations from Apache Kafka:
//   - An offset beyond the place where a recovery has cut the log goes back to that place.
//   - While the partition's leader cannot be asked about such an offset, an OffsetFetch that names the partition gets
//     UNSTABLE_OFFSET_COMMIT, also without RequireStable.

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
