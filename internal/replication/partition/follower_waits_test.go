package partition_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

// timedLeader is broker 1, which leads a partition with the followers 2 and 3.
type timedLeader struct {
	*partition.Partition
	tb      testing.TB
	totals  partition.Totals
	batch   []byte
	changes kafka.PartitionEpoch
}

func newTimedLeader(tb testing.TB, isPageCached bool) *timedLeader {
	ground, id := env.NewTest(1), kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	if err := ground.FS.MkdirAll("/d"); err != nil {
		tb.Fatal(err)
	}
	l, err := log.Create(log.Options{FS: ground.FS, Clock: ground.Clock, Dir: "/d/t-0", Topic: "t",
		Key: journal.Key{TopicID: id.TopicID, Generation: 1}, Config: log.DefaultConfig()})
	if err != nil {
		tb.Fatal(err)
	}
	c, _ := config.ResolveTopic(nil, nil)
	if isPageCached {
		c.Durability = config.DurabilityPageCache
	}
	x := &timedLeader{tb: tb}
	x.Partition = partition.New(partition.Options{Topic: "t", ID: id, Self: 1, Log: l, Storage: lazy{}, Clock: clock.Real{},
		Config: &c, Totals: &x.totals})
	builder := record.NewBuilder(record.Options{})
	builder.Append(kafka.Timestamp(1), nil, []byte("value"))
	x.batch, err = builder.Build(nil)
	if err != nil {
		tb.Fatal(err)
	}
	x.setISR(1, 2, 3)
	return x
}

func (x *timedLeader) setISR(ids ...kafka.BrokerID) {
	x.changes++
	x.Lead(partition.Leadership{Epoch: 1, PartitionEpoch: x.changes, Replicas: []kafka.BrokerID{1, 2, 3}, ISR: ids, MinISR: 1,
		Candidates: []isr.Candidate{{ID: 1}, {ID: 2}, {ID: 3}}})
}

// write appends one record, and returns the new log end.
func (x *timedLeader) write() kafka.Offset {
	record.SetBase(x.batch, 0, -1)
	r := x.Append(partition.AppendRequest{Records: x.batch, Asked: -1, Wait: partition.WaitISR})
	if r.Code != kafka.ErrNone {
		x.tb.Fatalf("append: %v, want no error", r.Code)
	}
	return r.Receipt.End
}

// report lets time pass, and then has a follower report its durable end.
func (x *timedLeader) report(after time.Duration, follower kafka.BrokerID, end kafka.Offset) {
	time.Sleep(after)
	if code := x.ReplicaDurable(follower, 0, 1, end); code != kafka.ErrNone {
		x.tb.Fatalf("report of broker %d: %v, want no error", follower, code)
	}
}

// waits describes the number and the sum of the waits for each follower.
func (x *timedLeader) waits() (text string) {
	all := x.totals.FollowerWaits.All()
	for _, id := range slices.Sorted(maps.Keys(all)) {
		c := all[id].Coarse()
		text += fmt.Sprintf("[%d: %d in %vs]", id, c.Count, c.Seconds)
	}
	return text
}

func TestFollowerWaits(t *testing.T) {
	for name, c := range map[string]struct {
		isPageCached bool
		run          func(*timedLeader)
		want         string
	}{
		"a slow follower does not count for the other": {want: "[2: 1 in 1s][3: 1 in 5s]", run: func(x *timedLeader) {
			x.Flushed(x.write())
			x.report(time.Second, 2, 1)
			x.report(4*time.Second, 3, 1)
		}},
		"the leader's fsync counts for no follower": {want: "[2: 1 in 0s][3: 1 in 1s]", run: func(x *timedLeader) {
			x.report(time.Second, 2, x.write())
			time.Sleep(4 * time.Second)
			x.Flushed(1)
			x.report(time.Second, 3, 1)
		}},
		"a write during another's wait is timed from its own fsync": {want: "[2: 2 in 7s]", run: func(x *timedLeader) {
			x.Flushed(x.write())
			time.Sleep(time.Second)
			x.Flushed(x.write())
			x.report(time.Second, 2, 1)
			x.report(4*time.Second, 2, 2)
			x.report(time.Second, 2, 2)
		}},
		"a wait ends when the follower leaves the ISR": {want: "[3: 1 in 9s]", run: func(x *timedLeader) {
			x.Flushed(x.write())
			time.Sleep(9 * time.Second)
			x.setISR(1, 2)
		}},
		"nothing waits for a follower outside the ISR": {want: "[3: 1 in 1s]", run: func(x *timedLeader) {
			x.setISR(1)
			x.Flushed(x.write())
			x.report(time.Hour, 3, 1)
			x.setISR(1, 3)
			x.Flushed(x.write())
			x.report(time.Second, 3, 2)
		}},
		"a wait does not outlast the leadership": {want: "", run: func(x *timedLeader) {
			x.Flushed(x.write())
			x.Resign()
			x.setISR(1, 2, 3)
			x.report(time.Hour, 2, 1)
		}},
		"in page-cache mode a fetch ends the wait": {isPageCached: true, want: "[2: 1 in 1s]", run: func(x *timedLeader) {
			fetch := partition.FollowerRead{Replica: 2}
			fetch.From, fetch.CurrentEpoch, fetch.LastFetchedEpoch = x.write(), 1, 1
			time.Sleep(time.Second)
			x.ReadForFollower(fetch)
		}},
		"a removed broker is forgotten": {want: "[2: 1 in 1s]", run: func(x *timedLeader) {
			x.Flushed(x.write())
			x.report(time.Second, 2, 1)
			x.report(0, 3, 1)
			x.totals.FollowerWaits.Forget(func(id kafka.BrokerID) bool { return id == 3 })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x := newTimedLeader(t, c.isPageCached)
				c.run(x)
				if got := x.waits(); got != c.want {
					t.Errorf("waits = %s, want %s", got, c.want)
				}
			})
		})
	}
}

// BenchmarkCommit measures a leader's work for one small write: the append, its flush, and the reports of two followers.
func BenchmarkCommit(b *testing.B) {
	x := newTimedLeader(b, false)
	b.ReportAllocs()
	for b.Loop() {
		end := x.write()
		x.Flushed(end)
		x.report(0, 2, end)
		x.report(0, 3, end)
	}
}
