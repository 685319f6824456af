package group

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

type txnCommitter func(m *Machine, now kafka.Timestamp, c CallID, r TxnCommitRequest) Effects

// closed is the pseudo error code that txnCode returns for an OldConnection reply.
const closed kafka.ErrorCode = -99

func txnCode(e Effects) kafka.ErrorCode {
	if response, ok := e.Replies[0].Response.(*wire.OffsetCommitResponse); ok {
		return kafka.ErrorCode(response.Topics[0].Partitions[0].ErrorCode)
	}
	return closed
}

// checkWhoCommits tries transactional offset commits from various senders while the group's second generation is in
// CompletingRebalance.
func checkWhoCommits(t *testing.T, commit txnCommitter) error {
	r := stableOf(t, testSettings(), "a")
	r.enter("b")
	r.join(joinRequest("a"))
	r.want("state", r.state(), "CompletingRebalance")
	instance := "static"
	for _, c := range []struct {
		who, group, member string
		instance           *string
		generation         int32
		want               kafka.ErrorCode
	}{
		{"no member", "g", "", nil, -1, kafka.ErrNone},
		{"a member of this generation", "g", "a", nil, 2, kafka.ErrNone},
		{"a member of the generation before", "g", "a", nil, 1, kafka.ErrIllegalGeneration},
		{"a member without a generation", "g", "a", nil, -1, kafka.ErrIllegalGeneration},
		{"one that is gone", "g", "c", nil, 2, kafka.ErrUnknownMemberID},
		{"an instance that has not joined", "g", "", &instance, -1, kafka.ErrUnknownMemberID},
		{"a member of a group that is gone", "h", "a", nil, 2, kafka.ErrIllegalGeneration},
		{"no member of a new group", "h", "", nil, -1, kafka.ErrNone},
		{"a name that no key holds", strings.Repeat("g", 1<<15), "", nil, -1, kafka.ErrInvalidGroupID},
	} {
		q := txnCommit(1, 0, 7)
		q.Group, q.MemberID, q.InstanceID, q.Generation = c.group, c.member, c.instance, c.generation
		e := commit(r.m, r.now, r.call(), q)
		if got := txnCode(e); got != c.want || (len(e.Records) > 0) != (c.want == kafka.ErrNone) {
			return fmt.Errorf("%s: %v and %d records, want %v", c.who, got, len(e.Records), c.want)
		}
	}
	return nil
}

// checkDelayedCommit checks that a delayed transaction version 1 commit is rejected. The client has retried on a
// new connection, and the original arrives two transactions later.
func checkDelayedCommit(t *testing.T, commit txnCommitter) error {
	r := newRig(t, testSettings())
	send := func(connection uint64, offset int64) kafka.ErrorCode {
		q := txnCommit(1, 0, offset)
		q.Version, q.Connection = 4, connection
		return txnCode(commit(r.m, r.now, r.call(), q))
	}
	for offset := int64(10); offset <= 20; offset += 10 {
		r.want("a commit", send(8, offset), kafka.ErrNone)
		r.m.EndTransaction(r.now, r.call(), Marker{Producer: 1, Commit: true, Written: true})
	}
	r.advance(20 * time.Minute)
	code := send(7, 10)
	r.m.EndTransaction(r.now, r.call(), Marker{Producer: 1, Commit: true, Written: true})
	if at := r.fetch("t", kafka.TopicID{}); code != closed || at != 20 {
		return fmt.Errorf("the delayed commit gets %v, and the group is at %d", code, at)
	}
	r.advance(senderMemory)
	r.want("what is held an hour later", r.m.Weight(), reweigh(r.m))
	return nil
}

