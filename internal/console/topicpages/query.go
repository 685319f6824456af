package topicpages

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

const (
	// brokerTimeout is how long a page waits for other brokers. The page is rendered without the data of brokers
	// that take longer, unless they are already known to be slow.
	brokerTimeout = ops.DoorAnswerMax
	// clusterTTL is how long cluster-wide results, such as the topic and broker lists, are cached.
	clusterTTL = 2 * time.Second
)

// localBroker returns a requestor for the broker that serves the page. The client itself might pick a broker that
// is hung.
func localBroker(r *console.Request) kmsg.Requestor { return retryOnce{r.Conn.Client.SeedBrokers()[0]} }

// broker returns a requestor for the broker with the given id, which must be listed in the client's metadata.
func broker(r *console.Request, id int32) kmsg.Requestor {
	return retryOnce{r.Conn.Client.Broker(int(id))}
}

// retryOnce retries a failed request once. A user's browser tabs share a connection, and a request that one tab
// cancels closes the connection for all. The client's own retries would spend all of brokerTimeout on a broker that
// is down.
type retryOnce struct{ to kmsg.Requestor }

// Request implements kmsg.Requestor.
func (b retryOnce) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	resp, err := b.to.Request(ctx, q)
	if err != nil && ctx.Err() == nil {
		return b.to.Request(ctx, q)
	}
	return resp, err
}

// allTopics returns the cached metadata of all topics that the user may see, sorted by name. Callers must not
// modify the result.
func allTopics(r *console.Request) (*kmsg.MetadataResponse, error) {
	return console.CachedWhileUnchanged(r, "topics", clusterTTL, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, localBroker(r))
		if err != nil {
			return nil, fmt.Errorf("list the topics: %w", err)
		}
		return m, nil
	})
}

// topic holds the metadata of one topic.
type topic struct {
	name          string
	id            kafka.TopicID // id is set only by foldTopics.
	internal      bool
	partitions    []kmsg.MetadataResponseTopicPartition
	operations    int32 // operations is the bit set of ACL operations that the user may perform on the topic.
	reassignments func() ops.Reassignments
	liveness      brokerLiveness
}

// topicOf fetches the metadata of the topic named in the request path. The broker checks the user's permission to
// describe the topic in this request.
func topicOf(r *console.Request) (topic, error) {
	name := r.PathValue("topic")
	q := kmsg.NewPtrMetadataRequest()
	q.Topics, q.AllowAutoTopicCreation, q.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &name}}, false, true
	m, err := q.RequestWith(r.Context(), localBroker(r))
	if err != nil {
		return topic{}, fmt.Errorf("describe topic %q: %w", name, err)
	}
	if len(m.Topics) != 1 {
		return topic{}, fmt.Errorf("describe topic %q: the broker names %d topics", name, len(m.Topics))
	}
	switch t := m.Topics[0]; t.ErrorCode {
	case 0:
		return topic{name: name, partitions: t.Partitions, operations: t.AuthorizedOperations, reassignments: reassignmentsFor(r)}, nil
	case kerr.UnknownTopicOrPartition.Code, kerr.InvalidTopicException.Code:
		return topic{}, console.NotFound("there is no topic %q", name)
	default:
		return topic{}, fmt.Errorf("describe topic %q: %w", name, kerr.ErrorForCode(t.ErrorCode))
	}
}

// may reports whether the user may perform an operation on the topic. Pages check this first, because denied
// requests would fill the audit log.
func (t topic) may(op kmsg.ACLOperation) bool { return t.operations&(1<<op) != 0 }

// withPartitions returns a copy of the topic that is restricted to the given partitions.
func (t topic) withPartitions(partitions []kmsg.MetadataResponseTopicPartition) topic {
	t.partitions = partitions
	return t
}

// replicaBrokers returns the sorted ids of the brokers that have a replica of any of the partitions.
func replicaBrokers(partitions []kmsg.MetadataResponseTopicPartition) []int32 {
	var ids []int32
	for _, p := range partitions {
		ids = append(ids, p.Replicas...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// brokerResults holds the responses to a request sent to several brokers, and the failure reason for each broker
// that gave none.
type brokerResults[T any] struct {
	byBroker map[int32]T
	failed   map[int32]error
}

func newBrokerResults[T any]() brokerResults[T] {
	return brokerResults[T]{byBroker: map[int32]T{}, failed: map[int32]error{}}
}

// missing returns one message for each broker without a result, including the reason.
func (a brokerResults[T]) missing() (list []string) {
	for _, id := range slices.Sorted(maps.Keys(a.failed)) {
		list = append(list, fmt.Sprintf("broker %d is left out: %s", id, a.failed[id]))
	}
	return list
}

// queryBrokers calls `query` for each broker concurrently, with a shared timeout of brokerTimeout.
func queryBrokers[T any](ctx context.Context, brokers []int32, query func(ctx context.Context, id int32) (T, error)) brokerResults[T] {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	got, errs := make([]T, len(brokers)), make([]error, len(brokers))
	var all fanout.Group
	for i, id := range brokers {
		all.Go(func() { got[i], errs[i] = query(ctx, id) })
	}
	all.Wait()
	a := newBrokerResults[T]()
	for i, id := range brokers {
		if errs[i] != nil {
			a.failed[id] = failureReason(errs[i])
			continue
		}
		a.byBroker[id] = got[i]
	}
	return a
}

// failureReason turns the error of a broker request into a reason to show to the user.
func failureReason(err error) error {
	if refusal, refused := errors.AsType[*kerr.Error](err); refused {
		return errors.New("it answers " + refusal.Message)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return ops.ErrLate
	}
	return healthcheck.ErrNoAnswer
}

// allMembers is the nil broker list, which makes queryRoute query every cluster member, including members that are
// not in the client's metadata.
var allMembers []int32

// queryRoute reads an admin route from each of the brokers. The user needs DESCRIBE permission on the cluster.
func queryRoute[T any](ctx context.Context, r *console.Request, brokers []int32, route report.Route[T]) brokerResults[T] {
	a, why := newBrokerResults[T](), healthcheck.ErrNoAnswer
	endpoints, err := r.AdminEndpoints()
	if err != nil {
		why = fmt.Errorf("it cannot be asked: %w", err)
	}
	for _, id := range brokers {
		a.failed[id] = why
	}
	if brokers != nil {
		endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(d ops.Door) bool { return !slices.Contains(brokers, d.Broker) })
	}
	timeout := brokerTimeout
	for _, d := range endpoints {
		timeout = max(timeout, d.Patience())
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, reply := range ops.ReadEach(ctx, endpoints, route) {
		switch id := reply.From.Broker; {
		case reply.TimedOut:
			a.failed[id] = ops.ErrLate
		case reply.Err != nil:
			a.failed[id] = reply.Err
		default:
			a.byBroker[id] = reply.Value
			delete(a.failed, id)
		}
	}
	return a
}
