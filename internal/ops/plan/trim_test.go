package plan

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
)

func TestTrim_NeedsOnlyTheLeadersOfItsPartitions(t *testing.T) {
	ask := func(context.Context, ...string) (kadm.ListedOffsets, error) {
		return kadm.ListedOffsets{"t": {0: {}}}, &kadm.ShardErrors{}
	}
	for _, partitions := range [][]int32{{0}, {0, 1}, nil} {
		if _, err := (TrimRequest{Topic: "t", Partitions: partitions}).list(t.Context(), ask); (err == nil) != (len(partitions) == 1) {
			t.Errorf("-p %v: failed: %t", partitions, err != nil)
		}
	}
}

func TestTrim_NeverPassesAnOpenTransaction(t *testing.T) {
	const end, stable = 10, 7
	step := TrimStep{Start: 2, Target: end}
	if got, err := (TrimRequest{}).limit(step, end, stable); err != nil || got.Records() != 5 || !got.StopsAtTransaction {
		t.Errorf("up to the end: %+v, %v", got, err)
	}
	for offset, isRefused := range map[int64]bool{stable: false, stable + 1: true, end + 1: true} {
		got, err := TrimRequest{Offset: &offset}.limit(step, end, stable)
		if (err != nil) != isRefused || err == nil && got.Target != offset {
			t.Errorf("up to %d: %+v, %v", offset, got, err)
		}
	}
}

// Without the last stable offset, a trim could delete the first records of an open transaction.
func TestTrim_FailsIfALastStableOffsetIsUnknown(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		q := r.(*kmsg.ListOffsetsRequest)
		answer := q.ResponseKind().(*kmsg.ListOffsetsResponse)
		answer.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{
			{Partition: 0}, {Partition: 1, Offset: -1, ErrorCode: kerr.UnknownServerError.Code}}}}
		const readCommitted = 1
		return answer, nil, q.IsolationLevel == readCommitted
	})
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	conn := &ops.Conn{Client: cl}
	trim, err := TrimTopic(t.Context(), conn, TrimRequest{Topic: "t"})
	if !errors.Is(err, kerr.UnknownServerError) || !strings.Contains(err.Error(), "partition 1") || len(trim.Steps) > 0 {
		t.Errorf("all partitions: %+v, %v", trim, err)
	}
	if trim, err = TrimTopic(t.Context(), conn, TrimRequest{Topic: "t", Partitions: []int32{0}}); len(trim.Steps) != 1 {
		t.Errorf("only the partition whose offset is known: %+v, %v", trim, err)
	}
}
