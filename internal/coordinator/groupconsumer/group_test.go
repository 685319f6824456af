package groupconsumer

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// stableGroup returns a stable group with the given number of members, all subscribed to topic t.
func stableGroup(t testing.TB, members, partitions int, static bool) (*shard, []*promptMember) {
	c := newShard(topics{"t": partitions})
	var all []*promptMember
	for i := range members {
		q := joining(fmt.Sprint("m", i), "t")
		if static {
			q.InstanceID = new(fmt.Sprint("i", i))
		}
		all = append(all, c.enter(t, q))
		c.pass(1)
	}
	c.settle(t, all...)
	return c, all
}

func taken(members []*promptMember) (n int) {
	for _, m := range members {
		n += m.taken
	}
	return n
}

func TestGroup_AThousandMembersSettleWithinOneHeartbeatInterval(t *testing.T) {
	began := newShard(nil).now
	c, members := stableGroup(t, 1000, 2000, false)
	if took := c.now - began; took >= interval {
		t.Errorf("they are stable after %d ms", took)
	}
	if slices.ContainsFunc(members, func(m *promptMember) bool { return len(m.holds) != 2 }) {
		t.Error("a member does not hold 2 partitions")
	}
	largest := slices.MaxFunc(c.batches, func(a, b []effect.Record) int { return len(a) - len(b) })
	if len(c.batches) > 6*len(members) || len(largest) > 3 {
		t.Errorf("%d batches, the largest with %d records", len(c.batches), len(largest))
	}
	c.pass(20_000)
	m := members[0]
	if c.send(t, m, beating(m.id, m.epoch)); m.next != c.now+interval {
		t.Errorf("a member of a quiet group comes again after %d ms", m.next-c.now)
	}
}

func TestGroup_ARollingRestartMovesOnlyWhatHasToMove(t *testing.T) {
	for _, static := range []bool{false, true} {
		c, members := stableGroup(t, 50, 200, static)
		for i, old := range members {
			others := slices.Delete(slices.Clone(members), i, i+1)
			before, epoch := taken(others), c.g.epoch
			leave, join := beating(old.id, epochLeave), joining(old.id+"'", "t")
			if static {
				leave.MemberEpoch, leave.InstanceID = epochStaticLeave, new(fmt.Sprint("i", i))
				join.InstanceID = leave.InstanceID
			}
			c.send(t, old, leave)
			c.settle(t, others...)
			members[i] = c.enter(t, join)
			c.settle(t, members...)
			moved := taken(others) - before
			if static && (moved > 0 || c.g.epoch != epoch || !slices.Equal(members[i].holds, old.holds)) {
				t.Fatalf("the restart of a static member moves %d partitions, and the epoch from %d to %d", moved, epoch, c.g.epoch)
			}
			if !static && (moved != 4 || members[i].taken != 4) {
				t.Fatalf("the restart of a member with 4 partitions moves %d to the others and %d back", moved, members[i].taken)
			}
		}
	}
}

func TestGroup_AHeartbeatAllocatesTheSameInAnyGroup(t *testing.T) {
	cost := func(members int) float64 {
		c, all := stableGroup(t, members, 2*members, false)
		return testing.AllocsPerRun(20, func() { c.send(t, all[0], beating(all[0].id, all[0].epoch)) })
	}
	if few, many := cost(2), cost(200); many > few {
		t.Errorf("%v allocations among 2 members, %v among 200", few, many)
	}
}

func TestGroup_ALoadMovesNothing(t *testing.T) {
	c, members := stableGroup(t, 5, 12, false)
	before := len(c.batches)
	c.reload(t)
	if c.pass(1); c.g.State() != Stable || len(c.batches) != before {
		t.Errorf("the group is %s, and has written %d batches", c.g.State(), len(c.batches)-before)
	}
	c.settle(t, members...)
}

