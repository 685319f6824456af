package push

import (
	"errors"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

func TestPush_CountsWhenItIsDurable(t *testing.T) {
	x := newPair(t)
	before := x.committed()
	x.write(100)
	x.write(100)
	if x.deliver() < 200 || !x.heard.IsPushed() || !x.readParked().Pushed {
		t.Fatalf("the records were not pushed, or the fetch was woken: %04b", x.heard)
	}
	x.receiver.Progressed(x.follower.Partition)
	if x.report(); x.committed() != before {
		t.Errorf("%d is committed, which the follower has only received", x.committed())
	}
	x.flush()
	if x.report(); x.committed() != before+2 {
		t.Errorf("%d is committed, want %d", x.committed(), before+2)
	}
	if x.deliver(); x.follower.Offsets().HighWatermark != before+2 {
		t.Errorf("the follower knows of %d without another write, want %d", x.follower.Offsets().HighWatermark, before+2)
	}
}

func TestPush_BeginsWithWhatTheFollowerLacksAndGoesOnForLargerBatches(t *testing.T) {
	x := newPair(t)
	x.leader.Pushes().End(follows)
	x.wantFetching()
	for range 3 {
		x.write(100)
	}
	if !x.readParked().Pushed || x.deliver() < 300 {
		t.Fatal("the three batches were not pushed")
	}
	if x.write(partition.PushedMax / 2); x.deliver() < partition.PushedMax/2 {
		t.Fatal("the larger batch was not pushed")
	}
	x.flush()
	if x.report(); x.committed() != x.leader.Log().End() {
		t.Errorf("%d of %d records are committed", x.committed(), x.leader.Log().End())
	}
}

func TestPush_EndsInAFetch(t *testing.T) {
	cases := map[string]func(x *pair){
		"a large batch": func(x *pair) { x.write(partition.PushedMax) },
		"a full buffer": func(x *pair) {
			for range queuedMax/30_000 + 1 {
				x.write(30_000)
			}
			if n := len(x.sender.Next(nil)); n > queuedMax+pieceHead {
				x.t.Errorf("%d bytes were queued", n)
			}
		},
		"a piece that is refused": func(x *pair) {
			x.write(10)
			x.sender.Next(nil)
			x.write(10)
			x.deliver()
			x.report()
		},
		"a report that is refused": func(x *pair) {
			x.write(10)
			x.deliver()
			x.sender.HandleReports(report{id: x.leader.ID(), epoch: x.epoch, broker: incarnation - 1,
				durable: x.leader.Log().End()}.append(nil))
		},
		"a stream that is lost": func(x *pair) {
			x.write(10)
			x.sender.Lost()
		},
		"a report that is lost": func(x *pair) {
			x.write(10)
			x.deliver()
			x.flush()
			x.receiver.Next(nil)
			x.must(x.sender.Sweep())
			if err := x.sender.Sweep(); !errors.Is(err, ErrSilent) {
				x.t.Errorf("the second sweep: %v", err)
			}
			x.sender.Lost() // as the driver does
		},
		"a piece that is lost after a pause": func(x *pair) {
			x.sweep(idleSweepsMax - 1)
			x.write(10)
			x.sender.Next(nil)
			x.sweep(1)
			if err := x.sender.Sweep(); !errors.Is(err, ErrSilent) {
				x.t.Errorf("the second sweep: %v", err)
			}
			x.sender.Lost()
		},
		"no more writes": func(x *pair) { x.sweep(idleSweepsMax + 1) },
		"a trim": func(x *pair) {
			x.trim(2)
			if x.write(10); x.deliver() > 0 {
				x.t.Error("a log that lacks the trim has grown")
			}
		},
		"page-cache mode": func(x *pair) {
			cached := x.settings
			cached.Durability = config.DurabilityPageCache
			x.leader.SetConfig(&cached)
			x.write(10)
		},
		"another epoch": func(x *pair) {
			x.write(10)
			x.elect(leads, follows)
		},
	}
	for name, happen := range cases {
		t.Run(name, func(t *testing.T) {
			x := newPair(t)
			happen(x)
			x.wantFetching()
		})
	}
}

// The follower discards a fetch response for an offset that pushes have already passed. The leader must therefore
// repeat that response's news, here the log start offset, at the new fetch offset.
func TestPush_NewsAreToldAgainAtTheNewPosition(t *testing.T) {
	x := newPair(t)
	x.write(10)
	x.deliver()
	x.trim(2)
	if got := x.readParked(); !got.Urgent || got.Range.Length > 0 {
		t.Errorf("the old position is answered with %+v", got)
	}
	if x.asked, _ = x.follower.FetchPosition(); !x.asked.Pushed {
		t.Error("the fetcher is not told to repeat the progress")
	}
	if got := x.readParked(); !got.Urgent || x.follower.Log().Start() != 2 {
		t.Errorf("the new position is answered with %+v, and the follower starts at %d", got, x.follower.Log().Start())
	}
}

func TestPush_BeginsAndGoesOnAtALowRate(t *testing.T) {
	x := newPair(t)
	x.elect(leads, follows)
	const pause = 4 * time.Second
	for range 3 {
		x.clock.Advance(pause)
		x.write(10)
	}
	if !x.fetchAll() {
		t.Fatal("the leader does not push")
	}
	for i := range 5 {
		x.clock.Advance(pause)
		x.sweep(int(pause / SweepEvery))
		if x.write(10); x.deliver() == 0 {
			t.Fatalf("write %d was not pushed", i)
		}
		x.flush()
		x.report()
	}
}

func TestPush_DoesNotBegin(t *testing.T) {
	cases := map[string]func(x *pair) (pushes bool){
		"outside the ISR": func(x *pair) bool {
			x.elect(leads)
			return x.writeAndFetch()
		},
		"in a compacted topic whose follower has reported no expiry": func(x *pair) bool {
			x.writeAndFetch()
			compacted := x.settings
			compacted.Compact = true
			x.leader.SetConfig(&compacted)
			x.sender.Lost()
			x.sender.Opened()
			return x.fetchAll()
		},
		"for writes that are seldom": func(x *pair) bool {
			x.elect(leads, follows)
			for range 5 {
				x.clock.Advance(partition.PushWithin + time.Second)
				x.write(10)
			}
			return x.fetchAll()
		},
		"while the stream is behind": func(x *pair) bool {
			for range 3 {
				x.write(queuedMax / 5)
			}
			x.leader.Pushes().End(follows)
			return x.writeAndFetch()
		},
		"before a stream is open": func(x *pair) bool {
			x.sender.Lost()
			x.sender.Retry()
			return x.writeAndFetch()
		},
	}
	for name, pushes := range cases {
		t.Run(name, func(t *testing.T) {
			if pushes(newPair(t)) {
				t.Error("the leader pushes")
			}
		})
	}
}

func TestReceiver_Refuses(t *testing.T) {
	cases := map[string]func(x *pair, p *piece){
		"an older epoch":      func(_ *pair, p *piece) { p.Epoch-- },
		"a newer epoch":       func(_ *pair, p *piece) { p.Epoch++ },
		"a gap":               func(_ *pair, p *piece) { p.From++ },
		"a wrong checksum":    func(_ *pair, p *piece) { p.Records[len(p.Records)-1]++ },
		"half of a batch":     func(_ *pair, p *piece) { p.Records = p.Records[:len(p.Records)/2] },
		"another broker":      func(x *pair, _ *piece) { x.receiver.leader = 3 },
		"a replica that went": func(x *pair, _ *piece) { x.follower.Resign() },
		"a log that no fetch has matched in the epoch": func(x *pair, p *piece) {
			x.elect(leads, follows)
			p.Epoch = x.epoch
		},
	}
	for name, spoil := range cases {
		t.Run(name, func(t *testing.T) {
			x := newPair(t)
			before := x.follower.Log().End()
			x.write(100)
			p, _, err := readPiece(x.sender.Next(nil))
			x.must(err)
			spoil(x, &p)
			_, taken, err := x.receiver.Take(p.append(nil))
			if err != nil || taken > 0 || x.follower.Log().End() != before {
				t.Errorf("%d bytes were taken, and the log ends at %d: %v", taken, x.follower.Log().End(), err)
			}
			if b := x.receiver.Next(nil); len(b) != reportSize || readReport(b).durable != kafka.NoOffset {
				t.Errorf("the leader hears %x", b)
			}
		})
	}
}
