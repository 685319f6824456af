package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// shareRig is a cluster with the topic "jobs", led by broker 1, and the share group "work", which reads the topic
// from the beginning.
type shareRig struct {
	*txnFlock
	adm *kadm.Client
}

func shareRigOf(f *txnFlock) shareRig { return shareRig{f, kadm.NewClient(f.admin)} }

func withShareRig(t *testing.T, brokers int, settings []string, test func(y shareRig)) {
	bubble(t, func(t *testing.T) {
		y := shareRig{txnFlock: newTxnFlock(t, 2, brokers, append(settings, "log.retention.check.interval.ms", "1000")...)}
		for _, b := range y.boxes {
			b.ground.Disk.SetCapacity(4 << 30)
			b.said = &journal{}
		}
		y.doors = true
		y.begin()
		y.adm = kadm.NewClient(y.admin)
		y.createOn(y.admin, "jobs", 1, map[int]string{1: "1", 3: "2"}[brokers], []int32{1, 2, 3}[:brokers]...)
		y.setGroup("share.auto.offset.reset", "earliest")
		test(y)
	})
}

func (y shareRig) alter(kind kmsg.ConfigResourceType, name, key, value string) {
	y.t.Helper()
	q := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind,
		ResourceName: name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}
	if r := request[*kmsg.IncrementalAlterConfigsResponse](y.t, y.admin, q).Resources[0]; r.ErrorCode != 0 {
		y.t.Fatalf("set %s: %s", key, *r.ErrorMessage)
	}
	<-time.After(time.Second) // until every broker has the new setting
}

func (y shareRig) setGroup(key, value string) {
	y.alter(kmsg.ConfigResourceTypeGroupConfig, "work", key, value)
}

func (y shareRig) setTopic(topic, key, value string) {
	y.alter(kmsg.ConfigResourceTypeTopic, topic, key, value)
}

func (y shareRig) createDLQ(replicas ...int32) {
	y.createOn(y.admin, "dlq.work", 1, fmt.Sprint(min(2, len(replicas))), replicas...)
	y.setTopic("dlq.work", config.DeadLettersKey, "true")
}

// fill writes one batch of n records to "jobs", with the keys k0, k1 and so on.
func (y shareRig) fill(n int) {
	y.t.Helper()
	c := y.client(kgo.ManualFlushing())
	defer c.Close()
	for i := range n {
		c.Produce(y.t.Context(), &kgo.Record{Topic: "jobs", Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, i),
			Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("t")}, {Key: "__dlq.errors.offset", Value: []byte("99")}}}, nil)
	}
	if err := c.Flush(y.t.Context()); err != nil {
		y.t.Fatal(err)
	}
}

// addPartition adds a second partition to "jobs", and writes `records` records to it.
func (y shareRig) addPartition(records int) {
	y.t.Helper()
	if _, err := y.adm.CreatePartitions(y.t.Context(), 1, "jobs"); err != nil {
		y.t.Fatal(err)
	}
	c := y.client()
	defer c.Close()
	y.produce(c, "jobs", 1, 0, records)
	<-time.After(time.Second)
}

// figures returns the share group's statistics for a partition of "jobs", waiting until the leader reports them.
// They are zero if the share-partition has no state.
func (y shareRig) figures(partition int32) (f wire.QueueFigures) {
	y.t.Helper()
	y.within(30*time.Second, "the leader tells the figures", func() bool {
		l := y.stranger(y.coordinatorOfWork())
		defer l.close()
		answer := ask[*kmsg.DescribeShareGroupOffsetsResponse](l, &kmsg.DescribeShareGroupOffsetsRequest{Version: 1,
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "work",
				Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "jobs", Partitions: []int32{partition}}}}}})
		var ours wire.DescribeShareGroupOffsetsResponse
		if err := ours.Decode(answer.AppendTo(nil), 1); err != nil || ours.Groups[0].ErrorCode != 0 {
			return false
		}
		p := ours.Groups[0].Topics[0].Partitions[0]
		f = p.Queue
		return f.Known || p.StartOffset < 0
	})
	return f
}

func (y shareRig) coordinatorOfWork() *box { return y.flock.coordinator(y.admin, "work") }

// wantFigures checks the start offset and all non-zero counts of the share-partition jobs-0.
func (y shareRig) wantFigures(want string) {
	y.t.Helper()
	<-time.After(time.Second)
	f := y.figures(0)
	got := fmt.Sprint("start ", f.Start)
	names := []string{"waiting", "in flight", "archiving", "accepted", "letters", "given up", "expired"}
	for i, n := range []int64{f.Waiting, f.InFlight, f.Archiving, f.Accepted, f.DeadLetters, f.GivenUp, f.Expired} {
		if n != 0 {
			got += fmt.Sprint(", ", names[i], " ", n)
		}
	}
	if got != want {
		y.t.Fatalf("the queue has %s; want %s", got, want)
	}
}

