//go:build rig

package compact_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// A leader whose followers are down gets new values for all keys, in closed segments. It truncates them when it
// returns as a follower, and must still have the old values. The fault campaigns cannot show this, because their
// writers would resend the new values.
func TestUncommittedRecordsSupersedeNothing(t *testing.T) {
	t.Parallel()
	began, seed := time.Now(), rig.Seed(t)
	topic, tp := eager()[0], kafka.TopicPartition{Topic: "table"}
	topic.Partitions = 1
	// The long session timeout keeps the leader in place while the other brokers are down.
	s := newStage(t, cluster.Options{Set: []string{withoutPause, "broker.session.timeout.ms=6000"}}, nil, []rig.Topic{topic})
	s.write(seed, writerProfiles()...)
	must(t, s.load.Go(2000, waitTimeout), s.load.Pause(waitTimeout))
	old, err := s.WaitPartition(waitTimeout, tp, "a leader", func(p cluster.Partition) bool { return p.Leader > 0 })
	must(t, err)
	leader, followers := s.Node(old.Leader), s.Others(old.Leader)
	hasty := rig.NewClient(t, leader.Place.Addr, kgo.DefaultProduceTopic(tp.Topic),
		kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10))
	committed, err := endWithoutAWrite(hasty, tp)
	must(t, err)

	for _, n := range followers {
		s.count(n)
		n.Kill()
	}
	for key := range 1000 {
		hasty.Produce(t.Context(), &kgo.Record{Key: fmt.Append(nil, "key-", key), Value: make([]byte, 200)}, nil)
	}
	_, err = s.WaitPartition(waitTimeout, tp, "six segments that only the leader has", func(p cluster.Partition) bool {
		own, _ := p.On(leader.ID)
		return own.Durable == committed+1000 && own.HighWatermark == committed
	})
	must(t, err)
	hasty.Close()
	time.Sleep(time.Second) // twenty cleaner backoff intervals
	s.count(leader)
	leader.Kill()

	must(t, followers[0].Launch(), followers[1].Launch())
	must(t, s.WaitLeader(waitTimeout, tp, leader.ID, followers[0]), s.heal(), s.load.Go(1000, waitTimeout), s.audit())
	s.found.mustHold(t)
	rig.Record(t, s.found.result("a leader closes segments of records that are never committed: the values before them stay", seed, began))
}

// endWithoutAWrite returns the partition's end offset. As a side effect, the client learns the partition's leader.
func endWithoutAWrite(cl *kgo.Client, tp kafka.TopicPartition) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, tp.Topic)
	end, _ := ends.Lookup(tp.Topic, int32(tp.Partition))
	return end.Offset, errors.Join(err, ends.Error())
}

// must fails the test immediately if any of the errors is not nil.
func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
