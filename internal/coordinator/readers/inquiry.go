package readers

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/unread"
)

// Inquiry is one request for each broker that coordinates a group of some questions. It does no I/O.
type Inquiry struct {
	Requests map[kafka.BrokerID]*wire.FindPositionsRequest
	// Answers has an entry for each question. A position is silent until Take has heard of it.
	Answers [][]unread.Position
	// places are where each group's positions go, in the order of its partitions in the request.
	places map[string][]*unread.Position
}

// NewInquiry finds the coordinators in an image.
func NewInquiry(image *meta.Image, questions []unread.Question) *Inquiry {
	x := &Inquiry{Requests: map[kafka.BrokerID]*wire.FindPositionsRequest{}, Answers: unread.Unanswered(questions),
		places: map[string][]*unread.Position{}}
	var groups []string
	partitions := map[string][]wire.FindPositionsRequestGroupPartition{}
	for i, q := range questions {
		for k, group := range q.Groups {
			if x.places[group] == nil {
				groups = append(groups, group)
			}
			x.places[group] = append(x.places[group], &x.Answers[i][k])
			partitions[group] = append(partitions[group],
				wire.FindPositionsRequestGroupPartition{TopicID: q.ID.TopicID, Partition: int32(q.ID.Partition)})
		}
	}
	offsets := image.TopicByName(kafka.OffsetsTopic)
	for _, group := range groups {
		if offsets == nil { // no group has ever looked for its coordinator
			x.take(group, wire.FindPositionsResponseGroup{})
			continue
		}
		home := offsets.Partitions[coord.PartitionOf(group, len(offsets.Partitions))]
		if home.Leader == kafka.NoBroker {
			continue
		}
		if x.Requests[home.Leader] == nil {
			x.Requests[home.Leader] = &wire.FindPositionsRequest{}
		}
		q := x.Requests[home.Leader]
		q.Groups = append(q.Groups,
			wire.FindPositionsRequestGroup{Group: group, CoordinatorEpoch: int32(home.LeaderEpoch), Partitions: partitions[group]})
	}
	return x
}

// Take takes a broker's response. Those of different brokers may be taken side by side.
func (x *Inquiry) Take(from kafka.BrokerID, response *wire.FindPositionsResponse) {
	asked := x.Requests[from].Groups
	if response.ErrorCode != 0 || len(response.Groups) != len(asked) {
		return
	}
	for i, answer := range response.Groups {
		x.take(asked[i].Group, answer)
	}
}

func (x *Inquiry) take(group string, answer wire.FindPositionsResponseGroup) {
	places := x.places[group]
	if answer.ErrorCode != 0 || answer.Exists && len(answer.Positions) != len(places) {
		return
	}
	for i, p := range places {
		switch {
		case !answer.Exists:
			p.Standing = unread.NoGroup
		case answer.Positions[i].Offset < 0:
			p.Standing = unread.NoOffset
		default:
			p.Standing = unread.Committed
			p.Offset, p.Epoch = kafka.Offset(answer.Positions[i].Offset), kafka.LeaderEpoch(answer.Positions[i].LeaderEpoch)
		}
	}
}