// After a coordinator load, a transaction version 1 commit is rejected on a connection from before the load,
// because the request may be older than the pending offset.
func TestTxnCommit_AfterALoad(t *testing.T) {
	q, s := txnCommit(1, 0, 20), testSettings()
	written := newRig(t, s).m.CommitInTransaction(1, 1, q)
	s.FirstConnection = 9
	m := New(s)
	if err := m.ReplayStored(effect.Stored{Record: written.Records[0], Kind: effect.Transactional, Producer: q.Producer}); err != nil {
		t.Fatal(err)
	}
	m.Loaded(1)
	for _, c := range []struct {
		version    int16
		connection uint64
		want       kafka.ErrorCode
	}{{4, 8, closed}, {5, 8, kafka.ErrNone}, {4, 9, kafka.ErrNone}} {
		q.Version, q.Connection = c.version, c.connection
		if got := txnCode(m.CommitInTransaction(1, 1, q)); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func checkTxnCommits(t *testing.T, commit txnCommitter) error {
	if err := checkWhoCommits(t, commit); err != nil {
		return err
	}
	return checkDelayedCommit(t, commit)
}

func TestTxnCommit_WhoMay(t *testing.T) {
	if err := checkTxnCommits(t, (*Machine).CommitInTransaction); err != nil {
		t.Fatal(err)
	}
}

// asOffsetCommit returns a mutant that rejects a transactional commit whenever a plain OffsetCommit would fail with
// `code`.
func asOffsetCommit(code kafka.ErrorCode) txnCommitter {
	return func(m *Machine, now kafka.Timestamp, c CallID, r TxnCommitRequest) Effects {
		if _, got := m.begin(now).checkCommit(&r.CommitRequest); got == code {
			return m.Commit(now, c, r.CommitRequest)
		}
		return m.CommitInTransaction(now, c, r)
	}
}

var memberMutants = map[string]txnCommitter{
	"only members commit while there are any":     asOffsetCommit(kafka.ErrUnknownMemberID),
	"nobody commits until there is an assignment": asOffsetCommit(kafka.ErrRebalanceInProgress),
	"the generation does not count": func(m *Machine, now kafka.Timestamp, c CallID, r TxnCommitRequest) Effects {
		r.MemberID, r.Generation = "", -1
		return m.CommitInTransaction(now, c, r)
	},
}

func TestTxnCommit_MutantsAreRefuted(t *testing.T) {
	mutants := maps.Clone(memberMutants)
	mutants["the connection does not count"] = func(m *Machine, now kafka.Timestamp, c CallID, r TxnCommitRequest) Effects {
		r.Connection = 0
		return m.CommitInTransaction(now, c, r)
	}
	for name, commit := range mutants {
		if err := checkTxnCommits(t, commit); err == nil {
			t.Errorf("mutant %q was not refuted", name)
		} else {
			t.Logf("mutant %q: %v", name, err)
		}
	}
}

// tryProducers sends one transactional commit without a member ID, and commits for each classic member in the
// current and previous generation. It then aborts.
func (x *mixer) tryProducers(commit txnCommitter) error {
	type sender struct {
		member     string
		generation int32
	}
	wanted := map[sender]kafka.ErrorCode{{"", -1}: kafka.ErrNone}
	if g := x.m.groups["g"]; g != nil && g.consumer == nil && g.generation > 0 {
		for m := g.first; m != nil; m = m.next {
			wanted[sender{m.id, g.generation}] = kafka.ErrNone
			wanted[sender{m.id, g.generation - 1}] = kafka.ErrIllegalGeneration
		}
	}
	for s, want := range wanted {
		q := txnCommit(1, 0, 7)
		q.MemberID, q.Generation = s.member, s.generation
		e := commit(x.m, x.now, x.call(), q)
		if got := txnCode(e); got != want || (len(e.Records) > 0) != (want == kafka.ErrNone) {
			return fmt.Errorf("%+v gets %v and %d records from the group %q, want %v", s, got, len(e.Records), x.listed(), want)
		}
	}
	x.m.EndTransaction(x.now, x.call(), Marker{Producer: 1, Written: true})
	return nil
}

// exploreProducers calls tryProducers after each step of random request sequences in both group protocols,
// including during rebalances.
func exploreProducers(t *testing.T, commit txnCommitter) error {
	for seed := range sizetest.Pick[uint64](10, 1000) {
		s, _ := consumerSettings()
		x := &mixer{rig: newRig(t, s), random: rand.New(rand.NewPCG(seed, 2)), epochs: map[string]int32{}}
		for step := range 100 {
			if x.act(); x.random.IntN(4) == 0 {
				x.advance(4 * time.Second) // lets a rebalance reach its assignment phase
			}
			if err := x.tryProducers(commit); err != nil {
				return fmt.Errorf("seed %d, step %d: %w", seed, step, err)
			}
		}
	}
	return nil
}

// In every group state, a transactional offset commit is rejected only if it carries a member's old generation.
func TestTxnCommit_Model(t *testing.T) {
	if err := exploreProducers(t, (*Machine).CommitInTransaction); err != nil {
		t.Fatal(err)
	}
	for name, commit := range memberMutants {
		if err := exploreProducers(t, commit); err == nil {
			t.Errorf("mutant %q was not refuted", name)
		} else {
			t.Logf("mutant %q: %v", name, err)
		}
	}
}

// Pending offsets are limited per partition and by the state machine's memory limit. Transaction markers are
// applied even at the limit.
func TestTxnCommit_IsBounded(t *testing.T) {
	r := newRig(t, testSettings())
	send := func(id kafka.ProducerID, partition int32) kafka.ErrorCode {
		return txnCode(r.m.CommitInTransaction(r.now, r.call(), txnCommit(id, partition, int64(id))))
	}
	for id := range kafka.ProducerID(pendingMax) {
		r.want("a commit", send(id, 0), kafka.ErrNone)
	}
	r.want("one transaction more", send(pendingMax, 0), kafka.ErrInvalidCommitOffsetSize)
	r.want("another partition", send(pendingMax, 1), kafka.ErrNone)
	r.m.Limit(r.m.Weight())
	r.want("a third partition at the limit", send(pendingMax, 2), kafka.ErrInvalidCommitOffsetSize)
	r.want("the same again at the limit", send(pendingMax, 1), kafka.ErrNone)
	r.m.EndTransaction(r.now, r.call(), Marker{Producer: pendingMax - 1, Commit: true, Written: true})
	r.want("the offset", r.fetch("t", kafka.TopicID{}), pendingMax-1)
	r.want("transactions that still matter", len(r.m.transactions), 1)
}

// The memory accounted for pending offsets covers actual heap use in the worst case, where each offset has its own
// group and transaction.
func TestPending_WeighsNoLessThanItHolds(t *testing.T) {
	r := newRig(t, testSettings())
	before := heap()
	for i := range 2000 {
		q := txnCommit(kafka.ProducerID(i), 0, 1)
		q.Group, q.Version = fmt.Sprint("group-", i), 4
		r.m.CommitInTransaction(r.now, 1, q)
	}
	if held, weight := heap()-before, r.m.Weight().Offsets; held > weight || held < weight/4 {
		t.Errorf("it holds %d bytes and weighs %d", held, weight)
	}
}

// A deleted topic's pending offsets are removed immediately, unless the tombstone would also hit a pending offset
// of the recreated topic. Then removal waits for that transaction's marker.
func TestPending_OfADeletedTopicGoWithIt(t *testing.T) {
	r := newRig(t, testSettings())
	r.m.CommitInTransaction(r.now, r.call(), txnCommit(1, 1, 5))
	gone := r.m.Topics()
	r.want("topics", gone, []TopicRef{{Name: "t", ID: kafka.TopicID{1}}})
	r.commit(commitRequest("", -1, 6))
	next := txnCommit(2, 0, 7)
	next.Topics[0].TopicID = kafka.TopicID{2}
	r.m.CommitInTransaction(r.now, r.call(), next)
	r.want("tombstones", len(r.m.DeleteTopics(r.now, gone).Records), 1)
	r.want("pending", r.m.AppendPending(nil), []PendingOffset{{Group: "g", TopicPartition: kafka.TopicPartition{Topic: "t"}, Offset: 7,
		Producer: next.Producer, Since: r.now}})
	r.m.EndTransaction(r.now, r.call(), Marker{Producer: 2, Written: true})
	r.advance(0)
	r.want("topics in the end", len(r.m.Topics()), 0)
}

// Replies wait until an earlier transaction marker is committed, so that no client sees an offset that a failover
// could undo.
func TestMarker_DelaysWhatFollows(t *testing.T) {
	r := newRig(t, testSettings())
	written := r.m.CommitInTransaction(r.now, r.call(), txnCommit(1, 0, 5))
	marked := r.m.EndTransaction(r.now, r.call(), Marker{Producer: 1, Commit: true, Written: true})
	read := r.m.Fetch(wire.OffsetFetchRequestGroup{Group: "g", MemberEpoch: -1}, true)
	r.want("numbers", []Seq{written.Replies[0].After, marked.Seq, marked.Replies[0].After, read.After}, []Seq{1, 2, 2, 2})
}

// fuzzPending checks that an offset record in a committed transaction replays to the same state as the same record
// outside a transaction.
func fuzzPending(t *testing.T, k, v []byte) {
	m, plain := New(testSettings()), New(testSettings())
	err := replayAll(m, []effect.Stored{{Record: Record{Key: k, Value: v}, Kind: effect.Transactional}, {Kind: effect.CommitMarker}})
	if decoded, _ := decodeKey(k); !decoded.offset { // not an offset key, or not a valid key
		return
	}
	if want := plain.Replay(k, v, 1); (err == nil) != (want == nil) || dumpPending(m) != dumpPending(plain) {
		t.Fatalf("in a transaction: %s, %v; without: %s, %v", dumpPending(m), err, dumpPending(plain), want)
	}
}