func TestGroup_AMemberThatKeepsAPartitionIsNamedAndThenRemoved(t *testing.T) {
	c, members := stableGroup(t, 1, 2, false)
	slow, waiting := members[0], c.enter(t, joining("waiting", "t"))
	c.pass(100)
	for range 10 { // the member's rebalance timeout is 300 s
		if _, _, no := c.heartbeat(beating(slow.id, slow.epoch)); no != nil || len(waiting.holds) > 0 {
			t.Fatalf("%v; the other holds %v", no, waiting.holds)
		}
		c.do(func(s *Step) {
			d := c.g.Describe(s)
			if m := d.Members[0]; d.State != "Reconciling" || m.HoldingMillis%30_000 != 0 || d.Members[1].HoldingMillis != -1 ||
				len(m.Assignment.TopicPartitions[0].Partitions) != 2 || len(m.TargetAssignment.TopicPartitions[0].Partitions) != 1 {
				t.Fatalf("described as %+v", d)
			}
		})
		c.pass(30_000)
		c.send(t, waiting, beating(waiting.id, waiting.epoch))
	}
	c.settle(t, waiting)
	if code := c.commit(slow.id, slow.epoch, slow.holds[0]); code != kafka.ErrUnknownMemberID || len(waiting.holds) != 2 {
		t.Errorf("its commit gets %v, and the other holds %v", code, waiting.holds)
	}
}

func TestGroup_WhichCommitsCount(t *testing.T) {
	c, members := stableGroup(t, 1, 2, false)
	a := members[0]
	first := a.epoch
	b := c.enter(t, joining("b", "t"))
	c.settle(t, a, b)
	c.reload(t)
	elsewhere := partition{TopicID: idOf("u")}
	for _, x := range []struct {
		what  string
		epoch int32
		p     partition
		want  kafka.ErrorCode
	}{
		{"the epoch in which it got the partition", first, a.holds[0], kafka.ErrNone},
		{"an epoch before that", first - 1, a.holds[0], kafka.ErrStaleMemberEpoch},
		{"an epoch that it never had", a.epoch + 1, a.holds[0], kafka.ErrStaleMemberEpoch},
		{"a partition of another member", a.epoch, b.holds[0], kafka.ErrStaleMemberEpoch},
		{"a partition of nobody", a.epoch, elsewhere, kafka.ErrNone},
		{"a partition of nobody, in an old epoch", first, elsewhere, kafka.ErrStaleMemberEpoch},
	} {
		if got := c.commit(a.id, x.epoch, x.p); got != x.want {
			t.Errorf("%s: %v", x.what, got)
		}
	}
}

