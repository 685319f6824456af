package group

import (
	"fmt"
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

// streamsBeat sends a StreamsGroupHeartbeat, and returns the member's epoch and the error code. A join has one subtopology
// with the given id, which reads the topic t.
func (r *rig) streamsBeat(id string, epoch int32, subtopology string) (int32, kafka.ErrorCode) {
	r.t.Helper()
	none := []wire.TaskIDs{}
	q := &wire.StreamsGroupHeartbeatRequest{Group: "g", MemberID: id, MemberEpoch: epoch, RebalanceTimeoutMillis: 60_000,
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none}
	if epoch == 0 {
		q.Topology = &wire.StreamsGroupHeartbeatRequestTopology{Subtopologies: []wire.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: subtopology, SourceTopics: []string{"t"}}}}
	}
	asked, no := groupconsumer.NewStreamsRequest(q, groupconsumer.Caller{})
	if no != nil {
		r.t.Fatal(no)
	}
	r.take(r.m.Consumers().Heartbeat(r.now, r.call(), asked))
	if no, isRefused := r.streamsAnswer.(*groupconsumer.Refusal); isRefused {
		return 0, no.Code
	}
	return r.streamsAnswer.(*groupconsumer.StreamsReply).Response.MemberEpoch, kafka.ErrNone
}

// runStreams lets a member join, commit an offset with its tasks, and leave. `during` runs while the group is stable.
func (r *rig) runStreams(subtopology string, offset int64, during func()) {
	r.t.Helper()
	epoch, code := r.streamsBeat("s", 0, subtopology)
	r.want("the join of a streams member", code, kafka.ErrNone)
	r.assign()
	epoch, _ = r.streamsBeat("s", epoch, "")
	r.want("its commit", commitCode(r, r.commit(commitRequest("s", epoch, offset))), kafka.ErrNone)
	during()
	_, code = r.streamsBeat("s", -1, "")
	r.want("its leave", code, kafka.ErrNone)
}

func TestStreams_AnEmptyGroupChangesItsProtocolAndKeepsItsOffsets(t *testing.T) {
	s, _ := consumerSettings()
	r := classicPair(t, s, assignmentOf("tasks", 0), assignmentOf("tasks", 1))
	r.want("commit", commitCode(r, r.commit(commitRequest("a", 1, 7))), kafka.ErrNone)
	_, code := r.streamsBeat("s", 0, "0")
	r.want("a streams member beside classic ones", code, kafka.ErrGroupIDNotFound)
	r.advance(time.Hour)
	r.runStreams("0", 8, func() {
		r.want("a consumer beside it", kafka.ErrorCode(r.beat("c", 0).ErrorCode), kafka.ErrGroupIDNotFound)
		joined := answer[*wire.JoinGroupResponse](r, r.join(joinRequest("")))
		r.want("a classic member beside it", kafka.ErrorCode(joined.ErrorCode), kafka.ErrInconsistentGroupProtocol)
	})
	r.beat("c", 0)
	_, code = r.streamsBeat("s", 0, "0")
	r.want("a streams member beside a consumer", code, kafka.ErrGroupIDNotFound)
	r.beat("c", -1)
	r.runStreams("0", 9, func() {})
	r.runStreams("another topology", 10, func() { r.want("weight", r.m.Weight(), reweigh(r.m)) })
	r.enter("a")
	r.want("weight", r.m.Weight(), reweigh(r.m))

	var seen []string
	random := rand.New(rand.NewPCG(1, 1))
	for seq := Seq(1); seq <= r.m.seq; seq++ {
		prefix := slices.DeleteFunc(slices.Clone(r.log), func(l logged) bool { return l.seq > seq })
		load := func(log []logged) string {
			after := &rig{t: t, m: New(s), now: r.now, log: log, committed: seq}
			after.reload()
			return fmt.Sprint(strings.Fields(after.listed())[0], " at ", after.fetch("t", kafka.TopicID{1}))
		}
		whole := load(slices.Clone(prefix))
		for range 10 {
			r.want("compacted", load(compacted(prefix, random)), whole)
		}
		seen = append(seen, whole)
	}
	r.want("what new coordinators find", strings.Join(slices.Compact(seen), "; "), "classic at -1; classic at 7; streams at 7; "+
		"streams at 8; consumer at 8; streams at 8; streams at 9; streams at 10; classic at 10")
}

func TestStreams_ARefusedJoinChangesNothing(t *testing.T) {
	for want, change := range map[kafka.ErrorCode]func(r *rig, cluster *oneTopic){
		kafka.ErrGroupMaxSizeReached:     func(r *rig, _ *oneTopic) { r.m.Limit(r.m.Weight()) },
		kafka.ErrCoordinatorNotAvailable: func(_ *rig, c *oneTopic) { c.moment.Room = effect.NoRoom },
	} {
		s, cluster := consumerSettings()
		r := newRig(t, s)
		r.beat("c", 0)
		r.beat("c", -1)
		change(r, cluster)
		before := fmt.Sprint(r.listed(), len(r.log), r.m.Weight())
		_, code := r.streamsBeat("s", 0, "0")
		r.want("the join", code, want)
		r.want("afterwards", fmt.Sprint(r.listed(), len(r.log), r.m.Weight()), before)
	}
}

func TestStreams_ADeletedGroupLeavesNothing(t *testing.T) {
	s, _ := consumerSettings()
	r := newRig(t, s)
	r.runStreams("0", 8, func() {})
	r.take(r.m.DeleteGroup(r.now, r.call(), "g"))
	r.want("weight", r.m.Weight(), Weight{})
	r.reload()
	r.want("groups after a load", r.listed(), "")
}
