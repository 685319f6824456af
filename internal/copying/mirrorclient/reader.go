package mirrorclient

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/protocol/kafka"
)

const (
	// firstCommitted is the first Fetch version that supports read_committed. lastByName is the last Fetch version
	// that uses topic names instead of topic ids.
	firstCommitted, lastByName = 4, 12
	// partitionBytes is the maximum number of bytes per partition in a fetch response. The only busy partition of a
	// session may have soleBytes, which still leaves room for the others.
	partitionBytes, soleBytes = 4 << 20, 9 << 20
	noSession                 = -1 // the session epoch of a fetch that uses no session
)

// reader implements mirrorsvc.Reader. Its client has a single seed broker and talks only to that broker.
type reader struct {
	client  *kgo.Client
	broker  *kgo.Broker
	address string
	dials   atomic.Int64
	session session
}

// session is the client's state of an incremental fetch session (KIP-227). Its id is 0 if the source has not
// created a session.
type session struct {
	id, epoch int32
	busy      []*sessionPartition // the partitions that got over half of partitionBytes in the last response
	fetches   int                 // number of fetch requests built so far
	known     map[kafka.TopicPartition]*sessionPartition
	names     map[kafka.TopicID]string
}

// sessionPartition is a partition that the source knows as part of the fetch session.
type sessionPartition struct {
	mirrorsource.FetchPartition
	// index is the partition's position in the last fetch that included it, and fetch is the number of that fetch.
	index, fetch int
}

// Reader returns a reader for the source broker at `address`. It implements mirrorsvc.Source.
func (s *Source) Reader(address string, byID bool) (mirrorsvc.Reader, error) {
	r := &reader{address: address}
	versions := kversion.Stable()
	if !byID {
		versions.SetMaxKeyVersion(int16(kmsg.Fetch), lastByName)
	}
	var err error
	if r.client, err = s.newClient(&r.dials, kgo.SeedBrokers(address), kgo.MaxVersions(versions), kgo.RequestRetries(0)); err != nil {
		return nil, err
	}
	r.broker = r.client.SeedBrokers()[0]
	return r, nil
}

// Close closes the reader's connections. It implements mirrorsvc.Reader.
func (r *reader) Close() { r.client.Close() }

// Describe requests topic metadata from the reader's broker. It implements mirrorsvc.Reader.
func (r *reader) Describe(ctx context.Context, topics []string) (mirrorsource.Cluster, error) {
	return describe(ctx, r.broker, topics)
}

// Fetch sends one read_committed fetch. If the client had to connect for it, Fetch discards the response and
// returns mirrorsvc.ErrNewConnection. Fetch implements mirrorsvc.Reader.
func (r *reader) Fetch(ctx context.Context, f mirrorsvc.Fetch) (mirrorsvc.Reply, error) {
	what := "fetch from " + r.address
	s := &r.session
	if f.Scope == mirrorsvc.SessionlessFetch {
		s = &session{epoch: noSession}
	}
	q, dials := s.request(f), r.dials.Load()
	answer, err := q.RequestWith(ctx, r.broker)
	switch {
	case err != nil:
		r.session = session{}
		return mirrorsvc.Reply{}, failure(what, err)
	case answer.Version < firstCommitted:
		return mirrorsvc.Reply{}, mirrorsource.Errorf(mirrorsource.OldFormat, "%s: the source is older than Kafka 0.11", what)
	case answer.ErrorCode != 0:
		r.session = session{}
		return mirrorsvc.Reply{}, refusal(what, answer.ErrorCode)
	}
	s.advance(answer)
	if r.dials.Load() != dials {
		// Restart the session, because the next incremental response would omit what this discarded response
		// contained.
		r.session.epoch = 0
		return mirrorsvc.Reply{}, mirrorsvc.ErrNewConnection
	}
	reply := mirrorsvc.Reply{Partitions: s.partitionResponses(answer, what), Throttled: answer.ThrottleMillis > 0}
	return reply, r.findStarts(ctx, f.Partitions, reply.Partitions)
}

