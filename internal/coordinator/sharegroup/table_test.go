package sharegroup

import (
	"iter"
	"math"
	"reflect"
	"slices"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// topics is fake metadata that maps topic names to partition counts. A name is one letter, which also serves as the
// topic ID.
type topics map[string]int

func (m topics) Topic(name string) (kafka.TopicID, int) {
	if m[name] == 0 {
		return kafka.TopicID{}, 0
	}
	return kafka.TopicID{name[0]}, m[name]
}
func (topics) Name(id kafka.TopicID) string                  { return string(id[:1]) }
func (topics) Names() iter.Seq[string]                       { return nil }
func (topics) Undeletion(string) (bool, kafka.Timestamp)     { return false, 0 }
func (topics) Racks(string) [][]string                       { return nil }
func (topics) MayDescribe(groupconsumer.Caller, string) bool { return true }

// bench is a Table for the share group g, with its inputs and its log.
type bench struct {
	Table
	around Step
	topics topics
	log    []effect.Record
}

func newBench() *bench {
	b := &bench{topics: topics{"a": 2}}
	b.around = Step{FreeStateBytes: math.MaxInt64, Step: groupconsumer.Step{Settings: groupconsumer.Settings{MaxSize: 2, EpochFloor: 100},
		Now: 1, Session: 45_000, Metadata: b.topics, Current: true, Writable: true, Seq: 1, Room: 256 << 10, FreeMemory: math.MaxInt64}}
	return b
}

func (b *bench) run(call func(*Step)) {
	s := b.around
	call(&s)
	b.log = append(b.log, s.Records...)
}

func (b *bench) beat(id string, epoch int32, names ...string) (reply wire.ShareGroupHeartbeatResponse) {
	b.run(func(s *Step) {
		q := &wire.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: id, MemberEpoch: epoch, SubscribedTopicNames: names}
		if out, _, no := b.Heartbeat(s, groupconsumer.Caller{ClientID: "c"}, q); no != nil {
			reply.ErrorCode = int16(no.Code)
		} else {
			reply = *out
		}
	})
	return reply
}

func at(topic byte, partition int) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{TopicID: kafka.TopicID{topic}, Partition: kafka.PartitionIndex(partition)}
}

// load loads a share-partition whose log starts at offset 10, proposing 50 as its start offset.
func (b *bench) load(id kafka.TopicIDPartition) (answer wire.StoreQueuesResponseQueue) {
	b.run(func(s *Step) {
		answer = b.Store(s, &wire.StoreQueuesRequestQueue{Group: "g", TopicID: id.TopicID, Partition: int32(id.Partition), Token: 1,
			LogStart: 10, State: (&sharepartition.Stored{Next: 50}).Encode()}, 7).Value
	})
	return answer
}

func wantCode(t *testing.T, got int16, want kafka.ErrorCode) {
	t.Helper()
	if kafka.ErrorCode(got) != want {
		t.Errorf("%v, want %v", kafka.ErrorCode(got), want)
	}
}

func TestHeartbeat_EpochsFollowTheAssignment(t *testing.T) {
	b := newBench()
	first := b.beat("m", 0, "a", "b")
	if same := b.beat("m", first.MemberEpoch); first.MemberEpoch != 101 || same.MemberEpoch != 101 || same.Assignment != nil {
		t.Fatalf("%+v, then %+v", first, same)
	}
	b.topics["b"] = 1
	for range 2 { // a retry after a lost response gets the same answer
		if grown := b.beat("m", 101); grown.MemberEpoch != 102 || len(grown.Assignment.TopicPartitions) != 2 {
			t.Fatalf("%+v", grown)
		}
	}
	delete(b.topics, "b")
	b.around.Current = false
	if behind := b.beat("m", 102); behind.MemberEpoch != 102 {
		t.Errorf("old metadata has taken a topic away: %+v", behind)
	}
	wantCode(t, b.beat("m", 100).ErrorCode, kafka.ErrFencedMemberEpoch)
	wantCode(t, b.beat("n", 102).ErrorCode, kafka.ErrUnknownMemberID)
	wantCode(t, b.beat("n", 0, "a").ErrorCode, kafka.ErrNone)
	wantCode(t, b.beat("o", 0, "a").ErrorCode, kafka.ErrGroupMaxSizeReached)
}

func TestHeartbeat_SessionsGoOnWhileNothingCanBeWritten(t *testing.T) {
	b := newBench()
	m, n := b.beat("m", 0, "a").MemberEpoch, b.beat("n", 0, "a").MemberEpoch
	written := len(b.log)
	b.around.Writable, b.around.Now, b.topics["a"] = false, 40_000, 3
	wantCode(t, b.beat("m", m).ErrorCode, kafka.ErrNone)
	wantCode(t, b.beat("m", m, "b").ErrorCode, kafka.ErrCoordinatorNotAvailable)
	b.around.Now = 50_000
	if b.run(b.Tick); len(b.log) != written {
		t.Fatal("it has written")
	}
	b.around.Writable, b.around.Now = true, 51_000
	b.run(b.Tick)
	wantCode(t, b.beat("m", m).ErrorCode, kafka.ErrNone)
	wantCode(t, b.beat("n", n).ErrorCode, kafka.ErrUnknownMemberID)
}

