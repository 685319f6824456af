package shares_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These are the acknowledge types of the share group protocol.
const (
	gap int8 = iota
	accept
	release
	reject
	renew
)

type ack = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

func acks(first, last int64, types ...int8) ack {
	return ack{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// member is a share consumer of the scenario's topic, with its own connection.
type member struct {
	*conn
	id      string
	epoch   int32 // member epoch
	session int32 // share session epoch of the next request
}

func (s *stage) member(name string) *member {
	return &member{conn: s.connect(), id: s.name + "-" + name}
}

// join adds a member to the share group and waits until the member has an assignment.
func (s *stage) join(name string) *member {
	m := s.member(name)
	if got := m.heartbeat(0, s.name); !strings.HasPrefix(got, ok) {
		s.t.Fatalf("%s joins: %s", name, got)
	}
	s.t.Cleanup(func() { s.member(name).heartbeat(-1) })
	m.awaitAssignment(2)
	return m
}

// worker returns a new member that has opened a share session for partition 0. The partition must be empty, so that
// no record is acquired.
func (s *stage) worker(name string) *member {
	m := s.join(name)
	if got := m.fetch(); got != "nothing" {
		s.t.Fatalf("%s opens a session: %s", name, got)
	}
	return m
}

func (m *member) awaitAssignment(partitions int) {
	m.s.await(m.id+" has its partitions", func() bool {
		m.heartbeat(m.epoch)
		for _, d := range m.s.described(m.s.name).Members {
			if d.MemberID == m.id {
				n := 0
				for _, t := range d.Assignment.TopicPartitions {
					n += len(t.Partitions)
				}
				return n == partitions || n > 0 && len(m.s.described(m.s.name).Members) > 1
			}
		}
		return false
	})
	m.heartbeat(m.epoch)
}

func (m *member) heartbeat(epoch int32, topics ...string) string {
	return m.beat(&kmsg.ShareGroupHeartbeatRequest{GroupID: m.s.name, MemberID: m.id, MemberEpoch: epoch, SubscribedTopicNames: topics})
}

func (m *member) beat(q *kmsg.ShareGroupHeartbeatRequest) string {
	q.Version = 1
	r := ask[*kmsg.ShareGroupHeartbeatResponse](m.conn, q)
	if r.ErrorCode != 0 {
		return code(r.ErrorCode)
	}
	if m.epoch = r.MemberEpoch; m.epoch <= 0 {
		return fmt.Sprint("ok, epoch ", m.epoch)
	}
	return fmt.Sprintf("ok, every %d ms", r.HeartbeatIntervalMillis)
}

// A change modifies the default ShareFetch request.
type change func(*kmsg.ShareFetchRequest)

func atEpoch(e int32) change { return func(q *kmsg.ShareFetchRequest) { q.ShareSessionEpoch = e } }

func atMost(n int32) change {
	return func(q *kmsg.ShareFetchRequest) { q.MaxRecords, q.BatchSize = n, n }
}

func exactly(n int32) change {
	return func(q *kmsg.ShareFetchRequest) { q.MaxRecords, q.BatchSize, q.ShareAcquireMode = n, n, 1 }
}

func with(batches ...ack) change {
	return func(q *kmsg.ShareFetchRequest) { q.Topics[0].Partitions[0].AcknowledgementBatches = batches }
}

func of(topic [16]byte, partitions ...int32) change {
	return func(q *kmsg.ShareFetchRequest) {
		q.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topic}}
		for _, p := range partitions {
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
		}
	}
}

func forgetting(partition int32) change {
	return func(q *kmsg.ShareFetchRequest) {
		q.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: q.Topics[0].TopicID, Partitions: []int32{partition}}}
	}
}

func inGroup(name string) change { return func(q *kmsg.ShareFetchRequest) { q.GroupID = &name } }

func unnamed(q *kmsg.ShareFetchRequest)   { q.Topics = nil }
func version1(q *kmsg.ShareFetchRequest)  { q.Version = 1 }
func renewFlag(q *kmsg.ShareFetchRequest) { q.IsRenewAck = true }