func (y shareRig) seek(to int64) kafka.ErrorCode {
	q := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "work", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "jobs",
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: to}}}}}
	answer := y.alterShareOffsets(q)
	if answer.ErrorCode != 0 {
		return kafka.ErrorCode(answer.ErrorCode)
	}
	return kafka.ErrorCode(answer.Topics[0].Partitions[0].ErrorCode)
}

// shareConsumer is a share consumer that sends raw requests to the leader of one partition of "jobs".
type shareConsumer struct {
	shareRig
	*line
	id        string
	topic     [16]byte
	partition int32
	epoch     int32
}

func (y shareRig) joinConsumer(id string) *shareConsumer {
	y.t.Helper()
	h := &shareConsumer{shareRig: y, id: id}
	h.topic = h.heartbeat(0).Assignment.TopicPartitions[0].TopicID
	h.connect()
	return h
}

func (h *shareConsumer) heartbeat(epoch int32) (out *kmsg.ShareGroupHeartbeatResponse) {
	h.shareRig.t.Helper()
	h.within(20*time.Second, "a heartbeat succeeds", func() bool {
		q := &kmsg.ShareGroupHeartbeatRequest{GroupID: "work", MemberID: h.id, MemberEpoch: epoch, SubscribedTopicNames: []string{"jobs"}}
		var err error
		out, err = q.RequestWith(h.shareRig.t.Context(), h.admin)
		return err == nil && out.ErrorCode == 0
	})
	return out
}

// connect opens a connection to the partition's leader for a new share session.
func (h *shareConsumer) connect() {
	h.line, h.epoch = h.stranger(h.leader(h.admin, "jobs", h.partition)), 0
	h.shareRig.t.Cleanup(h.line.close)
}

func (h *shareConsumer) fetchRequest(records int32) *kmsg.ShareFetchRequest {
	h.epoch++
	return &kmsg.ShareFetchRequest{Version: 2, GroupID: new("work"), MemberID: &h.id, ShareSessionEpoch: h.epoch - 1,
		MaxWaitMillis: 2000, MinBytes: 1, MaxBytes: 50 << 20, MaxRecords: records, ShareAcquireMode: 1,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: h.topic,
			Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: h.partition}}}}}
}

// acquired formats the acquired records of a response as "FIRST-LASTxDELIVERIES", such as "0-4x1 7-7x2", or returns
// the response's error.
func acquired(answer *kmsg.ShareFetchResponse) string {
	if answer.ErrorCode != 0 {
		return kafka.ErrorCode(answer.ErrorCode).Error()
	}
	p := answer.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return kafka.ErrorCode(p.ErrorCode).Error()
	}
	var list []string
	for _, r := range p.AcquiredRecords {
		list = append(list, fmt.Sprintf("%d-%dx%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
	}
	return strings.Join(list, " ")
}

func (h *shareConsumer) fetch(records int32) string {
	h.shareRig.t.Helper()
	return acquired(ask[*kmsg.ShareFetchResponse](h.line, h.fetchRequest(records)))
}

func (h *shareConsumer) gets(records int32, want string) {
	h.shareRig.t.Helper()
	if got := h.fetch(records); got != want {
		h.shareRig.t.Fatalf("%s gets %q, want %q", h.id, got, want)
	}
}

func (h *shareConsumer) acks(verdict sharepartition.AckType, first, last int64, want kafka.ErrorCode) {
	h.shareRig.t.Helper()
	h.epoch++
	batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
		{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{verdict}}}
	answer := ask[*kmsg.ShareAcknowledgeResponse](h.line, &kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: new("work"), MemberID: &h.id,
		ShareSessionEpoch: h.epoch - 1, IsRenewAck: verdict == sharepartition.Renew,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: h.topic,
			Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: h.partition, AcknowledgementBatches: batches}}}}})
	code := answer.ErrorCode
	if code == 0 {
		code = answer.Topics[0].Partitions[0].ErrorCode
	}
	if kafka.ErrorCode(code) != want {
		h.shareRig.t.Fatalf("%s says %d of %d-%d, and gets %v; want %v", h.id, verdict, first, last, kafka.ErrorCode(code), want)
	}
}

func (h *shareConsumer) accepts(first, last int64) {
	h.shareRig.t.Helper()
	h.acks(sharepartition.Accept, first, last, kafka.ErrNone)
}

// crash closes the consumer's connection without ending the session, and reconnects.
func (h *shareConsumer) crash() {
	h.close()
	<-time.After(time.Second)
	h.connect()
}
