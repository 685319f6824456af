package groupquery

import (
	"context"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// byLeader groups truncation checks by the leader of their partition. Partitions without a leader are omitted.
func byLeader(image *meta.Image, checks []group.TruncationCheck) map[kafka.BrokerID][]group.TruncationCheck {
	led := map[kafka.BrokerID][]group.TruncationCheck{}
	for _, d := range checks {
		if p, ok := image.Partition(d.ID); ok && p.Leader != kafka.NoBroker {
			led[p.Leader] = append(led[p.Leader], d)
		}
	}
	return led
}

func truncationRequest(checks []group.TruncationCheck) *wire.FindCutsRequest {
	q := &wire.FindCutsRequest{}
	for _, d := range checks {
		q.Partitions = append(q.Partitions, wire.FindCutsRequestPartition{TopicID: d.ID.TopicID, Partition: int32(d.ID.Partition),
			LeaderEpoch: int32(d.OffsetEpoch), CurrentLeaderEpoch: int32(d.CurrentEpoch)})
	}
	return q
}

// truncationResults pairs each truncation check with the epoch end offset from the leader's response. Checks that
// the leader could not answer are omitted.
func truncationResults(checks []group.TruncationCheck, response *wire.FindCutsResponse) (results []group.TruncationResult) {
	if len(response.Ends) != len(checks) {
		return nil
	}
	for i, end := range response.Ends {
		if end >= 0 {
			results = append(results, group.TruncationResult{TruncationCheck: checks[i], End: kafka.Offset(end)})
		}
	}
	return results
}

// withStarts asks the leaders for the log start offsets and adds them to the truncation results. A result is
// omitted if its log start offset could not be obtained.
func (a *Querier) withStarts(ctx context.Context, results []group.TruncationResult) (complete []group.TruncationResult) {
	ids := make([]kafka.TopicIDPartition, len(results))
	for i := range results {
		ids[i] = results[i].ID
	}
	starts := a.Starts(ctx, a.Image(), ids)
	for _, result := range results {
		if start, known := starts[result.ID]; known {
			result.Start = start
			complete = append(complete, result)
		}
	}
	return complete
}

func (a *Querier) handleTruncations(q *wire.FindCutsRequest) *wire.FindCutsResponse {
	response := &wire.FindCutsResponse{Ends: make([]int64, len(q.Partitions))}
	for i, x := range q.Partitions {
		response.Ends[i] = int64(kafka.NoOffset)
		p, _ := a.Partitions.ByID(x.TopicID, kafka.PartitionIndex(x.Partition))
		if p == nil {
			continue
		}
		if end, code := p.EndOfEpoch(kafka.LeaderEpoch(x.LeaderEpoch), kafka.LeaderEpoch(x.CurrentLeaderEpoch)); code == kafka.ErrNone {
			response.Ends[i] = int64(end.End)
		}
	}
	return response
}
