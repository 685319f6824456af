package group

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// oneTopic is fake cluster metadata with a single topic t of two partitions.
type oneTopic struct{ moment effect.Moment }

func (c *oneTopic) Moment() effect.Moment            { return c.moment }
func (c *oneTopic) Metadata() groupconsumer.Metadata { return c }
func (*oneTopic) Streams(string) groupconsumer.StreamsSettings {
	return groupconsumer.StreamsSettings{Session: 60_000, Interval: 1000}
}

func (*oneTopic) Timing(string) (session, interval time.Duration) { return time.Minute, time.Second }
func (*oneTopic) Name(kafka.TopicID) string                       { return "t" }
func (*oneTopic) Names() iter.Seq[string]                         { return slices.Values([]string{"t"}) }
func (*oneTopic) Undeletion(string) (bool, kafka.Timestamp)       { return false, 0 }
func (*oneTopic) Racks(string) [][]string                         { return nil }
func (*oneTopic) MayDescribe(groupconsumer.Caller, string) bool   { return true }
func (*oneTopic) Topic(string) (kafka.TopicID, int)               { return kafka.TopicID{1}, 2 }

func consumerSettings() (Settings, *oneTopic) {
	s, cluster := testSettings(), &oneTopic{effect.Moment{Current: true}}
	s.Consumer = groupconsumer.Settings{MaxSize: 10, Assignors: []string{"uniform"}, Upgrade: true, Downgrade: true}
	s.Surroundings = cluster
	return s, cluster
}

// beat sends a ConsumerGroupHeartbeat for a member that owns no partitions.
func (r *rig) beat(id string, epoch int32) *wire.ConsumerGroupHeartbeatResponse {
	r.t.Helper()
	q := &wire.ConsumerGroupHeartbeatRequest{
		Group: "g", MemberID: id, MemberEpoch: epoch, RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{"t"},
		Topics: []wire.ConsumerGroupHeartbeatRequestTopic{},
	}
	asked, no := groupconsumer.NewRequest(q, 1, groupconsumer.Caller{}, nil)
	if no != nil {
		r.t.Fatal(no)
	}
	c := r.call()
	r.take(r.m.Consumers().Heartbeat(r.now, c, asked))
	return answer[*wire.ConsumerGroupHeartbeatResponse](r, c)
}

// assign computes and adopts the target assignments that are due.
func (r *rig) assign() {
	r.advance(time.Second)
	for _, job := range r.m.Consumers().TakeJobs() {
		r.take(r.m.Consumers().Adopt(r.now, job.Run(&oneTopic{})))
	}
}

func (r *rig) listed() string {
	var b strings.Builder
	for _, g := range r.m.List(&wire.ListGroupsRequest{}).Value {
		fmt.Fprint(&b, g.GroupType, " ", g.GroupState, " ", len(r.m.Describe(0, g.Group).Value.Members))
	}
	return b.String()
}

// assignmentOf encodes a classic member assignment with the given partitions of t and assignor user data.
func assignmentOf(data string, partitions ...byte) string {
	b := []byte{0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, byte(len(partitions))}
	for _, p := range partitions {
		b = append(b, 0, 0, 0, p)
	}
	return string(append(b, 0, 0, 0, byte(len(data)))) + data
}

// classicPair returns a rig with a stable classic group whose members a and b have the given assignments.
func classicPair(t *testing.T, s Settings, a, b string) *rig {
	r := newRig(t, s)
	r.enter("a")
	r.enter("b")
	r.advance(6 * time.Second)
	r.sync("b", 1)
	r.sync("a", 1, "a", a, "b", b)
	return r
}

// rejoin sends a JoinGroup for a classic member of a group converted to the consumer protocol, which responds
// immediately. It returns the generation.
func (r *rig) rejoin(id string) int32 {
	r.t.Helper()
	joined := answer[*wire.JoinGroupResponse](r, r.join(joinRequest(id)))
	r.want("JoinGroup", kafka.ErrorCode(joined.ErrorCode), kafka.ErrNone)
	return joined.Generation
}

