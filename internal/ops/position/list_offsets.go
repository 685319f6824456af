package position

import (
	"context"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kadm"
)

// listRetries is how often ListOffsets repeats a call whose metadata request went to a dead broker.
const listRetries = 10

// OffsetLister is a method of kadm.Client that lists offsets, such as ListEndOffsets.
type OffsetLister func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error)

// ListOffsets calls `list`, and calls it again if its metadata request could not connect to a broker. The Kafka client
// retries that request itself, but gives up if it picks the same dead broker twice, which can happen while other
// requests run concurrently. The errors of partition leaders are not retried.
func ListOffsets(ctx context.Context, list OffsetLister, topics ...string) (kadm.ListedOffsets, error) {
	offsets, err := list(ctx, topics...)
	for range listRetries {
		_, isFromLeaders := errors.AsType[*kadm.ShardErrors](err)
		if failed, ok := errors.AsType[*net.OpError](err); isFromLeaders || !ok || failed.Op != "dial" {
			break
		}
		offsets, err = list(ctx, topics...)
	}
	return offsets, err
}