// renewing sets up a ShareFetch the way the Java client sends it with lock renewals.
func renewing(q *kmsg.ShareFetchRequest) {
	q.IsRenewAck, q.MaxWaitMillis, q.MinBytes, q.MaxBytes, q.MaxRecords = true, 0, 0, 0, 0
}

func (m *member) request(changes []change) *kmsg.ShareFetchRequest {
	q := &kmsg.ShareFetchRequest{Version: 2, GroupID: &m.s.name, MemberID: &m.id, ShareSessionEpoch: m.session,
		MaxWaitMillis: 700, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500}
	for _, c := range append([]change{of(m.s.topic, 0)}, changes...) {
		c(q)
	}
	return q
}

// fetch sends a ShareFetch and describes the acquired records. For example, "0-4 #2" is five records at their
// second delivery.
func (m *member) fetch(changes ...change) string {
	q := m.request(changes)
	return m.fetched(q, ask[*kmsg.ShareFetchResponse](m.conn, q))
}

func (m *member) fetched(q *kmsg.ShareFetchRequest, r *kmsg.ShareFetchResponse) string {
	if r.ErrorCode != 0 {
		return "all: " + code(r.ErrorCode)
	}
	m.session = q.ShareSessionEpoch + 1
	var parts []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			said := ranges(p.AcquiredRecords)
			if len(said) > 0 && len(p.Records) == 0 {
				said = append(said, "without records")
			}
			if p.ErrorCode != 0 {
				said = append(said, code(p.ErrorCode))
			}
			if p.AcknowledgeErrorCode != 0 {
				said = append(said, "acknowledgement "+code(p.AcknowledgeErrorCode))
			}
			if len(said) > 0 {
				parts = append(parts, ofPartition(p.Partition, list(said)))
			}
		}
	}
	slices.Sort(parts)
	return list(parts)
}

func ofPartition(p int32, text string) string {
	if p == 0 {
		return text
	}
	return fmt.Sprintf("p%d %s", p, text)
}

// ranges formats acquired ranges. It merges adjacent ranges with the same delivery count, because applications do
// not see where a broker splits them.
func ranges(acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) (texts []string) {
	for i := 0; i < len(acquired); i++ {
		a := acquired[i]
		for i+1 < len(acquired) && acquired[i+1].FirstOffset == a.LastOffset+1 && acquired[i+1].DeliveryCount == a.DeliveryCount {
			i++
			a.LastOffset = acquired[i].LastOffset
		}
		texts = append(texts, fmt.Sprintf("%d-%d #%d", a.FirstOffset, a.LastOffset, a.DeliveryCount))
	}
	return texts
}

// ack sends a ShareAcknowledge for partition 0.
func (m *member) ack(batches ...ack) string { return m.acknowledge(with(batches...)) }

// acknowledge sends a ShareAcknowledge with the fields that a ShareFetch with these changes would have.
func (m *member) acknowledge(changes ...change) string {
	f := m.request(changes)
	q := &kmsg.ShareAcknowledgeRequest{Version: f.Version, GroupID: f.GroupID, MemberID: f.MemberID,
		ShareSessionEpoch: f.ShareSessionEpoch, IsRenewAck: f.IsRenewAck}
	for _, t := range f.Topics {
		topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			partition := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Partition}
			for _, b := range p.AcknowledgementBatches {
				partition.AcknowledgementBatches = append(partition.AcknowledgementBatches,
					kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
			}
			topic.Partitions = append(topic.Partitions, partition)
		}
		q.Topics = append(q.Topics, topic)
	}
	r := ask[*kmsg.ShareAcknowledgeResponse](m.conn, q)
	if r.ErrorCode != 0 {
		return "all: " + code(r.ErrorCode)
	}
	m.session = q.ShareSessionEpoch + 1
	var parts []string
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			parts = append(parts, ofPartition(p.Partition, code(p.ErrorCode)))
		}
	}
	slices.Sort(parts)
	return list(parts)
}

// leave closes the share session, leaves the group and closes the connection.
func (m *member) leave() {
	m.acknowledge(unnamed, atEpoch(-1))
	m.heartbeat(-1)
	m.s.must(m.Close())
	settle()
}
