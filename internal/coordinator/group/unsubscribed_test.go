package group

import (
	"iter"
	"slices"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const day = 24 * time.Hour

// leftRig is a rig in which group "g" has a committed offset for topic "t". It also implements Catalog.
type leftRig struct {
	cutRig
	member     string
	generation int32
	isNamed    bool
	isOld      bool // the upgrade is not finalized
}

func (r *leftRig) Topic(kafka.TopicID) TopicState {
	return TopicState{Name: "t", ListsGroup: func(string) bool { return r.isNamed }}
}
func (r *leftRig) ID(string) kafka.TopicID { return cutPartition.TopicID }
func (r *leftRig) Deleted() iter.Seq2[kafka.TopicID, string] {
	return func(func(kafka.TopicID, string) bool) {}
}

func newLeftRig(t *testing.T) *leftRig {
	r, s := &leftRig{}, testSettings()
	r.oneLog = &oneLog{Log{HasLeader: true}}
	s.InitialDelay, s.MaxSession, s.RetentionCheck = 0, 24*day, time.Hour
	s.Catalog = func() Catalog { return r }
	s.Logs = func() Logs {
		if r.isOld {
			return nil
		}
		return r.oneLog
	}
	r.rig = newRig(t, s)
	r.store(10)
	return r
}

func reading(topic string) []byte {
	return bin.AppendString(bin.AppendCount(bin.AppendInt16(nil, 0), 1, false), topic, false)
}

// subscribe starts a new generation whose only member has the given subscription metadata.
func (r *leftRig) subscribe(metadata []byte) {
	r.t.Helper()
	call := r.call()
	r.take(r.m.Join(r.now, call, JoinRequest{Version: 3, NewMemberID: "m", JoinGroupRequest: &wire.JoinGroupRequest{Group: "g",
		MemberID: r.member, ProtocolType: consumerProtocol, SessionTimeoutMillis: int32(millis(24 * day)), RebalanceTimeoutMillis: 1000,
		Protocols: []wire.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata}}}}))
	r.advance(0)
	joined := answer[*wire.JoinGroupResponse](r.rig, call)
	r.member, r.generation = joined.MemberID, joined.Generation
	r.take(r.m.Sync(r.now, r.call(), &wire.SyncGroupRequest{Group: "g", MemberID: r.member, Generation: r.generation}))
	r.advance(0)
}

func (r *leftRig) wantAfter(d time.Duration, offset int64) {
	r.t.Helper()
	r.advance(d)
	r.wantTold("", offset, kafka.ErrNone)
}

func TestLeft_ExpiresAWholeRetentionAfterTheLastSubscription(t *testing.T) {
	r := newLeftRig(t)
	r.subscribe(reading("t"))
	r.wantAfter(8*day, 10)
	r.subscribe(reading("other"))
	r.wantAfter(6*day, 10)
	r.subscribe(reading("t")) // a brief subscription between two expiry sweeps
	r.subscribe(reading("other"))
	r.reload()
	r.wantAfter(6*day, 10)
	r.reload()
	r.wantAfter(day, 10)
	r.wantAfter(2*time.Hour, -1)
}

func TestLeft_CountsFromTheUpgrade(t *testing.T) {
	r := newLeftRig(t)
	r.isOld = true
	r.subscribe(reading("other"))
	r.wantAfter(8*day, 10)
	r.isOld = false
	r.wantAfter(7*day, 10)
	r.wantAfter(2*time.Hour, -1)
}

func TestLeft_UnreadableSubscriptionsAndNamedGroupsKeepTheirOffsets(t *testing.T) {
	unreadable, named := newLeftRig(t), newLeftRig(t)
	unreadable.subscribe([]byte{0})
	unreadable.wantAfter(20*day, 10)
	named.isNamed = true
	named.subscribe(reading("other"))
	named.wantAfter(20*day, 10)
}

func TestLeft_ExpiresInAGroupThatRunsOnlyBetweenSweeps(t *testing.T) {
	r := newLeftRig(t)
	for range 8 {
		r.subscribe(reading("other"))
		r.take(r.m.Leave(r.now, r.call(), 0, &wire.LeaveGroupRequest{Group: "g", MemberID: r.member}))
		r.member = ""
		r.advance(day)
	}
	r.wantAfter(0, -1)
}

func TestLeft_ANewSubscriptionEndsNoPendingOffset(t *testing.T) {
	r := newLeftRig(t)
	r.subscribe(reading("other"))
	r.advance(day)
	r.m.CommitInTransaction(r.now, r.call(), TxnCommitRequest{CommitRequest: cutCommit(20), Producer: effect.Producer{ID: 1}})
	before, key := len(r.rig.log), encodeOffsetKey("g", kafka.TopicPartition{Topic: "t"})
	r.subscribe(reading("t"))
	if slices.ContainsFunc(r.rig.log[before:], func(l logged) bool { return slices.Equal(l.Key, key) }) {
		t.Fatal("the old offset was written behind the pending one")
	}
	r.m.EndTransaction(r.now, r.call(), Marker{Producer: 1, Written: true})
	r.advance(0)
	r.subscribe(reading("other"))
	r.reload()
	r.wantAfter(7*day-time.Hour, 10)
}

func TestLeft_AnAnswerThatComesLateDeletesNothing(t *testing.T) {
	for name, meanwhile := range map[string]func(*leftRig){
		"a commit":       func(r *leftRig) { r.store(10) },
		"a subscription": func(r *leftRig) { r.subscribe(reading("t")) },
		"a name":         func(r *leftRig) { r.isNamed = true },
	} {
		t.Run(name, func(t *testing.T) {
			r := newLeftRig(t)
			r.isUnanswered = true
			r.wantAfter(8*day, 10)
			meanwhile(r)
			r.take(r.m.EndExpiry(r.now, "g", []UnreadRange{{Group: "g", ID: cutPartition, ExpiredOffset: 10, From: 10, To: 20}}))
			r.wantAfter(0, 10)
			if got := r.m.TakeMissedCount(); got != 0 {
				t.Errorf("%d offsets count as missed", got)
			}
		})
	}
}
