package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/broker"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/permit"
)

// write commits metadata records that no command has decided, and lets the broker act on them.
func (r *rig) write(records ...meta.Record) {
	c := r.controller
	defer r.settle(time.Second)
	c.mu.Lock()
	defer c.mu.Unlock()
	if delta := c.apply(records); c.tell != nil {
		c.tell(delta, c.image)
	}
}

func (r *rig) settle(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// onlyReplica returns a partition with one replica and twelve records, three in each segment.
func (r *rig) onlyReplica() kafka.TopicIDPartition {
	id := r.create("t", "1", self)
	for range 12 {
		r.produce(id, 300<<10)
		synctest.Wait()
	}
	r.settle(5 * time.Minute)
	return id
}

func (r *rig) wantOffsets(id kafka.TopicIDPartition, start, local, end kafka.Offset) {
	r.t.Helper()
	if o := r.partition(id).Offsets(); !o.Leading || o.LogStart != start || o.LocalStart != local || o.LogEnd != end {
		r.t.Errorf("%+v, want a leader with start %d, local start %d and end %d", o, start, local, end)
	}
}

// keptFiles returns the names of the files with records that were set aside.
func (r *rig) keptFiles() (names []string) {
	dirs, _ := r.ground.Disk.ReadDir("/data/" + datadir.KeptName)
	for _, dir := range dirs {
		files, _ := r.ground.Disk.ReadDir("/data/" + datadir.KeptName + "/" + dir.Name)
		for _, f := range files {
			names = append(names, f.Name)
		}
	}
	return names
}

func TestTier_ATrimWaitsForTheController(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.onlyReplica()
		r.write(&meta.Tier{ID: id, Evictable: 9})
		p := r.partition(id)
		r.controller.set(func(controller.Command, func() (controller.Reply, error)) (controller.Reply, error) {
			return controller.Reply{}, errUnanswered
		})
		_, _ = p.Trim(4, permit.Overruled())
		r.settle(time.Minute)
		r.controller.set(nil)
		r.settle(time.Minute)
		r.wantOffsets(id, 0, 0, 12)
		trim, _ := p.Trim(4, permit.Overruled())
		r.settle(time.Second)
		r.wantOffsets(id, 4, 4, 12)
		if code := p.TrimOutcome(trim); code != kafka.ErrNone {
			t.Errorf("the trim is answered with %v", code)
		}
	})
}

func TestTier_EvictionSaysWhatItWaitsFor(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.onlyReplica()
		topic := meta.TopicResource("t")
		r.write(&meta.Tier{ID: id, Evictable: 9}, &meta.Config{Resource: topic, Key: config.RemoteStorageKey, Value: new("true")},
			&meta.Config{Resource: topic, Key: config.LocalRetentionBytesKey, Value: new("0")})
		r.settle(10 * time.Minute)
		r.wantOffsets(id, 0, 0, 12)
		if got := r.Eviction(r.partition(id)); got.Bytes>>10 != 9*300 || !strings.Contains(got.WaitsFor.Text, "no archive") {
			t.Errorf("%+v, want three segments that wait for an archive", got)
		}
	})
}

func TestTier_EvictionSaysWhatItWaitsForBetweenTwoChecks(t *testing.T) {
	inBubble(t, func(r *rig) {
		id, topic := r.onlyReplica(), meta.TopicResource("t")
		want := func(why string) {
			t.Helper()
			got := r.Eviction(r.partition(id))
			if got.Bytes != 0 || got.WaitsFor.Blocks() == (why == "") || !strings.Contains(got.WaitsFor.Text, why) {
				t.Errorf("%+v, want no bytes and the reason %q", got, why)
			}
		}
		r.write(&meta.Archive{ID: "00000000000000a1", Generation: 1, Claim: 1, Ownership: meta.Owner, NextPoint: 1},
			&meta.Manifest{ID: id, Version: 1, Size: 1, State: meta.Following, End: 12, OldestAge: 1}, &meta.Tier{ID: id, Evictable: 12},
			&meta.Config{Resource: topic, Key: config.RemoteStorageKey, Value: new("true")},
			&meta.Config{Resource: topic, Key: config.LocalRetentionMsKey, Value: new("1000")})
		want("next retention check")
		r.settle(10 * time.Minute)
		want("")
		r.produce(id, 10)
		r.settle(2 * time.Second)
		want("from offset 12 on are not in a restore point")
	})
}

func TestTier_AnAttachedHistoryMovesTheLeadersLog(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("t", "1", self)
		r.write(&meta.Tier{ID: id, Start: 5, Evictable: 100})
		r.produce(id, 10)
		r.wantOffsets(id, 5, 100, 101)
	})
}

