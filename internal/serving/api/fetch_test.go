package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/fetchwire"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/session"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// The reply of Fetch is encoded by hand, because records leave as file ranges.
// Goal: for every version it is what the generated decoder reads back.
func TestFetch_HandEncodingIsWhatTheCodecReads(t *testing.T) {
	marks := partition.Offsets{LogStart: 3, LastStable: 9, HighWatermark: 10, Epoch: 4, Leading: true}
	type one struct {
		name string
		id   byte
		part int32
		res  partition.ReadResult
	}
	cases := map[string][]one{
		"no partition":       nil,
		"one partition":      {{"a", 1, 0, partition.ReadResult{Offsets: marks}}},
		"an error":           {{"a", 1, 2, partition.ReadResult{Code: kafka.ErrUnknownTopicOrPartition}}},
		"several partitions": {{"a", 1, 0, partition.ReadResult{Offsets: marks}}, {"a", 1, 1, partition.ReadResult{Code: kafka.ErrOffsetOutOfRange}}, {"b", 2, 7, partition.ReadResult{Offsets: marks}}},
		"a divergence":       {{"a", 1, 0, partition.ReadResult{Offsets: marks, Diverging: &partition.EpochEnd{Epoch: 2, End: 5}}}},
	}
	for name, list := range cases {
		for version := int16(4); version <= 18; version++ {
			for _, committed := range []bool{false, true} {
				f := &fetching{q: wire.NewFetchRequest(), request: Request{Conn: &Conn{},
					Header: wire.RequestHeader{Key: wire.KeyFetch, Version: version, CorrelationID: 77}}}
				f.reader.replica = kafka.NoBroker
				if committed {
					f.q.IsolationLevel = 1
				}
				b := &building{reply: NewReply(&f.request), version: version}
				head := len(b.reply.buf)
				b.head(f)
				for _, o := range list {
					k := session.KeyOf(version, o.name, [16]byte{o.id}, o.part)
					b.enterTopic(k)
					out := answered{preferred: kafka.NoBroker, hint: noHint}
					out.ReadResult = o.res
					b.partition(f, session.Want{Key: k}, out)
				}
				reply := b.seal(f)
				var got wire.FetchResponse
				if err := got.Decode(reply.buf[head:], version); err != nil {
					t.Fatalf("%s, version %d: %v", name, version, err)
				}
				var want []string
				for _, o := range list {
					hw, start := int64(o.res.Offsets.HighWatermark), int64(o.res.Offsets.LogStart)
					if o.res.Code != kafka.ErrNone {
						hw, start = -1, -1
					}
					if version < 5 {
						start = -1
					}
					topic, diverging := o.name, "-1/-1"
					if version >= 13 {
						topic = fmt.Sprint(o.id)
					}
					if o.res.Diverging != nil && version >= 12 {
						diverging = fmt.Sprintf("%d/%d", o.res.Diverging.Epoch, o.res.Diverging.End)
					}
					want = append(want, fmt.Sprintf("%s %d %d %d %d %s %v", topic, o.part, int16(o.res.Code), hw, start, diverging, committed))
				}
				if d := cmp.Diff(want, flatten(&got, version)); d != "" {
					t.Errorf("%s, version %d: %s", name, version, d)
				}
			}
		}
	}
}

// A follower that is behind the log start begins anew there: it has to hear where.
func TestFetch_AFollowerHearsWhereTheLogStarts(t *testing.T) {
	out := answered{preferred: kafka.NoBroker, hint: noHint}
	out.Code, out.Offsets.LogStart = kafka.ErrOffsetOutOfRange, 3
	for replica, want := range map[kafka.BrokerID]int64{kafka.NoBroker: -1, 2: 3} {
		f := &fetching{q: wire.NewFetchRequest(), request: Request{Conn: &Conn{},
			Header: wire.RequestHeader{Key: wire.KeyFetch, Version: 18}}}
		f.reader.replica = replica
		b := &building{reply: NewReply(&f.request), version: 18}
		head := len(b.reply.buf)
		b.head(f)
		k := session.KeyOf(18, "a", [16]byte{1}, 0)
		b.enterTopic(k)
		b.partition(f, session.Want{Key: k}, out)
		var got wire.FetchResponse
		if err := got.Decode(b.seal(f).buf[head:], 18); err != nil {
			t.Fatal(err)
		}
		if start := got.Topics[0].Partitions[0].LogStartOffset; start != want {
			t.Errorf("replica %d hears %d, want %d", replica, start, want)
		}
	}
}

func flatten(r *wire.FetchResponse, version int16) (out []string) {
	for _, topic := range r.Topics {
		name := topic.Topic
		if version >= 13 {
			name = fmt.Sprint(topic.TopicID[0])
		}
		for _, p := range topic.Partitions {
			out = append(out, fmt.Sprintf("%s %d %d %d %d %d/%d %v", name, p.Partition, p.ErrorCode, p.HighWatermark, p.LogStartOffset,
				p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset, p.AbortedTransactions != nil))
		}
	}
	return out
}