func TestMigration_EveryCompactionOfEveryPrefixHasOneKindOfGroup(t *testing.T) {
	s, _ := consumerSettings()
	r := classicPair(t, s, assignmentOf("", 0), assignmentOf("", 1))
	r.want("commit", commitCode(r, r.commit(commitRequest("a", 1, 7))), kafka.ErrNone)
	r.beat("new", 0)
	r.assign()
	r.want("after the upgrade", r.listed(), "consumer Stable 3")
	r.want("a member whose partitions stay", r.heartbeat("a", 1), kafka.ErrNone)
	r.want("its commit", commitCode(r, r.commit(commitRequest("a", 1, 8))), kafka.ErrNone)
	r.want("a commit for its partition", commitCode(r, r.commit(commitRequest("b", 1, 0))), kafka.ErrIllegalGeneration)
	r.beat("new", -1)
	r.assign()
	r.want("a member that lags", r.heartbeat("a", 1), kafka.ErrRebalanceInProgress)
	generation := r.rejoin("a")
	r.want("before all have one epoch", r.listed(), "consumer Stable 2")
	r.rejoin("b")
	r.want("after the downgrade", r.listed(), "classic PreparingRebalance 2")
	r.want("a commit after it", commitCode(r, r.commit(commitRequest("a", generation, 9))), kafka.ErrNone)
	r.want("weight", r.m.Weight(), reweigh(r.m))

	var seen []string
	random := rand.New(rand.NewPCG(1, 1))
	for seq := Seq(1); seq <= r.m.seq; seq++ {
		prefix := slices.DeleteFunc(slices.Clone(r.log), func(l logged) bool { return l.seq > seq })
		load := func(log []logged) string {
			after := &rig{t: t, m: New(s), now: r.now, log: log, committed: seq}
			after.reload()
			return fmt.Sprint(after.listed(), " at ", after.fetch("t", kafka.TopicID{1}))
		}
		whole := load(slices.Clone(prefix))
		for range 10 {
			r.want("compacted", load(compacted(prefix, random)), whole)
		}
		seen = append(seen, whole)
	}
	r.want("what new coordinators find", strings.Join(slices.Compact(seen), "; "), "classic Stable 2 at -1; classic Stable 2 at 7; "+
		"consumer Assigning 3 at 7; consumer Assigning 3 at 8; consumer Assigning 2 at 8; "+
		"classic PreparingRebalance 2 at 8; classic PreparingRebalance 2 at 9")
}

func TestMigration_ARefusedUpgradeChangesNothing(t *testing.T) {
	for _, x := range []struct {
		b      string
		change func(r *rig, cluster *oneTopic)
		want   kafka.ErrorCode
		says   string
	}{
		{change: func(r *rig, _ *oneTopic) { r.m.settings.Consumer.Upgrade = false }, want: kafka.ErrGroupIDNotFound, says: "policy"},
		{change: func(r *rig, _ *oneTopic) { r.m.settings.Consumer.MaxSize = 2 }, want: kafka.ErrGroupMaxSizeReached, says: "max.size"},
		{change: func(r *rig, _ *oneTopic) { r.m.settings.MaxBatchBytes = 400 }, want: kafka.ErrGroupIDNotFound, says: "one write"},
		{change: func(r *rig, _ *oneTopic) { r.m.Limit(r.m.Weight()) }, want: kafka.ErrGroupMaxSizeReached, says: "memory"},
		{change: func(r *rig, _ *oneTopic) { r.enter("c") }, want: kafka.ErrCoordinatorLoadInProgress, says: "rebalance"},
		{change: func(_ *rig, c *oneTopic) { c.moment.Current = false }, want: kafka.ErrCoordinatorLoadInProgress, says: "metadata"},
		{change: func(_ *rig, c *oneTopic) { c.moment.Room = effect.NoRoom }, want: kafka.ErrCoordinatorNotAvailable, says: "cannot write"},
		{b: assignmentOf("tasks", 1), want: kafka.ErrGroupIDNotFound, says: "assignor"},
		{b: assignmentOf("", 0), want: kafka.ErrGroupIDNotFound, says: "assignor"},
		{b: "junk", want: kafka.ErrGroupIDNotFound, says: "assignor"},
	} {
		s, cluster := consumerSettings()
		r := classicPair(t, s, assignmentOf("", 0), x.b)
		if x.change != nil {
			x.change(r, cluster)
		}
		before := fmt.Sprint(dump(r.m), len(r.log), r.m.Weight())
		if p := r.beat("new", 0); kafka.ErrorCode(p.ErrorCode) != x.want || !strings.Contains(*p.ErrorMessage, x.says) {
			t.Errorf("want %v with %q: %v", x.want, x.says, p)
		}
		r.want(x.says, fmt.Sprint(dump(r.m), len(r.log), r.m.Weight()), before)
	}
}

