package labcluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// earliest is the ListOffsets timestamp that requests the log start offset.
const earliest = -2

// member is a consumer with a group: it commits the offsets that it has read and resumes from them.
type member struct {
	reader
	group string
}

func (m *member) run(ctx context.Context) {
	defer m.close()
	for m.pause(ctx) {
		if m.tally.isStopped() {
			continue
		}
		if m.findLeader(); m.leader != kafka.NoBroker {
			_ = m.follow(ctx) // The loop retries after any error.
			m.tally.reading(kafka.NoBroker)
		}
	}
}

// follow consumes from the committed offset until a request fails or the consumer is told to stop.
func (m *member) follow(ctx context.Context) error {
	next, err := m.committed()
	for err == nil && ctx.Err() == nil && !m.tally.isStopped() {
		var records []LogRecord
		if records, err = m.fetch(m.leader, next); errors.Is(err, kafka.ErrOffsetOutOfRange) {
			next, err = m.logStart() // Behave like auto.offset.reset=earliest.
			continue
		}
		if err != nil {
			break
		}
		m.tally.reading(m.leader)
		if len(records) == 0 {
			continue
		}
		m.tally.found(false, records)
		next = records[len(records)-1].Offset + 1
		for m.commit(next) != nil { // Retry until the commit succeeds, or these records would be read twice.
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
	resp, err := request[*kmsg.FindCoordinatorResponse](m.client, m.next(), q, slowLimit)
	if err != nil {
		return kafka.NoBroker, err
	}
	return kafka.BrokerID(resp.NodeID), errorOf(resp.ErrorCode)
}

// committed fetches the group's committed offset. It returns 0 if the group has none.
func (m *member) committed() (kafka.Offset, error) {
	at, err := m.coordinator()
	if err != nil {
		return 0, err
	}
	q := kmsg.NewPtrOffsetFetchRequest()
	q.Version, q.Group, q.Topics = 5, m.group, []kmsg.OffsetFetchRequestTopic{{Topic: Topic, Partitions: []int32{0}}}
	resp, err := request[*kmsg.OffsetFetchResponse](m.client, at, q, slowLimit)
	if err != nil {
		return 0, err
	}
	if resp.ErrorCode != 0 || len(resp.Topics) == 0 {
		return 0, errorOf(resp.ErrorCode)
	}
	p := resp.Topics[0].Partitions[0]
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
	resp, err := request[*kmsg.OffsetCommitResponse](m.client, at, q, slowLimit)
	if err != nil {
		return err
	}
	return errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}

func (m *member) logStart() (kafka.Offset, error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = earliest
	q := kmsg.NewPtrListOffsetsRequest()
	q.Version = 2
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := request[*kmsg.ListOffsetsResponse](m.client, m.leader, q, slowLimit)
	if err != nil {
		return 0, err
	}
	got := resp.Topics[0].Partitions[0]
	return kafka.Offset(got.Offset), errorOf(got.ErrorCode)
}
