package verifier

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// requestMax is the timeout of one request. It is needed because a frozen broker never responds.
	requestMax = 10 * time.Second
	fetchBytes = 256 << 10
)

// These special ListOffsets timestamps request the high watermark and the log start offset.
const (
	logEnd   = -1
	logStart = -2
)

var (
	errOtherTopic = errors.New("the topic is not the one that was written to: it was created again, or this is another cluster")
	errNoTopic    = errors.New(
		"the cluster does not know the topic: it was deleted, the cluster has lost it, or this is another cluster")
	errNoLeader      = errors.New("it has no leader")
	errNotInResponse = errors.New("the broker's answer says nothing about it")
)

// topic sends Metadata, ListOffsets and Fetch requests for one topic. It never creates the topic.
type topic struct {
	client *kgo.Client
	name   string
	id     identity // id is the expected identity of the topic, or zero if that is not known yet.
}

// identity holds the cluster ID and topic ID, which distinguish a topic from another with the same name.
type identity struct{ cluster, topic string }

// same reports whether two identities denote the same topic. It compares only the topic IDs if i has one, because a
// recovered cluster may have a new cluster ID and its old topics.
func (i identity) same(other identity) bool {
	if i.topic != "" {
		return i.topic == other.topic
	}
	return i.cluster == "" || i.cluster == other.cluster
}

func openTopic(o Options, name string, is identity) (*topic, error) {
	client, err := kgo.NewClient(append(slices.Clone(o.Client), kgo.RequestRetries(0), kgo.AlwaysRetryEOF())...)
	if err != nil {
		return nil, err
	}
	return &topic{client: client, name: name, id: is}, nil
}

// describe requests the topic's metadata from `broker`, which is either one specific broker or the whole client. It
// fails if the topic is missing or was replaced.
func (t *topic) describe(ctx context.Context, broker kmsg.Requestor) (kmsg.MetadataResponseTopic, identity, error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.name}}
	resp, err := request.RequestWith(ctx, broker)
	if err != nil {
		return kmsg.MetadataResponseTopic{}, identity{}, err
	}
	if len(resp.Topics) != 1 {
		return kmsg.MetadataResponseTopic{}, identity{}, errNotInResponse
	}
	about := resp.Topics[0]
	var is identity
	if resp.ClusterID != nil {
		is.cluster = *resp.ClusterID
	}
	if about.TopicID != [16]byte{} {
		is.topic = base64.RawURLEncoding.EncodeToString(about.TopicID[:])
	}
	switch err = kerr.ErrorForCode(about.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		err = errNoTopic
	case err == nil && !t.id.same(is):
		err = errOtherTopic
	}
	return about, is, err
}

// partitionLocation is a partition's leader and replicas, as reported by one broker.
type partitionLocation struct {
	kmsg.MetadataResponseTopicPartition
	topicID [16]byte
}

// locate requests a partition's leader and replicas from `broker`. It returns errNoLeader if the partition has no
// leader.
func (t *topic) locate(ctx context.Context, broker kmsg.Requestor, partition int32) (*partitionLocation, error) {
	about, _, err := t.describe(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, p := range about.Partitions {
		if p.Partition == partition && p.Leader >= 0 {
			return &partitionLocation{MetadataResponseTopicPartition: p, topicID: about.TopicID}, nil
		}
	}
	return nil, errNoLeader
}

// checkReplicasAgree returns nil if every replica responds, names the same leader, and reports a full ISR. Asking
// only the leader is not enough: a deposed leader that does not know it yet would pass, with a log that ends too
// early.
func (t *topic) checkReplicasAgree(ctx context.Context, s *partitionLocation) error {
	for _, id := range s.Replicas {
		theirs, err := t.locate(ctx, t.client.Broker(int(id)), s.Partition)
		switch {
		case err != nil:
			return fmt.Errorf("broker %d, which may have more, cannot be asked: %w", id, err)
		case theirs.Leader != s.Leader || theirs.LeaderEpoch != s.LeaderEpoch:
			return fmt.Errorf("broker %d names another leader", id)
		case len(theirs.ISR) < len(theirs.Replicas):
			return errors.New("a replica that may have more is not in sync")
		}
	}
	return nil
}

// offset sends ListOffsets to the leader. `which` is logStart or logEnd.
func (t *topic) offset(ctx context.Context, s *partitionLocation, which int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = s.Partition, s.LeaderEpoch, which
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := request.RequestWith(ctx, t.client.Broker(int(s.Leader)))
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errNotInResponse
	}
	got := resp.Topics[0].Partitions[0]
	return offsetIn(got.ErrorCode, got.Offset)
}

// storedEnd returns the leader's log end offset, including uncommitted records, by sending OffsetForLeaderEpoch for
// the current epoch. ListOffsets returns only the high watermark, which an in-sync replica with a hung disk holds
// back.
func (t *topic) storedEnd(ctx context.Context, s *partitionLocation) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = s.Partition, s.LeaderEpoch, s.LeaderEpoch
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1 // -1 identifies a consumer.
	request.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: t.name,
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}}}
	resp, err := request.RequestWith(ctx, t.client.Broker(int(s.Leader)))
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errNotInResponse
	}
	got := resp.Topics[0].Partitions[0]
	return offsetIn(got.ErrorCode, got.EndOffset)
}

// offsetIn returns the offset from a response, or an error if the response has an error code or a negative offset.
func offsetIn(code int16, offset int64) (int64, error) {
	if err := kerr.ErrorForCode(code); err != nil {
		return 0, err
	}
	if offset < 0 {
		return 0, errNotInResponse
	}
	return offset, nil
}

// fetched is the result of one Fetch request for a partition.
type fetched struct {
	records []*kgo.Record
	next    int64 // next is the offset to fetch next.
	more    bool  // more is true if further records are available at `next`.
}

var decompressor = kgo.DefaultDecompressor()

// fetch sends one Fetch request that does not wait for new records. The partitions on a broker share a connection,
// so a long poll would delay the others.
func (t *topic) fetch(ctx context.Context, s *partitionLocation, offset int64) (fetched, error) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = s.Partition, s.LeaderEpoch, offset, fetchBytes
	request := kmsg.NewPtrFetchRequest()
	request.MaxBytes = fetchBytes
	request.Topics = []kmsg.FetchRequestTopic{{Topic: t.name, TopicID: s.topicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := request.RequestWith(ctx, t.client.Broker(int(s.Leader)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fetched{}, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return fetched{}, errNotInResponse
	}
	how := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: offset, Topic: t.name, Partition: s.Partition}
	got, next := kgo.ProcessFetchPartition(how, &resp.Topics[0].Partitions[0], decompressor, nil)
	if got.Err != nil && len(got.Records) == 0 {
		return fetched{}, got.Err
	}
	if got.Err != nil { // Return the records before the error. The next fetch starts at the error and reports it.
		next = got.Records[len(got.Records)-1].Offset + 1
	}
	return fetched{records: got.Records, next: next, more: offset < next && next < got.HighWatermark}, nil
}

// isFinal reports whether the error is permanent, so that a retry is pointless.
func isFinal(err error) bool {
	return errors.Is(err, errOtherTopic) || errors.Is(err, errTooLong) || errors.Is(err, kerr.TopicAuthorizationFailed)
}
