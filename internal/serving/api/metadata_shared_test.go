package api

import (
	"bytes"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// largeTopic returns a topic with many partitions, replicated on brokers 1 and 2.
func largeTopic(name string) *meta.Topic {
	t := &meta.Topic{Name: name, ID: kafka.TopicID{1}}
	for i := range 10 * ownPartitionsMax {
		t.Partitions = append(t.Partitions, meta.Partition{PartitionRecord: &meta.PartitionRecord{Index: kafka.PartitionIndex(i),
			Leader: kafka.BrokerID(1 + i%2), LeaderEpoch: 3, Replicas: []kafka.BrokerID{1, 2}, ISR: []kafka.BrokerID{1}}})
	}
	return t
}

// askListing returns the Metadata response for a topic while broker 2 is offline.
func askListing(s *sharedListings, c *Conn, version int16, t *meta.Topic) *Reply {
	r := &Request{Conn: c, Header: wire.RequestHeader{Key: wire.KeyMetadata, Version: version}}
	return s.respond(r, func() metadataAnswer {
		l := &topicListing{version: version, leaders: map[kafka.BrokerID]kafka.ErrorCode{1: kafka.ErrNone}}
		l.add(listedTopic{topic: t, operations: 5})
		return metadataAnswer{&wire.MetadataResponse{ControllerID: 1, AuthorizedOperations: 6}, l}
	})
}

func TestSharedListing_IsWhatTheCodecWrites(t *testing.T) {
	topic, s := largeTopic("t"), newSharedListings(clock.NewSim(time.Unix(0, 0)), sharedBytesMax)
	described := wire.MetadataResponseTopic{Topic: &topic.Name, TopicID: topic.ID, AuthorizedOperations: 5}
	for _, p := range topic.Partitions {
		x := wire.MetadataResponseTopicPartition{Partition: int32(p.Index), Leader: 1, LeaderEpoch: 3, Replicas: []int32{1, 2},
			ISR: []int32{1}, OfflineReplicas: []int32{2}}
		if p.Leader == 2 {
			x.Leader, x.ErrorCode = -1, int16(kafka.ErrLeaderNotAvailable)
		}
		described.Partitions = append(described.Partitions, x)
	}
	for version := range int16(14) {
		want := respond(&Request{Conn: &Conn{}, Header: wire.RequestHeader{Key: wire.KeyMetadata, Version: version}},
			&wire.MetadataResponse{ControllerID: 1, AuthorizedOperations: 6, Topics: []wire.MetadataResponseTopic{described}})
		reply := askListing(s, &Conn{}, version, topic)
		want.Seal()
		reply.Seal()
		var got []byte
		add := func(b []byte) error { got = append(got, b...); return nil }
		if err := reply.Each(nil, add, nil, add); err != nil || !bytes.Equal(got, want.Bytes()) {
			t.Errorf("version %d: %d bytes, want %d: %v", version, len(got), len(want.Bytes()), err)
		}
		if x := reply.shared.on; len(x.bytes) > x.size {
			t.Errorf("version %d: %d bytes in a reservation of %d", version, len(x.bytes), x.size)
		}
	}
}

func TestSharedListing_OneMemoryForAllWhoAreToldTheSame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topic, s := largeTopic("t"), newSharedListings(clock.Real{}, 1)
		var all sync.WaitGroup
		replies, began := make([]*Reply, 50), time.Now()
		for i := range replies {
			all.Go(func() { replies[i] = askListing(s, &Conn{}, 12, topic) })
		}
		all.Wait()
		if len(s.all) != 1 || len(s.all[0].holds) != len(replies) || time.Since(began) > 0 {
			t.Fatalf("%d listings after %v", len(s.all), time.Since(began))
		}
		for _, r := range replies {
			r.Release()
		}
		<-time.After(sharedKept + time.Second)
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.bytes != 0 || len(s.all) != 0 {
			t.Errorf("%d bytes are left", s.bytes)
		}
	})
}

func TestSharedListing_WaitsForMemoryAndEndsWhoDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newSharedListings(clock.Real{}, 1), time.Now()
		var unread *Reply
		deaf := &Conn{End: func(string, ...any) { unread.Release() }}
		unread = askListing(s, deaf, 12, largeTopic("a"))
		second := askListing(s, &Conn{End: func(string, ...any) {}}, 12, largeTopic("b"))
		if second.Dropped() || time.Since(began) != sharedHoldTimeout {
			t.Fatalf("the second listing came after %v", time.Since(began))
		}
		// the second listing's memory is never released
		if third := askListing(s, &Conn{}, 12, largeTopic("c")); !third.Dropped() {
			t.Error("a listing was built without memory")
		}
	})
}