func TestGroup_BadHeartbeatsAreRefusedAndChangeNothing(t *testing.T) {
	type request = wire.ConsumerGroupHeartbeatRequest
	c, members := stableGroup(t, 2, 4, true)
	a, b := members[0], members[1]
	pattern := func(p string) func(*request) { return func(q *request) { q.SubscribedTopicRegex = &p } }
	before, written := dump(c.g), len(c.batches)
	for _, x := range []struct {
		change func(*request)
		code   kafka.ErrorCode
		says   string
	}{
		{pattern("orders-("), kafka.ErrInvalidRegularExpression, "missing closing )"},
		{pattern("a)|(b"), kafka.ErrInvalidRegularExpression, "RE2"},
		{pattern("(?=a)"), kafka.ErrInvalidRegularExpression, "RE2"},
		{pattern(strings.Repeat("a", 1<<20)), kafka.ErrInvalidRegularExpression, "may have 4096"},
		{pattern(strings.Repeat(".{1000}", 6)), kafka.ErrInvalidRegularExpression, "too complex"},
		{pattern("(?i)" + strings.Repeat("[B-\U0001e942]", 2)), kafka.ErrInvalidRegularExpression, "ignores case"},
		{func(q *request) { q.ServerAssignor = new("sticky") }, kafka.ErrUnsupportedAssignor, "uniform, range"},
		{func(q *request) { q.Topics = listed(b.holds) }, kafka.ErrInvalidRequest, "must be empty"},
		{func(q *request) { q.MemberID, q.MemberEpoch = a.id, a.epoch+1 }, kafka.ErrFencedMemberEpoch, "join again"},
		{func(q *request) { q.MemberEpoch = 1 }, kafka.ErrUnknownMemberID, "join again"},
		{func(q *request) { q.InstanceID = new("i0") }, kafka.ErrUnreleasedInstanceID, "group.instance.id"},
		{func(q *request) { q.InstanceID, q.MemberEpoch = new("i0"), epochLeave }, kafka.ErrFencedInstanceID, "group.instance.id"},
		{func(q *request) { q.MemberID = strings.Repeat("m", 40_000) }, kafka.ErrInvalidRequest, "32,767"},
		{func(q *request) { q.SubscribedTopicNames = []string{strings.Repeat("t", room)} }, kafka.ErrGroupMaxSizeReached, "one write"},
		{func(*request) { c.freeMemory = 100 }, kafka.ErrGroupMaxSizeReached, "memory limit"},
		{func(*request) { c.settings.MaxSize = 2 }, kafka.ErrGroupMaxSizeReached, "group.consumer.max.size"},
	} {
		q := joining("new", "t")
		x.change(q)
		if _, _, no := c.heartbeat(q); no == nil || no.Code != x.code || !strings.Contains(no.Why, x.says) {
			t.Errorf("want %v with %q: %+v", x.code, x.says, no)
		}
	}
	if dump(c.g) != before || len(c.batches) != written || c.g.State() != Stable {
		t.Errorf("the group has changed:\n%s\n%s", before, dump(c.g))
	}
}

func TestGroup_PatternsAreBoundedAndMatchWholeNames(t *testing.T) {
	c := newShard(topics{"t1": 1, "t10": 1, "xt1": 1})
	var members []*promptMember
	for i := range maxPatterns + 1 {
		q := joining(fmt.Sprint("m", i))
		q.SubscribedTopicRegex = new(fmt.Sprint("none", i, "|t1"))
		if i < maxPatterns {
			members = append(members, c.enter(t, q))
		} else if _, _, no := c.heartbeat(q); no == nil || no.Code != kafka.ErrInvalidRegularExpression {
			t.Errorf("one pattern too many: %v", no)
		}
	}
	if !c.g.Subscribes("t10") {
		t.Error("offsets may be deleted before the patterns have been matched")
	}
	c.settle(t, members...)
	if len(c.g.holders) != 1 || !c.g.Subscribes("t1") || c.g.Subscribes("t10") {
		t.Errorf("the members hold %v", c.g.holders)
	}
}

func TestGroup_WeightCoversTheHeap(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, x := range []struct{ groups, members, partitions int }{{200, 1, 1}, {1, 200, 200}, {1, 2, 8000}} {
		var groups []*Group
		before, weight := heap(), int64(0)
		for range x.groups {
			c, _ := stableGroup(t, x.members, x.partitions, true)
			groups, weight = append(groups, c.g), weight+c.g.Weight()
		}
		if used := heap() - before; used > weight {
			t.Errorf("%+v: they take %d bytes and weigh %d", x, used, weight)
		}
		runtime.KeepAlive(groups)
	}
}

// A commit may be in flight while its static member rejoins under a new member ID. It must get UNKNOWN_MEMBER_ID,
// because clients treat FENCED_INSTANCE_ID as fatal.
func TestCommit_OfAStaticMembersFormerID(t *testing.T) {
	c, members := stableGroup(t, 1, 1, true)
	late := Commit{MemberID: "former", Instance: new("i0"), Epoch: members[0].epoch, Partitions: slices.Values(members[0].holds)}
	if got := c.g.CheckCommit(late); got != kafka.ErrUnknownMemberID {
		t.Errorf("%v, want UNKNOWN_MEMBER_ID", got)
	}
}
