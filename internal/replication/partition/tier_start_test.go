package partition_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/groupretention"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// removals is a partition.Listener that notes what it is told.
type removals struct {
	listens bool
	told    []partition.Removal
}

func (r *removals) Listens() bool               { return r.listens }
func (r *removals) Removed(x partition.Removal) { r.told = append(r.told, x) }

// tieredCluster returns a cluster in which A leads a tiered partition with four records, each in a closed segment. The
// records come from producers 0 to 3, and only the first two replicas have them. The first three are evictable.
func tieredCluster(t *testing.T, names string) *cluster {
	c := newCluster(t, names, 1)
	c.settings.Tiering = config.Tiering{Enabled: true, LocalMs: -1, LocalBytes: 0}
	c.removals.listens = true
	c.elect(c.nodes[0], c.nodes[:2]...)
	for i, v := range []string{"a", "b", "c", "d"} {
		c.leader.produceAs(&record.Producer{ID: kafka.ProducerID(i)}, v)
		c.catchUp(c.nodes[1])
		c.must(c.leader.CloseSegment(c.leader.Log().Writes()))
	}
	c.tier = partition.Tier{Exists: true, Evictable: 3}
	return c
}

func (c *cluster) confirmed() permit.Confirmed {
	confirmed, err := permit.Confirm(kafka.Timestamp(c.clock.Now().UnixMilli()), 0, 0)
	c.must(err)
	return confirmed
}

func (c *cluster) evict() {
	c.t.Helper()
	_, err := c.leader.Tiered().Evict(c.confirmed(), permit.Everything)
	c.must(err)
}

// raise does the work of the broker and the controller, and returns the start that the leader has asked for, or
// NoOffset.
func (c *cluster) raise() kafka.Offset {
	r, ok := c.leader.Tiered().TakeRaise(true)
	if !ok {
		return kafka.NoOffset
	}
	c.tier = partition.Tier{Exists: true, Start: r.Start, Evictable: max(r.Start, c.tier.Evictable)}
	_, err := c.leader.Tiered().ApplyStart()
	c.must(err)
	return r.Start
}

func (n *node) wantStarts(start, local kafka.Offset) {
	n.c.t.Helper()
	if o := n.Offsets(); o.LogStart != start || o.LocalStart != local {
		n.c.t.Errorf("%s starts at %d for clients and at %d on disk, want %d and %d", n.name, o.LogStart, o.LocalStart, start, local)
	}
}

// nameGroup sets retention.groups, and returns the permit of a group that has committed the given offset.
func (c *cluster) nameGroup(committed kafka.Offset, maxMs int64) permit.Released {
	c.settings.Groups = "g"
	settings := log.DefaultConfig()
	settings.Groups, settings.GroupsMaxMs = "g", maxMs
	c.leader.Log().SetConfig(settings)
	released, _ := c.leader.Release(c.confirmed(), []groupretention.GroupOffset{
		{Group: "g", Status: groupretention.Committed, Offset: committed, Epoch: kafka.NoLeaderEpoch}})
	return released
}

func TestEvict_StopsAtEvictableAndRemovesNothingForClients(t *testing.T) {
	c := tieredCluster(t, "AB")
	a, b := c.nodes[0], c.nodes[1]
	c.nameGroup(0, -1)
	if done, err := a.Tiered().Evict(permit.Confirmed{}, permit.Everything); err == nil || len(done.Deleted) > 0 {
		t.Errorf("without confirmed settings: %+v, %v", done, err)
	}
	c.evict()
	c.catchUp(b)
	a.wantStarts(0, 3)
	b.wantStarts(0, 3)
	if got := c.raise(); got != kafka.NoOffset || len(c.removals.told) > 0 {
		t.Errorf("the leader asks for start %d, and groups are told %+v", got, c.removals.told)
	}
	if w := a.produce("e"); w.LogStart != 0 {
		t.Errorf("a producer is told of log start %d", w.LogStart)
	}
}

func TestEvict_RollsAfterLocalRetention(t *testing.T) {
	c := tieredCluster(t, "AB")
	c.settings.Tiering.LocalMs, c.settings.Tiering.LocalBytes = 60_000, -1
	c.leader.produce("e")
	c.catchUp(c.nodes[1])
	c.tier.Evictable = 5
	c.evict()
	c.leader.wantStarts(0, 0)
	c.clock.Advance(2 * time.Minute)
	_, err := c.leader.Maintain(kafka.Timestamp(c.clock.Now().UnixMilli()))
	c.must(err)
	c.evict()
	c.leader.wantStarts(0, 5)
}

func TestEvict_ANewFollowerRecognisesARetryOfAnEvictedBatch(t *testing.T) {
	c := tieredCluster(t, "ABC")
	joiner := c.nodes[2]
	c.evict()
	joiner.fetch()
	joiner.powerCut()
	joiner.start()
	c.catchUp(joiner)
	joiner.wantHolds("d@1")
	c.elect(joiner, joiner)
	joiner.SetEvicted(c.tier, c.storeWith(1, "b"))
	for _, id := range []kafka.ProducerID{1, 3} {
		w := joiner.produceAs(&record.Producer{ID: id}, string(rune('a'+id)))
		if w.Code != kafka.ErrNone || w.Receipt.Base != kafka.Offset(id) {
			t.Errorf("the retry of producer %d is answered with %v at offset %d", id, w.Code, w.Receipt.Base)
		}
	}
}