// request builds the next fetch request. It lists only the partitions that are new to the session or have changed,
// and the partitions that the session must forget.
func (s *session) request(f mirrorsvc.Fetch) *kmsg.FetchRequest {
	if s.id == 0 || s.epoch <= 0 || f.Scope != mirrorsvc.IncrementalFetch {
		s.epoch, s.known, s.names = min(s.epoch, 0), make(map[kafka.TopicPartition]*sessionPartition, len(f.Partitions)),
			map[kafka.TopicID]string{}
	}
	s.fetches++
	q := kmsg.NewPtrFetchRequest()
	q.SessionID, q.SessionEpoch, q.IsolationLevel = s.id, s.epoch, readCommitted
	q.MaxWaitMillis, q.MinBytes, q.MaxBytes = int32(f.Wait.Milliseconds()), 1, int32(f.MaxBytes)
	topicIndex := map[string]int{}
	// Rotate which partition comes first, because without a session the source fills its response in request order.
	for n := range f.Partitions {
		i := (n + s.fetches) % len(f.Partitions)
		w := f.Partitions[i]
		at := kafka.TopicPartition{Topic: w.Topic, Partition: w.Partition}
		k := s.known[at]
		if k == nil {
			k = &sessionPartition{}
			s.known[at], s.names[w.ID] = k, w.Topic
		}
		if k.index, k.fetch = i, s.fetches; k.FetchPartition == w {
			continue
		}
		k.FetchPartition = w
		if _, named := topicIndex[w.Topic]; !named {
			topicIndex[w.Topic] = len(q.Topics)
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: w.Topic, TopicID: w.ID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset = int32(w.Partition), int64(w.From)
		p.CurrentLeaderEpoch, p.PartitionMaxBytes = int32(w.Epoch), partitionBytes
		if len(s.busy) == 1 && s.busy[0] == k {
			p.PartitionMaxBytes = soleBytes
		}
		t := &q.Topics[topicIndex[w.Topic]]
		t.Partitions = append(t.Partitions, p)
	}
	if len(s.known) > len(f.Partitions) {
		q.ForgottenTopics = s.forget()
	}
	return q
}

func (s *session) forget() (topics []kmsg.FetchRequestForgottenTopic) {
	for at, k := range s.known {
		if k.fetch != s.fetches {
			delete(s.known, at)
			topics = append(topics, kmsg.FetchRequestForgottenTopic{Topic: k.Topic, TopicID: k.ID, Partitions: []int32{int32(k.Partition)}})
		}
	}
	return topics
}

func (s *session) advance(answer *kmsg.FetchResponse) {
	switch {
	case s.epoch == 0 && answer.SessionID == 0: // the source has no room for a session, or does not support sessions
		s.id = 0
	case s.epoch == 0:
		s.id, s.epoch = answer.SessionID, 1
	case s.epoch > 0:
		s.epoch = s.epoch%math.MaxInt32 + 1
	}
}

func (s *session) partitionResponses(answer *kmsg.FetchResponse, what string) map[int]mirrorsource.Fetched {
	all := map[int]mirrorsource.Fetched{}
	s.busy = nil
	for _, t := range answer.Topics {
		if answer.Version > lastByName {
			t.Topic = s.names[t.TopicID]
		}
		for _, p := range t.Partitions {
			k := s.known[kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition)}]
			if k == nil {
				continue
			}
			if len(p.RecordBatches) > partitionBytes/2 {
				s.busy = append(s.busy, k)
			}
			f := mirrorsource.Fetched{Start: kafka.Offset(p.LogStartOffset), Stable: kafka.Offset(p.LastStableOffset),
				End:     kafka.Offset(p.HighWatermark),
				Batches: p.RecordBatches, OutOfRange: p.ErrorCode == kerr.OffsetOutOfRange.Code}
			if !f.OutOfRange {
				f.Error = refusal(what, p.ErrorCode)
			}
			if f.Stable == kafka.NoOffset { // the source does not support transactions
				f.Stable = f.End
			}
			for _, a := range p.AbortedTransactions {
				f.Aborted = append(f.Aborted, mirrorsource.Aborted{Producer: kafka.ProducerID(a.ProducerID),
					First: kafka.Offset(a.FirstOffset)})
			}
			all[k.index] = f
		}
	}
	return all
}

// findStarts requests the log start offset of each partition whose fetch offset was out of range. Kafka's error
// does not say whether the offset was below the start or beyond the end.
func (r *reader) findStarts(ctx context.Context, wants []mirrorsource.FetchPartition, answers map[int]mirrorsource.Fetched) error {
	q := kmsg.NewPtrListOffsetsRequest()
	asked, topicIndex := map[kafka.TopicPartition]int{}, map[string]int{}
	for i, f := range answers {
		if !f.OutOfRange {
			continue
		}
		w := wants[i]
		asked[kafka.TopicPartition{Topic: w.Topic, Partition: w.Partition}] = i
		answers[i] = mirrorsource.Fetched{Error: mirrorsource.Errorf(mirrorsource.NoLeader, "%s has not told where its log starts",
			r.address)}
		if _, named := topicIndex[w.Topic]; !named {
			topicIndex[w.Topic] = len(q.Topics)
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: w.Topic})
		}
		p := offsetAt(int32(w.Partition), earliest)
		p.CurrentLeaderEpoch = int32(w.Epoch)
		t := &q.Topics[topicIndex[w.Topic]]
		t.Partitions = append(t.Partitions, p)
	}
	if len(asked) == 0 {
		return nil
	}
	answer, err := q.RequestWith(ctx, r.broker)
	if err != nil {
		return failure(fmt.Sprintf("ask %s where its logs start", r.address), err)
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			i, ok := asked[kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(p.Partition)}]
			if ok && p.ErrorCode == 0 && p.Offset >= 0 {
				answers[i] = mirrorsource.Fetched{OutOfRange: true, Start: kafka.Offset(p.Offset), Stable: kafka.NoOffset,
					End: kafka.NoOffset}
			}
		}
	}
	return nil
}
