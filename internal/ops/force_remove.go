package ops

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/wire"
)

// ForceRemoveReplicas reassigns a partition to only the replicas in `staying`, even if a removed replica may hold
// the last good copy of some records.
func ForceRemoveReplicas(ctx context.Context, via kmsg.Requestor, topic string, partition int32, staying []int32) error {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.TimeoutMillis = int32(RequestTimeout / time.Millisecond)
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: staying}}}}
	q.UnknownTags.Set(wire.IntentTag, []byte{byte(wire.IntentAllowLoss)})
	answer, err := q.RequestWith(ctx, via)
	if err != nil {
		return err
	}
	code, message := answer.ErrorCode, answer.ErrorMessage
	if code == 0 {
		if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
			return errors.New("the answer does not say what became of the partition; look with `holdfast topic describe`")
		}
		code, message = answer.Topics[0].Partitions[0].ErrorCode, answer.Topics[0].Partitions[0].ErrorMessage
	}
	if err = kerr.ErrorForCode(code); err != nil && message != nil {
		return fmt.Errorf("%w: %s", err, display.Clean(*message))
	}
	return err
}
