package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
)

// addedMax is the number of partitions up to which the topic of beginAddedPartitions grows.
const addedMax = 8

// beginAddedPartitions adds partitions to a topic and writes to them at once, while one group of each protocol reads
// the topic with auto.offset.reset=latest. Both groups have committed before, so they must skip no record.
func beginAddedPartitions(w *world) func() {
	s := w.main.newStream("growing", 1)
	judges := []func(){s.readFromLatest("latest-classic"), s.readFromLatest("latest-consumer", kgo.ServerSideBalancer())}
	w.repeat("added partitions", 8*time.Second, func(dice *rand.Rand) {
		if s.partitions < addedMax {
			s.addPartition(dice)
		}
		for p := s.partitions - 1; p >= 0; p-- { // Records in the old partitions make the groups commit there.
			s.writeOne(p, dice)
		}
	})
	return func() {
		s.judge()
		for _, judge := range judges {
			judge()
		}
		if s.partitions > 1 {
			w.meet("added-partitions")
		}
	}
}

func (s *stream) addPartition(dice *rand.Rand) {
	count := int(s.partitions) + 1
	s.site.operate(fmt.Sprintf("grow %s to %d partitions", s.topic, count), dice, func(ctx context.Context, c *ops.Conn) error {
		grown, err := kadm.NewClient(c.Client).UpdatePartitions(ctx, count, s.topic)
		if err != nil || errors.Is(grown.Error(), kerr.InvalidPartitions) { // An earlier attempt has added the partition.
			return err
		}
		return grown.Error()
	})
	s.partitions++
}

// writeOne writes one record to a partition. It tries again with a new client if the client has got its metadata
// from a broker that does not know the partition yet.
func (s *stream) writeOne(partition int32, dice *rand.Rand) {
	s.w.insist(fmt.Sprintf("write to %s-%d", s.topic, partition), func(ctx context.Context) error {
		c := s.site.producer()
		defer c.Close()
		e, r := s.next(s.newWriter(), partition, dice)
		if err := c.ProduceSync(ctx, r).FirstErr(); err != nil {
			return err
		}
		s.acknowledge(e, r.Offset)
		return nil
	})
}

// readFromLatest commits the offset 0 in partition 0 for a group, and then lets a member with
// auto.offset.reset=latest repeatedly join and leave. The returned check demands that the group gets every record.
func (s *stream) readFromLatest(group string, more ...kgo.Opt) (judge func()) {
	w, done := s.w, newWork()
	s.newBookmark(group).advance()
	options := append([]kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(s.topic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.MetadataMaxAge(5 * time.Second),
		kgo.SessionTimeout(6 * time.Second), kgo.RebalanceTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second)}, more...)
	member := s.member(group, done, options)
	w.repeat("member of "+group, 3*time.Second, func(dice *rand.Rand) {
		ctx, cancel := context.WithTimeout(w.loading, between(dice, 2*time.Second, 30*time.Second))
		defer cancel()
		member(ctx)
	})
	return func() {
		w.during(member, func() {
			w.insist("group "+group+" skips no record",
				func(context.Context) error { return done.covers(s.acknowledgedBefore(time.Now())) })
		})
	}
}