func TestTier_AForcedLeaderContinuesTheStore(t *testing.T) {
	const whole = "[00000000000000000000.log]"
	for _, x := range []struct {
		cut, start, evictable, local, end kafka.Offset
		kept                              string
	}{
		{cut: 4, evictable: 20, local: 20, end: 20, kept: whole},
		{cut: 4, evictable: 9, local: 9, end: 12, kept: whole},
		{cut: 12, evictable: 20, local: 20, end: 20, kept: whole},            // A restored leader may have stored others below the cut.
		{cut: 12, start: 15, evictable: 20, local: 20, end: 20, kept: whole}, // It may have trimmed those, too.
		{cut: 10, evictable: 9, local: 0, end: 12, kept: "[]"},
	} {
		inBubble(t, func(r *rig) {
			id := r.onlyReplica()
			r.close()
			forced := *r.state(id).PartitionRecord
			forced.LeaderEpoch, forced.PartitionEpoch = forced.LeaderEpoch+1, forced.PartitionEpoch+1
			forced.Forced = &meta.ForcedRecovery{LeaderEpoch: forced.LeaderEpoch, Cut: x.cut, Reason: "test"}
			r.write(&meta.PartitionChange{Fields: meta.SetLeader | meta.SetForced, PartitionRecord: forced},
				&meta.Tier{ID: id, Start: x.start, Evictable: x.evictable})
			r.open() // The broker leads in a later epoch than the one that was forced.
			r.settle(5 * time.Second)
			r.wantOffsets(id, x.start, x.local, x.end)
			if got := fmt.Sprint(r.keptFiles()); got != x.kept {
				t.Errorf("%+v: the files %s are kept", x, got)
			}
		})
	}
}

// The offsets below 4 are in the store. Whatever the only replica has lost, its log must continue them without a hole,
// and only offsets from 4 on may count as lost.
func TestTier_GoingOnLeavesNoHole(t *testing.T) {
	remove := func(bases ...kafka.Offset) func(*rig) error {
		return func(r *rig) (err error) {
			for _, base := range bases {
				if err == nil {
					err = r.ground.Disk.Remove(r.file(base))
				}
			}
			return err
		}
	}
	for name, x := range map[string]struct {
		lose   func(*rig) error
		local  kafka.Offset
		gapEnd kafka.Offset
	}{
		"only stored records":  {remove(0), 3, 0},
		"the oldest segments":  {remove(0, 3), 4, 6},
		"a segment in between": {remove(3), 4, 6},
		"the whole directory":  {func(r *rig) error { return r.ground.Disk.RemoveAll("/data/t-0") }, 4, 12},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig) {
				id := r.onlyReplica()
				r.write(&meta.Tier{ID: id, Evictable: 4})
				r.close()
				if err := x.lose(r); err != nil {
					t.Fatal(err)
				}
				r.open()
				r.settle(5 * time.Second)
				text, err := r.GoOn(t.Context(), id, broker.Decision{Reason: "burnt"}, true)
				if err != nil || !strings.Contains(text, "are read from the store") || strings.HasPrefix(text, "no offsets") !=
					(x.gapEnd == 0) {
					t.Fatalf("%q, %v", text, err)
				}
				r.settle(5 * time.Second)
				r.wantOffsets(id, 0, x.local, 12)
				if h := r.headerAt(id, x.local); h.IsGap() != (x.gapEnd > 0) || h.IsGap() && h.End() != x.gapEnd {
					t.Errorf("the log begins with %+v, want a gap up to %d", h, x.gapEnd)
				}
			})
		})
	}
}

func TestTier_CorruptStoredRecordsAreEvicted(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.onlyReplica()
		r.write(&meta.Tier{ID: id, Evictable: 9})
		if err := r.ground.Disk.FlipBit(r.file(3), 500<<10); err != nil {
			t.Fatal(err)
		}
		r.settle(30 * time.Second)
		r.controller.set(func(c controller.Command, decide func() (controller.Reply, error)) (controller.Reply, error) {
			if strings.Contains(fmt.Sprintf("%+v", c), "burnt") {
				t.Errorf("a loss is declared: %+v", c)
			}
			return decide()
		})
		if text, err := r.GoOn(t.Context(), id, broker.Decision{Reason: "burnt"}, true); err != nil ||
			!strings.HasPrefix(text, "no offsets") {
			t.Fatalf("%q, %v", text, err)
		}
		o := r.partition(id).Offsets()
		if h := r.headerAt(id, o.LocalStart); o.LogStart != 0 || o.LocalStart < 5 || h.IsGap() {
			t.Errorf("%+v begins with %+v", o, h)
		}
		if r.settle(time.Minute); len(r.Corrupt()) > 0 {
			t.Errorf("still corrupt: %v", r.Corrupt())
		}
	})
}

func (r *rig) headerAt(id kafka.TopicIDPartition, at kafka.Offset) record.Header {
	r.t.Helper()
	l := r.partition(id).Log()
	rng, err := l.Read(at, l.End(), 1, true)
	if err != nil || rng.Source == nil {
		r.t.Fatalf("read at %d: %v", at, err)
	}
	defer rng.Source.Release()
	b := make([]byte, record.HeaderSize)
	_, _ = rng.Source.ReadAt(b, rng.Position) // ParseHeader fails on what was not read.
	h, err := record.ParseHeader(b)
	if err != nil {
		r.t.Fatal(err)
	}
	return h
}
