package failbacksteps

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	fetchBytes = 1 << 20
	// metadataMaxAge is the maximum age of the cached metadata that is used to find a partition's leader.
	metadataMaxAge = 500 * time.Millisecond
)

// clusterClient sends requests to one of the two clusters of a failback, with the command's own credentials.
type clusterClient struct {
	name   string
	at     string // location phrase for messages: "here" or "at the source"
	client *kgo.Client
	clock  clock.Clock
}

func (w Failback) here() clusterClient {
	return clusterClient{"this cluster", "here", w.Link.Conn.Client, w.Link.Conn.Clock}
}
func (w Failback) there() clusterClient {
	return clusterClient{"the source", "at the source", w.Source, w.Link.Conn.Clock}
}

// queryCluster runs one mirrorclient query against the cluster with a timeout, and rewords its error for that
// cluster.
func queryCluster[T any](ctx context.Context, s clusterClient, question func(context.Context, *mirrorclient.Source) (T, error)) (T, error) {
	ctx, cancel := clock.Within(ctx, s.clock, ops.RequestTimeout)
	defer cancel()
	answer, err := question(ctx, mirrorclient.FromClient(s.client))
	if err != nil {
		return answer, s.reworded(mirrorsource.ErrorOf(err))
	}
	return answer, nil
}

// reworded adapts an error text from package mirrorclient, which speaks of a link and its source, to this command
// and this cluster.
func (s clusterClient) reworded(err *mirrorsource.Error) *mirrorsource.Error {
	if err == nil {
		return nil
	}
	words := strings.NewReplacer("at the source", s.at, "the source", s.name, "the link's", "this command's")
	return mirrorsource.Errorf(err.Cause, "%s", words.Replace(err.Text))
}

// failed converts a request's error to an error with a cause: Forbidden for an authorization failure, and otherwise
// Failed, which is retried.
func (s clusterClient) failed(what string, err error) *mirrorsource.Error {
	cause := mirrorsource.Failed
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) {
		cause = mirrorsource.Forbidden
	}
	return mirrorsource.Errorf(cause, "%s %s: %v", what, s.at, err)
}

func (s clusterClient) request(ctx context.Context, to kmsg.Requestor, q kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := clock.Within(ctx, s.clock, ops.RequestTimeout)
	defer cancel()
	return to.Request(ctx, q)
}

func (s clusterClient) cluster(ctx context.Context, topics []string) (mirrorsource.Cluster, error) {
	return queryCluster(ctx, s, func(ctx context.Context, r *mirrorclient.Source) (mirrorsource.Cluster, error) {
		return r.Describe(ctx, topics)
	})
}

// offsets returns the offset that `mark` selects for each partition. It fails unless every leader has replied.
func (s clusterClient) offsets(ctx context.Context, mark mirrorsource.OffsetKind, counts map[string]int) (mirrorsource.Offsets, error) {
	all, err := queryCluster(ctx, s, func(ctx context.Context, r *mirrorclient.Source) (mirrorsource.Offsets, error) {
		return r.Offsets(ctx, mark, counts)
	})
	for topic, offsets := range all {
		for i, offset := range offsets {
			if offset == kafka.NoOffset {
				return nil, mirrorsource.Errorf(mirrorsource.NoLeader, "%s-%d has no leader that answers %s", topic, i, s.at)
			}
		}
	}
	return all, err
}

// groups returns all groups, or fails if some are known to be missing.
func (s clusterClient) groups(ctx context.Context) (mirrorsource.GroupList, error) {
	all, err := queryCluster(ctx, s, func(ctx context.Context, r *mirrorclient.Source) (mirrorsource.GroupList, error) {
		listed, err := r.Groups(ctx, nil, true)
		if err == nil {
			listed.Groups, err = listed.Complete()
		}
		return listed, err
	})
	for i, g := range all.Groups {
		all.Groups[i].Error = s.reworded(g.Error)
	}
	return all, err
}