func TestMigration_WhatACooperativeMemberStillReadsGoesToNobodyElse(t *testing.T) {
	s, _ := consumerSettings()
	r := newRig(t, s)
	q := joinRequest("")
	owned := "\x00\x01" + subscriptionOf("t")[2:] + assignmentOf("", 0, 1)[2:21]
	q.NewMemberID, q.Version, q.Protocols = "a", 3, protocols("range", owned)
	r.join(q)
	r.advance(6 * time.Second)
	r.sync("a", 1, "a", assignmentOf("", 0))
	epoch := r.beat("new", 0).MemberEpoch
	r.assign()
	p := r.beat("new", epoch)
	r.want("before it has joined again", len(p.Assignment.Topics), 0)
	r.want("quiet", r.m.IsQuiet(), false)
	r.rejoin("a")
	r.want("afterwards", r.beat("new", p.MemberEpoch).Assignment.Topics[0].Partitions, []int32{1})
	r.want("quiet", r.m.IsQuiet(), true)
}

func TestMigration_ThePolicyMayForbidTheWayBack(t *testing.T) {
	s, _ := consumerSettings()
	s.Consumer.Downgrade = false
	r := classicPair(t, s, assignmentOf("", 0), assignmentOf("", 1))
	r.beat("new", 0)
	r.beat("new", -1)
	r.assign()
	r.rejoin("a")
	r.rejoin("b")
	r.want("group", r.listed(), "consumer Stable 2")
}

func TestConsumers_AnEmptyGroupChangesItsProtocolAndExpires(t *testing.T) {
	s, cluster := consumerSettings()
	s.Consumer.Upgrade, s.Consumer.Downgrade = false, false
	r := newRig(t, s)
	r.commit(commitRequest("", -1, 7))
	epoch := r.beat("m", 0).MemberEpoch
	r.want("a commit of nobody", commitCode(r, r.commit(commitRequest("", -1, 0))), kafka.ErrUnknownMemberID)
	enter := func() kafka.ErrorCode {
		return kafka.ErrorCode(answer[*wire.JoinGroupResponse](r, r.enter("a")).ErrorCode)
	}
	r.want("a classic member", enter(), kafka.ErrInconsistentGroupProtocol)
	r.want("subscribed", r.m.groups["g"].subscribes("t"), true)
	r.advance(2 * time.Minute)
	r.want("after its session", r.listed(), "consumer Empty 0")

	cluster.moment.Room = effect.NoRoom
	r.want("on a full disk", enter(), kafka.ErrCoordinatorNotAvailable)
	cluster.moment.Room = effect.HasRoom
	joined := r.enter("a")
	r.advance(4 * time.Second)
	r.want("the generation is above the epoch", answer[*wire.JoinGroupResponse](r, joined).Generation > epoch, true)
	r.advance(2 * time.Minute)

	r.beat("m", 0)
	r.advance(s.OffsetRetention / 2)
	r.reload()
	r.advance(s.OffsetRetention / 2)
	r.want("the offset, while the member left less than the retention ago", r.fetch("t", kafka.TopicID{1}), 7)
	r.advance(time.Hour)
	r.reload()
	r.want("what is left", fmt.Sprint(r.listed(), r.m.Weight()), fmt.Sprint("", Weight{}))
}

func TestConsumers_AHeartbeatWaitsOnlyForItsOwnRecords(t *testing.T) {
	s, _ := consumerSettings()
	r := newRig(t, s)
	epoch := r.beat("m", 0).MemberEpoch
	r.hold = true
	r.want("a join is answered early", r.beat("other", 0) != nil, false)
	r.want("a heartbeat that changes nothing is answered", r.beat("m", epoch) != nil, true)
	r.beat("m", -1)
	r.want("a leave is answered early", r.answers[r.calls] != nil, false)
}

func TestConsumers_ATransactionCommitsByTheEpochsOfItsMember(t *testing.T) {
	s, _ := consumerSettings()
	r := newRig(t, s)
	first := r.beat("m", 0).MemberEpoch
	r.assign()
	epoch := r.beat("m", first).MemberEpoch
	commit := func(id string, epoch int32) kafka.ErrorCode {
		q, c := commitRequest(id, epoch, 1), r.call()
		q.Version = 5
		r.take(r.m.CommitInTransaction(r.now, c, TxnCommitRequest{CommitRequest: q, Producer: effect.Producer{ID: 1}}))
		return commitCode(r, c)
	}
	r.want("its epoch", commit("m", epoch), kafka.ErrNone)
	r.want("one before it got the partition", commit("m", first), kafka.ErrIllegalGeneration)
	r.want("another member", commit("x", epoch), kafka.ErrUnknownMemberID)
	r.want("no member", commit("", -1), kafka.ErrNone)
	for member, want := range map[string]kafka.ErrorCode{"m": kafka.ErrNone, "x": kafka.ErrUnknownMemberID} {
		fetched := r.m.Fetch(wire.OffsetFetchRequestGroup{Group: "g", MemberID: &member, MemberEpoch: first}, false)
		r.want("the fetch of "+member, kafka.ErrorCode(fetched.Value.ErrorCode), want)
	}
}
