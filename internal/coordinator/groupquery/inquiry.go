package groupquery

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/groupretention"
)

// Inquiry builds one FindPositions request per coordinating broker for a list of questions about committed offsets,
// and collects the responses. It does no I/O.
type Inquiry struct {
	Requests map[kafka.BrokerID]*wire.FindPositionsRequest
	// Answers has one entry per question, with one position for each group of the question. A position stays marked
	// as unanswered until AddResponse fills it in.
	Answers [][]groupretention.GroupOffset
	// slots holds, for each group, pointers to the group's positions in Answers, in the order of the group's
	// partitions in the request.
	slots map[string][]*groupretention.GroupOffset
}

// NewInquiry looks up each group's coordinator in the metadata image, and builds the requests for the questions.
func NewInquiry(image *meta.Image, questions []groupretention.OffsetQuery) *Inquiry {
	x := &Inquiry{Requests: map[kafka.BrokerID]*wire.FindPositionsRequest{}, Answers: groupretention.Unanswered(questions),
		slots: map[string][]*groupretention.GroupOffset{}}
	var groups []string
	partitions := map[string][]wire.FindPositionsRequestGroupPartition{}
	for i, q := range questions {
		for k, group := range q.Groups {
			if x.slots[group] == nil {
				groups = append(groups, group)
			}
			x.slots[group] = append(x.slots[group], &x.Answers[i][k])
			partitions[group] = append(partitions[group],
				wire.FindPositionsRequestGroupPartition{TopicID: q.ID.TopicID, Partition: int32(q.ID.Partition)})
		}
	}
	offsets := image.TopicByName(kafka.OffsetsTopic)
	for _, group := range groups {
		if offsets == nil { // without __consumer_offsets, no group exists yet
			x.addGroup(group, wire.FindPositionsResponseGroup{})
			continue
		}
		shard := offsets.Partitions[groupsvc.PartitionOf(group, len(offsets.Partitions))]
		if shard.Leader == kafka.NoBroker {
			continue
		}
		if x.Requests[shard.Leader] == nil {
			x.Requests[shard.Leader] = &wire.FindPositionsRequest{}
		}
		q := x.Requests[shard.Leader]
		q.Groups = append(q.Groups,
			wire.FindPositionsRequestGroup{Group: group, CoordinatorEpoch: int32(shard.LeaderEpoch), Partitions: partitions[group]})
	}
	return x
}

// AddResponse stores the response of the broker `from` in Answers. It may be called concurrently for different
// brokers.
func (x *Inquiry) AddResponse(from kafka.BrokerID, response *wire.FindPositionsResponse) {
	asked := x.Requests[from].Groups
	if response.ErrorCode != 0 || len(response.Groups) != len(asked) {
		return
	}
	for i, answer := range response.Groups {
		x.addGroup(asked[i].Group, answer)
	}
}

func (x *Inquiry) addGroup(group string, answer wire.FindPositionsResponseGroup) {
	slots := x.slots[group]
	if answer.ErrorCode != 0 || answer.Exists && len(answer.Positions) != len(slots) {
		return
	}
	for i, p := range slots {
		switch {
		case !answer.Exists:
			p.Status = groupretention.NoGroup
		case answer.Positions[i].Offset < 0:
			p.Status = groupretention.NoOffset
		default:
			p.Status = groupretention.Committed
			p.Offset, p.Epoch = kafka.Offset(answer.Positions[i].Offset), kafka.LeaderEpoch(answer.Positions[i].LeaderEpoch)
		}
	}
}
