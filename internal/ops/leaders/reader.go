// Package leaders reads offsets and records from the leaders of partitions, for commands and the console.
//
// All leaders are asked at once, and each request names all of a leader's partitions. Every partition gets a result,
// which is either the answer or the reason why there is none.
//
// The verifier keeps its own requests: the check for lost records must share no code that runs inside a broker.
package leaders

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Partition is a partition with the id of its leader, which is negative if it has none.
type Partition struct {
	Topic          string
	TopicID        [16]byte // Only Fetch needs TopicID.
	Number, Leader int32
}

// PartitionsOf returns all partitions of the topics.
func PartitionsOf(topics ...kadm.TopicDetail) (list []Partition) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			list = append(list, Partition{t.Topic, t.ID, p.Partition, p.Leader})
		}
	}
	return list
}

// ErrNoLeader is the error of a partition without a leader.
var ErrNoLeader = errors.New("it has no leader")

var errLeftOut = errors.New("the leader has left it out of its answer")

// timeoutError holds the id of a leader that has timed out.
type timeoutError int32

func (e timeoutError) Error() string {
	return fmt.Sprintf("its leader, broker %d, does not answer in time", int32(e))
}
func (timeoutError) Unwrap() error { return context.DeadlineExceeded }

// Reader sends the requests of one query, and is safe for concurrent use. It does not ask a leader again that has
// timed out, because a hung broker would delay every further step of the query.
type Reader struct {
	Client *kgo.Client
	// ListTimeout is how long a leader may take for ListOffsets, in addition to the client's timeout for any request.
	ListTimeout time.Duration
	timedOut    sync.Map // timedOut is a set of broker ids.
}

// leader sends a Reader's requests to one broker.
type leader struct {
	*Reader
	id int32
}

// Request implements kmsg.Requestor. It tries twice, because another caller of the client who cancels a request closes
// the shared connection. The client's own retries would spend seconds on a broker that is down.
func (l leader) Request(ctx context.Context, q kmsg.Request) (answer kmsg.Response, err error) {
	if l.id < 0 {
		return nil, ErrNoLeader
	}
	if _, has := l.timedOut.Load(l.id); has {
		return nil, timeoutError(l.id)
	}
	for range 2 {
		if answer, err = l.Client.Broker(int(l.id)).Request(ctx, q); err == nil {
			return answer, nil
		}
		if cause, is := errors.AsType[net.Error](err); is && cause.Timeout() {
			l.timedOut.Store(l.id, true)
			return nil, timeoutError(l.id)
		}
	}
	return nil, fmt.Errorf("its leader, broker %d, does not answer: %w", l.id, err)
}

func groupBy[T any, K comparable](list []T, key func(T) K) map[K][]T {
	groups := map[K][]T{}
	for _, x := range list {
		groups[key(x)] = append(groups[key(x)], x)
	}
	return groups
}
