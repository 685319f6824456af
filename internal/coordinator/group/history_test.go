package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// events formats the history of group g. A star marks an event that has started a rebalance.
func (r *rig) events() string {
	var list []string
	for _, e := range r.m.Report(r.now, "g").Events {
		star := map[bool]string{true: "*"}[e.StartsRebalance]
		list = append(list, strings.Join(strings.Fields(fmt.Sprintln(star+e.Member, e.Kind, e.ClientReason, e.Detail, e.Other.Host)), " "))
	}
	return strings.Join(list, "; ")
}

func (r *rig) leaveBecause(reason string, ids ...string) {
	q := &wire.LeaveGroupRequest{Group: "g"}
	for _, id := range ids {
		q.Members = append(q.Members, wire.LeaveGroupRequestMember{MemberID: id, Reason: &reason})
	}
	r.take(r.m.Leave(r.now, r.call(), 5, q))
}

func TestHistory_OfAClassicGroup(t *testing.T) {
	r := stableOf(t, testSettings(), "a", "b", "c", "d")
	r.leaveBecause("closing", "c", "d")
	r.join(joinRequest("a"))
	for i := range 12 {
		r.want("heartbeat", r.heartbeat("b", 1), kafka.ErrRebalanceInProgress)
		w := r.m.Report(r.now, "g").Wait
		r.want("awaited", w.Count, 1)
		r.want("wait", []any{w.Members[0].Member, w.ElapsedMs, w.RemainingMs}, []any{"b", i * 5000, 60_000 - i*5000})
		r.advance(5 * time.Second)
	}
	q := joinRequest("")
	q.Protocols = protocols("sticky", "")
	r.join(q)
	r.advance(time.Minute)
	r.want("events", r.events(), "*a joined; b joined; c joined; d joined; *c left closing; d left closing; b rebalance-timeout; "+
		"refused its assignors are [sticky], and the group accepts [range]; *a session-timeout")
	r.want("counts", r.m.History().TakeActivity().Rebalances, "map[joined:1 left:1 session-timeout:1]")
	r.reload()
	r.want("after a load", r.events(), "")
}

func TestHistory_OfAConsumerGroup(t *testing.T) {
	s, _ := consumerSettings()
	r := newRig(t, s)
	for _, id := range []string{"a", "twin"} {
		q, _ := groupconsumer.NewRequest(&wire.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: id, InstanceID: new("i"),
			SubscribedTopicNames: []string{"t"}, Topics: []wire.ConsumerGroupHeartbeatRequestTopic{}},
			1, groupconsumer.Caller{Host: "/" + id}, nil)
		r.take(r.m.Consumers().Heartbeat(r.now, r.call(), q))
	}
	r.assign()
	r.beat("b", 0)
	r.beat("b", -1)
	r.advance(time.Minute)
	r.want("events", r.events(),
		"*a joined; twin refused another member has its group.instance.id /a; *b joined; *b left; *a session-timeout")
}

func TestHistory_NamesBothHostsOfAStaticMember(t *testing.T) {
	r := newRig(t, testSettings())
	for _, id := range []string{"a", "b"} {
		q := joinRequest("")
		q.NewMemberID, q.InstanceID, q.Caller.Host = id, new("i"), "/"+id
		r.join(q)
		r.advance(4 * time.Second)
		r.sync(id, 1)
	}
	r.want("host", r.m.Describe(0, "g").Value.Members[0].ClientHost, "/b")
	r.take(r.m.Heartbeat(r.now, r.call(), &wire.HeartbeatRequest{Group: "g", MemberID: "a", InstanceID: new("i"), Generation: 1}))
	r.want("events", r.events(), "*a joined; a replaced /b; a fenced /b")
}

func TestHistory_ARepeatedCommitIsNoProgress(t *testing.T) {
	r := newRig(t, testSettings())
	for _, offset := range []int64{1, 2, 2, 2} {
		r.commit(commitRequest("", -1, offset))
		r.advance(5 * time.Second)
	}
	r.want("unchanged", r.m.Report(r.now, "g").UnchangedMs, "map[t:map[0:15000]]")
}

func TestHistory_SaysWhetherADepartedMemberHadCommittedProgress(t *testing.T) {
	r := stableOf(t, testSettings(), "a", "b")
	r.commit(commitRequest("a", 1, 5))
	r.commit(commitRequest("b", 1, 5))
	r.leaveBecause("closing", "a", "b")
	progressed := map[string]bool{}
	for _, e := range r.m.Report(r.now, "g").Events {
		if e.IsDeparture() {
			progressed[e.Member] = *e.HasProgressed
		}
	}
	r.want("progressed", progressed, "map[a:true b:false]")
}

// keepAlive lets 20 s pass, in which all members follow the group's rebalances.
func (r *rig) keepAlive() {
	for range 4 {
		g := r.m.groups["g"]
		for _, m := range r.m.Consumers().Describe(r.now, "g").Value.Members {
			r.beat(m.MemberID, m.MemberEpoch)
		}
		for m := g.first; m != nil && g.phase == preparing; m = m.next {
			r.join(joinRequest(m.id))
		}
		for m := g.first; m != nil; m = m.next {
			r.sync(m.id, g.generation)
		}
		r.advance(5 * time.Second)
	}
}

func TestHistory_OnlyRepeatedDeparturesAreAStorm(t *testing.T) {
	const size = 20
	for name, c := range map[string]struct {
		leaves         func(step int) int // the member that leaves, or nil
		joins, isStorm bool
	}{
		"idle":               {},
		"scale-out":          {joins: true},
		"rolling deployment": {joins: true, leaves: func(step int) int { return step }},
		"restart loop":       {joins: true, leaves: func(step int) int { return size + step - 1 }, isStorm: true},
	} {
		for protocol, join := range map[string]func(*rig, string){
			"classic": func(r *rig, id string) { r.enter(id) }, "consumer": func(r *rig, id string) { r.beat(id, 0) },
		} {
			s, _ := consumerSettings()
			s.Consumer.MaxSize = 2 * size
			r, hasWarned := newRig(t, s), false
			for i := range size {
				join(r, fmt.Sprint(i))
			}
			for step := range size {
				if r.keepAlive(); c.leaves != nil {
					r.leaveBecause("closing", fmt.Sprint(c.leaves(step)))
				}
				if r.keepAlive(); c.joins {
					join(r, fmt.Sprint(size+step))
				}
				report := r.m.Report(r.now, "g")
				hasWarned = hasWarned || report.Rounds.Count+report.Rejoins.Count > 0
			}
			_, _, members := r.m.groups["g"].shown()
			if storms := r.m.History().Storms(r.now); hasWarned != c.isStorm || len(storms) > 0 != c.isStorm || members < size {
				t.Errorf("%s, %s: %d members, warned: %t, storms: %+v", name, protocol, members, hasWarned, storms)
			}
		}
	}
}

func TestHistory_HasTheIntervalOfAnOffsetThatAdvances(t *testing.T) {
	r := newRig(t, testSettings())
	for _, c := range []struct{ offset, intervalMs int64 }{{1, 0}, {1, 0}, {5, 10_000}, {5, 10_000}, {2, 0}, {3, 5000}} {
		r.commit(commitRequest("", -1, c.offset))
		r.want("interval", r.m.Report(r.now, "g").Progress["t"][0].IntervalMs, c.intervalMs)
		r.advance(5 * time.Second)
	}
}
