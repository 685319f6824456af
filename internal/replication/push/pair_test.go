package push

import (
	"log/slog"
	"sync"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// Broker 1 is the leader. Broker 2 is the follower, with broker epoch 20.
const (
	leads, follows kafka.BrokerID    = 1, 2
	incarnation    kafka.BrokerEpoch = 20
)

// pair is a partition's leader and follower, with both ends of a push stream. No data moves unless the test moves
// it.
type pair struct {
	t                *testing.T
	settings         config.Topic
	clock            *clock.Sim
	leader, follower replica
	epoch            kafka.LeaderEpoch
	sender           *Sender
	offer            partition.PushOffer
	receiver         *Receiver
	asked            partition.FetchPosition // position of the parked fetch
	heard            partition.Change        // changes reported to the fetch session
	hearing          sync.Mutex              // serializes Changed
}

type replica struct {
	*partition.Partition
	dir *datadir.Dir
}

// Open and the methods below let the pair act as its sender's driver and as the follower's fetch session.
func (x *pair) Open()       {}
func (x *pair) Send()       {}
func (x *pair) SendHere()   {}
func (x *pair) SendSoon()   {}
func (x *pair) Waits() bool { return false }

func (x *pair) Changed(c partition.Change) {
	x.hearing.Lock()
	defer x.hearing.Unlock()
	x.heard |= c
}

// newPair returns a pair in which the follower has caught up and the leader is pushing.
func newPair(t *testing.T) *pair {
	t.Helper()
	x := &pair{t: t, clock: clock.NewSim(env.NewTest(1).Clock.Now())}
	var err error
	x.settings, err = config.ResolveTopic(nil, nil)
	x.must(err)
	x.leader, x.follower = x.open(leads), x.open(follows)
	x.leader.Subscribe(x)
	x.sender = NewSender(follows, x)
	x.sender.Opened()
	x.offer = partition.PushOffer{To: x.sender}
	x.receiver = NewReceiver(Follower{Epoch: func() kafka.BrokerEpoch { return incarnation },
		Find: func(kafka.TopicIDPartition) *partition.Partition { return x.follower.Partition }}, leads, func() {})
	x.elect(leads, follows)
	x.beginPushing()
	return x
}

func (x *pair) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *pair) succeeds(code kafka.ErrorCode) {
	x.t.Helper()
	if code != kafka.ErrNone {
		x.t.Fatal(code)
	}
}

func (x *pair) trim(before kafka.Offset) {
	x.t.Helper()
	_, code := x.leader.DeleteRecords(before)
	x.succeeds(code)
}

func (x *pair) open(self kafka.BrokerID) replica {
	d, err := datadir.Open(datadir.Options{Env: env.NewTest(uint64(self)).Env, Dir: "/data", NodeID: self, JournalBytes: 1, Stepped: true,
		Log: slog.New(slog.DiscardHandler)})
	x.must(err)
	x.t.Cleanup(func() { x.must(d.Close()) })
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{7}}
	l, _, err := d.OpenLog("t", id, log.DefaultConfig())
	x.must(err)
	o := partition.Options{Topic: "t", ID: id, Self: self, Log: l, Storage: d, Clock: x.clock, Config: &x.settings}
	return replica{partition.New(o), d}
}

// elect starts a new leader epoch on both brokers.
func (x *pair) elect(inSync ...kafka.BrokerID) {
	x.epoch++
	x.lead(inSync...)
	x.follower.Follow(partition.Following{Epoch: x.epoch, Leader: leads})
}

func (x *pair) lead(inSync ...kafka.BrokerID) {
	x.leader.Lead(partition.Leadership{Epoch: x.epoch, PartitionEpoch: kafka.PartitionEpoch(10*int(x.epoch) - len(inSync)), MinISR: 1,
		Replicas: []kafka.BrokerID{leads, follows}, ISR: inSync,
		Candidates: []isr.Candidate{{ID: leads, Epoch: 10}, {ID: follows, Epoch: incarnation}}})
}

func (x *pair) beginPushing() {
	x.t.Helper()
	if !x.writeAndFetch() {
		x.t.Fatal("the leader does not push")
	}
	x.heard = 0
}

// writeAndFetch replicates a few small writes by fetching, and reports whether the leader then switches to pushing.
func (x *pair) writeAndFetch() bool {
	for range 3 {
		x.write(10)
	}
	return x.fetchAll()
}

