package group

import (
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func TestMachine_WritesNothingWithoutRoomAndCatchesUp(t *testing.T) {
	static := joinRequest("")
	static.InstanceID, static.NewMemberID = new("i"), "a"
	leave := func(r *rig) {
		r.take(r.m.Leave(r.now, r.call(), 0, &wire.LeaveGroupRequest{Group: "g", MemberID: "a"}))
	}
	for _, x := range []struct {
		what         string
		before, full func(r *rig)
		after        string
		offset       int64
	}{
		{what: "the last member leaves", full: leave, after: "classic Empty 0", offset: 7},
		{what: "the last session ends", full: func(r *rig) { r.advance(time.Minute) }, after: "classic Empty 0", offset: 7},
		{what: "a static member restarts", after: "classic Stable 1", offset: 7, full: func(r *rig) {
			again := static
			again.NewMemberID = "b"
			joined := answer[*wire.JoinGroupResponse](r, r.join(again))
			r.want("its join", kafka.ErrorCode(joined.ErrorCode), kafka.ErrCoordinatorNotAvailable)
		}},
		{what: "offsets expire", before: leave, offset: -1, full: func(r *rig) { r.take(r.m.Expire(r.now, time.Millisecond)) }},
		{what: "a topic goes", after: "classic Stable 1", offset: -1, full: func(r *rig) {
			r.take(r.m.DeleteTopics(r.now, []TopicRef{{Name: "t", ID: kafka.TopicID{1}}}))
		}},
	} {
		s, cluster := consumerSettings()
		r := newRig(t, s)
		r.join(static)
		r.advance(4 * time.Second)
		r.sync("a", 1)
		r.commit(commitRequest("a", 1, 7))
		if x.before != nil {
			x.before(r)
		}
		written := len(r.log)
		cluster.moment.Room = effect.ReserveOnly
		x.full(r)
		r.advance(3 * time.Second)
		r.want(x.what+": records without room", len(r.log), written)
		cluster.moment.Room = effect.HasRoom
		r.advance(2 * time.Second)
		r.reload()
		r.want(x.what, r.listed(), x.after)
		r.want(x.what, r.fetch("t", kafka.TopicID{1}), x.offset)
	}
}