// topicPermissions returns the user's authorized operations on each topic, as a bit set. If the cluster does not
// report them, all operations count as allowed.
func (s clusterClient) topicPermissions(ctx context.Context, topics []string) (map[string]int32, error) {
	q := metadataOf(topics...)
	q.IncludeTopicAuthorizedOperations = true
	answer, err := s.request(ctx, s.client, q)
	if err != nil {
		return nil, s.failed("ask for the permissions of the login", err)
	}
	all := map[string]int32{}
	for _, t := range answer.(*kmsg.MetadataResponse).Topics {
		if t.AuthorizedOperations == math.MinInt32 {
			t.AuthorizedOperations = math.MaxInt32
		}
		if t.Topic != nil {
			all[*t.Topic] = t.AuthorizedOperations
		}
	}
	return all, nil
}

// unwritable returns the groups for which the user may not commit offsets, as far as the cluster reports its
// permissions.
func (s clusterClient) unwritable(ctx context.Context, groups []string) (list []string, _ error) {
	ctx, cancel := clock.Within(ctx, s.clock, ops.RequestTimeout)
	defer cancel()
	for _, shard := range s.client.RequestSharded(ctx, &kmsg.DescribeGroupsRequest{Groups: groups, IncludeAuthorizedOperations: true}) {
		if errors.Is(shard.Err, kerr.GroupAuthorizationFailed) {
			list = append(list, shard.Req.(*kmsg.DescribeGroupsRequest).Groups...)
			continue
		}
		if shard.Err != nil {
			return nil, s.failed("ask for the permissions of the login", shard.Err)
		}
		for _, g := range shard.Resp.(*kmsg.DescribeGroupsResponse).Groups {
			isTold := g.ErrorCode == 0 && g.AuthorizedOperations != math.MinInt32
			if g.ErrorCode == kerr.GroupAuthorizationFailed.Code || isTold && g.AuthorizedOperations&(1<<kmsg.ACLOperationRead) == 0 {
				list = append(list, g.Group)
			}
		}
	}
	slices.Sort(list)
	return list, nil
}

func metadataOf(topics ...string) *kmsg.MetadataRequest {
	q := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return q
}

// target identifies a partition, with the topic id that the topic had when the failback checked it.
type target struct {
	kafka.TopicPartition
	id kafka.TopicID
}

// toLeader sends a request to the partition's leader once, without retries. Before repeating a write, the caller
// must find out whether the first attempt was appended.
func (s clusterClient) toLeader(ctx context.Context, at target, q kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := clock.Within(ctx, s.clock, ops.RequestTimeout)
	defer cancel()
	p, err := s.locate(ctx, at)
	if err != nil {
		return nil, err
	}
	return s.client.Broker(int(p.Leader)).Request(ctx, q)
}

func (s clusterClient) locate(ctx context.Context, at target) (leaders.Partition, error) {
	answer, err := s.client.RequestCachedMetadata(ctx, metadataOf(at.Topic), metadataMaxAge)
	if err != nil {
		return leaders.Partition{}, err
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if t.TopicID == at.id && p.Partition == int32(at.Partition) && p.Leader >= 0 {
				return leaders.Partition{Topic: at.Topic, TopicID: at.id, Number: p.Partition, Leader: p.Leader}, nil
			}
		}
	}
	return leaders.Partition{}, kerr.LeaderNotAvailable
}

// These are the values of fetcher's parameter `committed`.
const readUncommitted, readCommitted = false, true

func (s clusterClient) fetcher(ctx context.Context, at target, committed bool) failback.Fetch {
	return func(from kafka.Offset) (got mirrorsource.Fetched, _ error) {
		ctx, cancel := clock.Within(ctx, s.clock, ops.RequestTimeout)
		defer cancel()
		f := leaders.Fetch{From: int64(from), Bytes: fetchBytes}
		if f.Partition, f.Err = s.locate(ctx, at); f.Err == nil {
			(&leaders.Reader{Client: s.client}).Fetch(ctx, committed, leaders.DownloadWait, &f)
		}
		if got.OutOfRange = errors.Is(f.Err, kerr.OffsetOutOfRange); f.Err != nil && !got.OutOfRange {
			return got, s.failed("read "+at.String(), f.Err)
		}
		for _, a := range f.Got.AbortedTransactions {
			got.Aborted = append(got.Aborted,
				mirrorsource.Aborted{Producer: kafka.ProducerID(a.ProducerID), First: kafka.Offset(a.FirstOffset)})
		}
		got.Batches = f.Got.RecordBatches
		return got, nil
	}
}
