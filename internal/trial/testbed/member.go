package testbed

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// earliest asks ListOffsets for the log start.
const earliest = -2

// member is a reader that keeps its place as a consumer does: it commits what it has read, and goes on from there.
type member struct {
	reader
	group string
}

func (m *member) run(ctx context.Context) {
	defer m.close()
	for m.pause(ctx) {
		if m.tally.staysAway() {
			continue
		}
		if m.findLeader(); m.leader != kafka.NoBroker {
			_ = m.follow(ctx) // whatever has failed is tried again
			m.tally.reading(kafka.NoBroker)
		}
	}
}

// follow reads until something fails, or the reader is sent away.
func (m *member) follow(ctx context.Context) error {
	next, err := m.committed()
	for err == nil && ctx.Err() == nil && !m.tally.staysAway() {
		var cells []Cell
		if cells, err = m.fetch(m.leader, next); errors.Is(err, kafka.ErrOffsetOutOfRange) {
			next, err = m.logStart() // as with auto.offset.reset=earliest
			continue
		}
		if err != nil {
			break
		}
		m.tally.reading(m.leader)
		if len(cells) == 0 {
			continue
		}
		m.tally.found(false, cells)
		next = cells[len(cells)-1].Offset + 1
		for m.commit(next) != nil { // or it would read these records twice
			if !m.pause(ctx) {
				return ctx.Err()
			}
		}
	}
	return err
}

func (m *member) coordinator() (kafka.BrokerID, error) {
	q := kmsg.NewPtrFindCoordinatorRequest()
	q.Version, q.CoordinatorKey = 2, m.group
	answer, err := ask[*kmsg.FindCoordinatorResponse](m.client, m.next(), q, slowLimit)
	if err != nil {
		return kafka.NoBroker, err
	}
	return kafka.BrokerID(answer.NodeID), errorOf(answer.ErrorCode)
}

// committed is 0 for a group without an offset.
func (m *member) committed() (kafka.Offset, error) {
	at, err := m.coordinator()
	if err != nil {
		return 0, err
	}
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Version, q.Group, q.Topics = 5, m.group, []kmsg.OffsetFetchRequestTopic{{Topic: Topic, Partitions: []int32{0}}}
	answer, err := ask[*kmsg.OffsetFetchResponse](m.client, at, q, slowLimit)
	if err != nil {
		return 0, err
	}
	if answer.ErrorCode != 0 || len(answer.Topics) == 0 {
		return 0, errorOf(answer.ErrorCode)
	}
	p := answer.Topics[0].Partitions[0]
	return kafka.Offset(max(0, p.Offset)), errorOf(p.ErrorCode)
}

func (m *member) commit(next kafka.Offset) error {
	at, err := m.coordinator()
	if err != nil {
		return err
	}
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = int64(next)
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Version, q.Group = 7, m.group
	q.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: Topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	answer, err := ask[*kmsg.OffsetCommitResponse](m.client, at, q, slowLimit)
	if err != nil {
		return err
	}
	return errorOf(answer.Topics[0].Partitions[0].ErrorCode)
}

func (m *member) logStart() (kafka.Offset, error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = earliest
	q := kmsg.NewPtrListOffsetsRequest()
	q.Version = 2
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	answer, err := ask[*kmsg.ListOffsetsResponse](m.client, m.leader, q, slowLimit)
	if err != nil {
		return 0, err
	}
	got := answer.Topics[0].Partitions[0]
	return kafka.Offset(got.Offset), errorOf(got.ErrorCode)
}
