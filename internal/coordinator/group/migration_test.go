package group

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// mixer sends classic and consumer protocol requests to one group, in random order.
type mixer struct {
	*rig
	random *rand.Rand
	epochs map[string]int32 // the member epoch that each consumer protocol member last received
}

// classic simulates a rebalance in which a random subset of the classic members takes part.
func (x *mixer) classic() {
	members := x.m.Describe(0, "g").Value.Members
	members = slices.DeleteFunc(members, func(m wire.DescribeGroupsResponseGroupMember) bool {
		return m.ClientID == "" || x.random.IntN(8) == 0
	})
	var calls []CallID
	for _, m := range members {
		calls = append(calls, x.join(joinRequest(m.MemberID)))
	}
	x.advance(time.Duration(x.random.IntN(2)) * 4 * time.Second)
	for _, c := range calls {
		if j := answer[*wire.JoinGroupResponse](x.rig, c); j != nil && j.ErrorCode == 0 {
			x.sync(j.MemberID, j.Generation, j.MemberID, assignmentOf("", 0, 1))
			_ = x.heartbeat(j.MemberID, j.Generation) // any error code can be valid here
		}
	}
}

func (x *mixer) act() {
	id := fmt.Sprint("m", x.random.IntN(2))
	switch x.random.IntN(12) {
	case 0:
		x.enter(fmt.Sprint("c", x.calls))
	case 1, 2, 3:
		x.classic()
	case 4, 5:
		x.epochs[id] = x.beat(id, x.epochs[id]).MemberEpoch
	case 6, 7:
		x.beat(id, -1)
	case 8, 9:
		x.assign()
	case 10:
		x.advance(time.Duration(x.random.IntN(12)) * time.Second)
	case 11:
		x.log = compacted(x.log, x.random)
		x.reload()
	}
}

// kinds reports whether the log has live (not tombstoned) records of a classic group and of a converted consumer
// group.
func kinds(log []logged) (classic, converted bool) {
	last := map[string][]byte{}
	for _, l := range log {
		last[string(l.Key)] = l.Value
	}
	for key, value := range last {
		classic = classic || value != nil && key[1] == keyGroup
		converted = converted || value != nil && key[1] > keyGroup
	}
	return classic, converted
}

func TestMigration_AnyMixOfRequestsLeavesOneKindOfGroup(t *testing.T) {
	conversions := map[bool]int{}
	for seed := range sizetest.Pick[uint64](30, 1000) {
		s, cluster := consumerSettings()
		x := &mixer{rig: newRig(t, s), random: rand.New(rand.NewPCG(seed, 1)), epochs: map[string]int32{}}
		for step := range 150 {
			cluster.moment = effect.Moment{Current: x.random.IntN(10) > 0}
			before := x.m.groups["g"]
			was, live := before != nil && before.consumer != nil, before != nil && before.phase != empty
			x.act()
			g := x.m.groups["g"]
			is := g != nil && g.consumer != nil
			if classic, converted := kinds(x.log); converted != is || classic && converted {
				t.Fatalf("seed %d, step %d: %q; classic records: %v, others: %v", seed, step, x.listed(), classic, converted)
			}
			var weight Weight
			if is {
				weight.Members = g.consumer.Weight()
			} else {
				weight = reweigh(x.m)
			}
			x.want("weight", x.m.Weight(), weight)
			if live && was != is {
				conversions[is]++
			}
		}
		x.advance(10 * time.Minute)
		x.want("calls without an answer", len(x.m.Owed()), 0)
		x.want("members whose sessions do not end", x.m.Weight().Members, 0)
		x.want("a commit for the empty group", commitCode(x.rig, x.commit(commitRequest("", -1, 1))), kafka.ErrNone)
	}
	if conversions[true] < 10 || conversions[false] < 10 {
		t.Errorf("too few groups with members are converted to show anything: %v", conversions)
	}
}