// write appends a record and makes it durable on the leader.
func (x *pair) write(size int) {
	x.t.Helper()
	x.append(size, partition.AppendRequest{})
	x.must(x.leader.dir.Barrier(x.t.Context()))
}

// append completes r with a record, and appends it on the leader.
func (x *pair) append(size int, r partition.AppendRequest) partition.AppendResult {
	x.t.Helper()
	b := record.NewBuilder(record.Options{})
	b.Append(1000, []byte("k"), make([]byte, size))
	batch, err := b.Build(nil)
	x.must(err)
	r.Records, r.Asked, r.Wait = batch, -1, partition.WaitISR
	got := x.leader.Append(r)
	if got.Code != kafka.ErrNone {
		x.t.Fatalf("append: %v %s", got.Code, got.Message)
	}
	return got
}

// readParked evaluates the parked fetch on the leader, as the fetch session would, and applies the response to the
// follower.
func (x *pair) readParked() partition.FollowerResult {
	x.t.Helper()
	offer := x.offer
	if _, matched := x.follower.Progress(); !matched { // The session offers pushes only after its first response.
		offer.To = nil
	}
	got := x.leader.ReadForFollower(partition.FollowerRead{ReadRequest: partition.ReadRequest{From: x.asked.From,
		CurrentEpoch: x.asked.Epoch, LastFetchedEpoch: x.asked.LastEpoch, MaxBytes: 4 << 20}, LogStart: x.asked.LogStart,
		Replica: follows, ReplicaEpoch: incarnation, Push: offer})
	if got.Pushed {
		return got
	}
	records := make([]byte, got.Range.Length)
	if source := got.Range.Source; source != nil {
		_, err := source.ReadAt(records, got.Range.Position)
		source.Release()
		x.must(err)
	}
	x.must(x.follower.Replicate(partition.Replicated{Response: follower.Response{Epoch: x.asked.Epoch, From: x.asked.From, Records: records,
		Code: got.Code, HighWatermark: got.Offsets.HighWatermark, LogStart: got.Offsets.LogStart, Told: got.Told}}))
	x.offer.ReapableOnAll, x.offer.CleanTarget = got.Told.ReapableOnAll, got.Told.CleanTarget
	return got
}

// fetchAll fetches, flushes and reports progress until the follower has caught up. It reports whether the leader
// then switches to pushing.
func (x *pair) fetchAll() bool {
	x.t.Helper()
	for range 4 {
		x.asked, _ = x.follower.FetchPosition()
		x.follower.Partition.Pushes().ResetReporter()
		x.must(x.follower.dir.Barrier(x.t.Context()))
		if p, matched := x.follower.Progress(); matched {
			x.succeeds(x.leader.ReplicaDurable(follows, incarnation, p.Epoch, p.Durable))
		}
		if x.readParked().Pushed {
			return true
		}
	}
	return false
}

// deliver passes the sender's queued frames to the follower, and returns how many bytes of records the follower
// accepted.
func (x *pair) deliver() int {
	x.t.Helper()
	b := x.sender.Next(nil)
	used, taken, err := x.receiver.Take(b)
	if err != nil || used != len(b) {
		x.t.Fatalf("%d of %d bytes are used: %v", used, len(b), err)
	}
	return taken
}

// report passes the follower's progress reports to the leader.
func (x *pair) report() { x.sender.HandleReports(x.receiver.Next(nil)) }

func (x *pair) flush() { x.must(x.follower.dir.Barrier(x.t.Context())) }

func (x *pair) committed() kafka.Offset { return x.leader.Offsets().HighWatermark }

// wantFetching checks that the fetch session was notified that pushing has stopped, and that the follower catches
// up by fetching.
func (x *pair) wantFetching() {
	x.t.Helper()
	if x.heard.IsPushed() {
		x.t.Fatalf("the session has heard nothing that ends its wait: %04b", x.heard)
	}
	if got := x.readParked(); got.Pushed || !got.Urgent && got.Code == kafka.ErrNone {
		x.t.Fatalf("the parked fetch is not answered: %+v", got)
	}
	x.fetchAll()
	if end := x.leader.Log().End(); x.follower.Log().End() != end || x.committed() != end {
		x.t.Errorf("the follower ends at %d and %d is committed, of %d", x.follower.Log().End(), x.committed(), end)
	}
}

// sweep runs that many sweeps, none of which may find the follower silent.
func (x *pair) sweep(times int) {
	for range times {
		x.must(x.sender.Sweep())
	}
}