func TestStore_WhatComesAfterTheSubscriptionBeginsAtItsStart(t *testing.T) {
	b := newBench()
	wantCode(t, b.load(at('a', 0)).ErrorCode, kafka.ErrGroupIDNotFound)
	b.beat("m", 0, "a", "b")
	for id, want := range map[kafka.TopicIDPartition]kafka.Offset{at('a', 1): 50, at('a', 2): 10, at('b', 0): 10} {
		b.load(id)
		if x, _ := b.State("g", id); x.Start != want {
			t.Errorf("%v starts at %d, want %d", id, x.Start, want)
		}
	}
	wantCode(t, b.load(at('c', 0)).ErrorCode, kafka.ErrGroupIDNotFound)
}

func TestStore_TheMemoryLimitRefusesOnlyNewStates(t *testing.T) {
	b := newBench()
	b.beat("m", 0, "a")
	token := b.load(at('a', 0)).Token
	b.around.FreeStateBytes = -1
	wantCode(t, b.load(at('a', 1)).ErrorCode, kafka.ErrGroupMaxSizeReached)
	longer := sharepartition.Stored{Next: 60, Unfinished: make([]sharepartition.Unfinished, 1)}
	longer.Unfinished[0].Range = sharepartition.Range{First: 52, End: 55}
	b.run(func(s *Step) {
		q := &wire.StoreQueuesRequestQueue{Group: "g", TopicID: kafka.TopicID{'a'}, Token: token, Number: 1, State: longer.Encode()}
		wantCode(t, b.Store(s, q, 0).Value.ErrorCode, kafka.ErrNone)
	})
}

func TestAdmin_LargeChangesTakeStepsAndLeaveNothing(t *testing.T) {
	b := newBench()
	var to []ResetTarget
	for p := range 5000 {
		to = append(to, ResetTarget{StartOffset: StartOffset{TopicIDPartition: at('a', p), Start: 3}})
	}
	b.beat("m", 0, "a")
	b.beat("m", -1)
	for _, change := range []func(*Step) kafka.ErrorCode{
		func(s *Step) kafka.ErrorCode { return b.Reset(s, "g", to) },
		func(s *Step) kafka.ErrorCode { return b.Delete(s, "g") },
	} {
		steps := 0
		for code := codeRetry; code == codeRetry && steps < 10; steps++ {
			b.run(func(s *Step) {
				if code = change(s); s.Room < 0 {
					t.Fatal("the batch is too large")
				}
			})
		}
		if steps < 2 || steps == 10 {
			t.Fatalf("%d steps", steps)
		}
	}
	if b.Has("g") || b.Weight() != (Weight{}) {
		t.Errorf("%+v is left", b.Weight())
	}
}

func busyBench() *bench {
	b := newBench()
	b.topics["b"] = 1
	b.beat("m", 0, "a", "b")
	b.beat("n", 0, "a")
	b.load(at('a', 0))
	b.load(at('b', 0))
	b.beat("n", -1)
	b.TopicsGone(1, func(id kafka.TopicID) bool { return id[0] == 'b' })
	b.run(b.Tick)
	return b
}

func TestReplay_EveryCompactionGivesTheSameTable(t *testing.T) {
	b := busyBench()
	if len(b.States("g")) != 1 {
		t.Fatalf("after a purge the states are %+v", b.States("g"))
	}
	for cleaned := range len(b.log) + 1 {
		var again Table
		for i, r := range b.log {
			overtaken := slices.ContainsFunc(b.log[i+1:], func(later effect.Record) bool { return slices.Equal(later.Key, r.Key) })
			if i < cleaned && (overtaken || r.Value == nil) {
				continue
			}
			if err := again.Replay(r, 0); err != nil {
				t.Fatal(err)
			}
		}
		if again.Weight() != b.Weight() || !reflect.DeepEqual(again.AllStates(), b.AllStates()) ||
			!reflect.DeepEqual(again.Describe(b.topics, "g"), b.Describe(b.topics, "g")) {
			t.Errorf("cleaned below %d, it is %+v", cleaned, again.Describe(b.topics, "g"))
		}
	}
}

func FuzzReplay(f *testing.F) {
	for _, r := range busyBench().log {
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		b := busyBench()
		if !OwnsKey(key) || b.Replay(effect.Record{Key: key, Value: value}, 0) != nil {
			return
		}
		b.around.Now = 100_000
		b.run(b.Tick)
		for _, g := range b.Summaries() {
			b.run(func(s *Step) { wantCode(t, int16(b.Delete(s, g.Group)), kafka.ErrNone) })
		}
		if b.Weight() != (Weight{}) {
			t.Errorf("%+v is left", b.Weight())
		}
	})
}

// A deposed leader's log may end below the offset of a reset. If it could load the state, it would store that end.
func TestReset_FencesTheLeadersBeforeItsEpoch(t *testing.T) {
	for _, hasState := range []bool{false, true} {
		b := newBench()
		b.beat("m", 0, "a")
		if hasState {
			b.load(at('a', 0))
		}
		b.beat("m", -1)
		b.run(func(s *Step) {
			to := StartOffset{TopicIDPartition: at('a', 0), Start: 100, Epoch: 1}
			wantCode(t, int16(b.Reset(s, "g", []ResetTarget{{StartOffset: to}})), kafka.ErrNone)
		})
		wantCode(t, b.load(at('a', 0)).ErrorCode, kafka.ErrFencedLeaderEpoch)
	}
}