func TestTieredTrim_RaisesTheMetadataFirst(t *testing.T) {
	c := tieredCluster(t, "AB")
	a := c.leader
	c.evict()
	trim := a.trim(2)
	a.wantTrim(trim, kafka.ErrRequestTimedOut, "the controller has not decided")
	a.wantStarts(0, 3)
	c.raise()
	a.wantTrim(trim, kafka.ErrNone, "the metadata has the start")
	a.wantStarts(2, 3)
	a.trim(4)
	a.wantHolds("d@1")
	c.raise()
	a.wantStarts(4, 4)
	want := []partition.Removal{{ID: topicID, To: 2, ByTrim: true}, {ID: topicID, From: 2, To: 4, ByTrim: true}}
	if !slices.Equal(c.removals.told, want) {
		t.Errorf("groups are told %+v, want %+v", c.removals.told, want)
	}
	if a.AllLogsStartAt(4, c.epoch) {
		t.Error("B counts as trimmed before it has fetched")
	}
	c.catchUp(c.nodes[1])
	if !a.AllLogsStartAt(4, c.epoch) {
		t.Error("B does not count as trimmed")
	}
}

func TestTieredTrim_GroupsHoldEvictedRecords(t *testing.T) {
	c := tieredCluster(t, "AB")
	c.must(c.leader.Tiered().EvictBelow(3)) // As on a former follower, the segments below the start are still there.
	released := c.nameGroup(1, 1<<40)
	if _, code := c.leader.Trim(2, released); code != kafka.ErrPolicyViolation {
		t.Errorf("a trim of unread records: %v", code)
	}
	for _, x := range []struct{ unheld, want kafka.Offset }{{0, 1}, {2, 2}} {
		c.must(c.leader.Tiered().ExpireBelow(c.confirmed(), partition.Expiry{Epoch: c.epoch, Below: 3, Unheld: x.unheld}, released))
		if got := c.raise(); got != x.want {
			t.Errorf("with retention.groups.max.ms passed below %d, the start rises to %d, want %d", x.unheld, got, x.want)
		}
	}
}

func TestTieredRetention_OfTheLocalLogWaitsForTheHistory(t *testing.T) {
	for evicted, want := range map[bool]kafka.Offset{false: 4, true: kafka.NoOffset} {
		c := tieredCluster(t, "AB")
		if evicted {
			c.evict()
		}
		before := c.leader.Offsets().LocalStart
		c.clock.Advance(8 * 24 * time.Hour)
		_, err := c.leader.Expire(c.confirmed(), 4, permit.Released{})
		c.must(err)
		c.leader.wantStarts(0, before)
		if got := c.raise(); got != want {
			t.Errorf("evicted %v: the leader asks for start %d, want %d", evicted, got, want)
		}
	}
}

func TestTieredTrim_ALateRecordBringsNothingBack(t *testing.T) {
	c := tieredCluster(t, "AB")
	a := c.leader
	c.tier, c.settings.Tiering.Enabled = partition.Tier{}, false
	a.trim(1)
	c.settings.Tiering.Enabled = true
	created, ok := a.Tiered().TakeRaise(true)
	if !ok || created.Start != 1 {
		t.Fatalf("the record is created with %+v, %v", created, ok)
	}
	c.settings.Tiering.Enabled = false
	trim := a.trim(3)
	c.catchUp(c.nodes[1])
	c.tier = partition.Tier{Exists: true, Start: 1, Evictable: 4}
	a.wantTrim(trim, kafka.ErrRequestTimedOut, "the record has the old start")
	c.raise()
	a.wantTrim(trim, kafka.ErrNone, "the record has the new start")
	a.wantStarts(3, 3)
}

func TestBeginAt_AShortLeaderReusesNoStoredOffset(t *testing.T) {
	c := tieredCluster(t, "AB")
	a, b := c.nodes[0], c.nodes[1]
	c.tier.Evictable = 10
	a.produce("early").want(kafka.ErrNotLeaderOrFollower)
	keep := func() error { return a.dir.KeepBelow(a.Log(), 10) }
	if err := a.Tiered().BeginAt(10, keep); err == nil {
		t.Error("a leader's log was changed")
	}
	a.Resign()
	c.must(a.Tiered().BeginAt(10, keep))
	c.tell()
	w := a.produce("e")
	c.catchUp(b)
	if w.want(kafka.ErrNone); w.Receipt.Base != 10 {
		t.Errorf("the next record has offset %d, want 10", w.Receipt.Base)
	}
	b.wantStarts(0, 10)
}

func TestMirrorTrim_OfATieredPartitionGoesThroughTheMetadata(t *testing.T) {
	c := tieredCluster(t, "AB")
	a := c.leader
	c.evict()
	term := c.leadership()
	term.Epoch, term.IsMirror = term.Epoch+1, true
	a.Lead(term)
	for _, step := range []struct{ before, local kafka.Offset }{{2, 3}, {4, 4}} {
		was := a.Offsets()
		if code := a.Mirror(term.Epoch).Trim(c.confirmed(), step.before, permit.Released{}); code != kafka.ErrNone {
			t.Fatalf("the trim to %d: %v", step.before, code)
		}
		a.wantStarts(was.LogStart, was.LocalStart)
		c.raise()
		a.wantStarts(step.before, step.local)
	}
}