func TestSessions_AreBoundedTogether(t *testing.T) {
	s := newSessions(func() int { return 3 }, sessionPartitionsMax, 0, clock.NewSim(time.Unix(0, 0)))
	list := func(n int) (out []session.Want) {
		for i := range n {
			out = append(out, session.Want{Key: session.Key{Name: "t", ID: kafka.TopicIDPartition{Partition: kafka.PartitionIndex(i)}}})
		}
		return out
	}
	first := s.open(kafka.Anonymous, 12, list(10))
	for range 3 {
		s.open(kafka.Anonymous, 12, list(1))
	}
	if s.len() != 3 || s.find(first.id, kafka.Anonymous) != nil {
		t.Errorf("%d sessions, the oldest one there: %v", s.len(), s.find(first.id, kafka.Anonymous) != nil)
	}
	if s.open(kafka.Anonymous, 12, list(sessionPartitionsMax+1)) != nil {
		t.Error("a session of more partitions than all together may have")
	}
	big := s.open(kafka.Anonymous, 12, list(sessionPartitionsMax))
	if big == nil || s.len() != 1 {
		t.Fatalf("%d sessions beside one that takes all the room", s.len())
	}
	big.of.Continue(&wire.FetchRequest{Topics: []wire.FetchRequestTopic{{Topic: "u", Partitions: make([]wire.FetchRequestTopicPartition, 1)}}}, 12)
	if s.recount(big) || s.len() != 0 {
		t.Error("a session grew beyond the bound and was kept")
	}
	if s.mu.total != 0 {
		t.Errorf("%d partitions counted with no session open", s.mu.total)
	}
}

func TestAcksPolicy(t *testing.T) {
	for _, tc := range []struct {
		policy string
		acks   int16
		want   acksRule
	}{
		{"upgrade", -1, acksRule{wait: partition.WaitISR}},
		{"upgrade", 1, acksRule{wait: partition.WaitISR, atLeast: acksUpgradeMin}},
		{"upgrade", 0, acksRule{wait: partition.WaitNone}},
		{"warn", -1, acksRule{wait: partition.WaitISR}},
		{"warn", 1, acksRule{wait: partition.WaitLocal, warn: true}},
		{"warn", 0, acksRule{wait: partition.WaitNone, warn: true}},
		{"allow", -1, acksRule{wait: partition.WaitISR}},
		{"allow", 1, acksRule{wait: partition.WaitLocal}},
		{"allow", 0, acksRule{wait: partition.WaitNone}},
		{"reject", -1, acksRule{wait: partition.WaitISR}},
		{"reject", 1, acksRule{wait: partition.WaitLocal, refuse: true}},
		{"reject", 0, acksRule{wait: partition.WaitNone, refuse: true}},
	} {
		c, err := config.ResolveTopic(nil, map[string]string{"acks.policy": tc.policy})
		if err != nil {
			t.Fatal(err)
		}
		if got := acksPolicy(c.AcksPolicy, tc.acks); got != tc.want {
			t.Errorf("acks.policy=%s, acks=%d: %+v, want %+v", tc.policy, tc.acks, got, tc.want)
		}
	}
}

// The simulation and the search of short histories encode a follower's response with package fetchwire.
func TestFetch_HandEncodingIsWhatFollowersAreTestedWith(t *testing.T) {
	const version = 15
	var all partition.FollowerResult
	all.Offsets, all.Diverging = partition.Offsets{LogStart: 3, LastStable: 9, HighWatermark: 10}, &partition.EpochEnd{Epoch: 2, End: 5}
	all.Told = compaction.PeerState{ReapableOnAll: 1, SupersedeEnd: 2, Reaped: 3, ReapCount: 4, CleanTarget: 5}
	all.Dates, all.Blind = log.Dates{Base: 1, End: 2, Epoch: 3, First: 4, Last: 5}, isr.BlindSpot{Below: 6, RanUntil: 7}
	all.KeepReserve, all.IsCompared, all.Producers, all.Epochs = true, true, []byte("producers"), []byte("epochs")
	for _, all.Code = range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrOffsetOutOfRange, kafka.ErrFencedLeaderEpoch} {
		f := &fetching{q: wire.NewFetchRequest(), request: Request{Conn: &Conn{},
			Header: wire.RequestHeader{Key: wire.KeyFetch, Version: version}}}
		f.reader.replica = 2
		b := &building{reply: NewReply(&f.request), version: version}
		head := len(b.reply.buf)
		b.head(f)
		b.enterTopic(session.Key{})
		b.partition(f, session.Want{}, answered{FollowerResult: all, preferred: kafka.NoBroker, hint: noHint})
		var got wire.FetchResponse
		if err := got.Decode(b.seal(f).buf[head:], version); err != nil {
			t.Fatal(err)
		}
		want := fetchwire.Encode(&all, nil)
		if diff := cmp.Diff(want, got.Topics[0].Partitions[0], cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("with %v, the reply differs from that of fetchwire (-want +got):\n%s", all.Code, diff)
		}
	}
}
