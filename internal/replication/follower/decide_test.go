package follower_test

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// epochs is the leader epoch history of a log that ends at `end`.
type epochs struct {
	starts logfile.Epochs
	end    kafka.Offset
}

func (e epochs) EndOf(epoch kafka.LeaderEpoch) isr.EpochEnd {
	found, end := e.starts.Floor(epoch, e.end)
	return isr.EpochEnd{Epoch: found, End: end}
}

func (e epochs) EpochAt(offset kafka.Offset) kafka.LeaderEpoch {
	epoch, _ := e.starts.At(offset)
	return epoch
}

// header returns a batch for the offsets [base, end), of which Decide reads only the header.
func header(base, end kafka.Offset, isFiller bool) []byte {
	h := record.Header{BaseOffset: base, LastOffsetDelta: int32(end - base - 1), ProducerID: 7}
	if isFiller {
		h.ProducerID = kafka.NoProducerID
	}
	return record.AppendEmptied(nil, h)
}

// exchange is a follower with the offsets [2, 8) of epoch 1 and the high watermark 4, and an empty response in epoch 5.
type exchange struct {
	f follower.Facts
	r follower.Response
}

func newExchange() *exchange {
	return &exchange{
		f: follower.Facts{IsFollowing: true, Epoch: 5, Leader: 1, Log: epochs{logfile.Epochs{{Epoch: 1, Start: 2}}, 8}, LastEpoch: 1,
			Start: 2, End: 8, HighWatermark: 4},
		r: follower.Response{Epoch: 5, From: 8, HighWatermark: 20},
	}
}

func (x *exchange) diverges(at kafka.Offset) { x.r.Diverging = &isr.EpochEnd{Epoch: 1, End: at} }
func (x *exchange) empty()                   { x.f.Start, x.f.LastEpoch = 8, kafka.NoLeaderEpoch }
func (x *exchange) reaped(end kafka.Offset) {
	x.r.Told = compaction.PeerState{SupersedeEnd: end, Reaped: end}
}
func (x *exchange) pushed() { x.r.IsPushed, x.r.PushedBy, x.f.HasMatched = true, 1, true }
func (x *exchange) belowBlind() {
	x.r.Code, x.r.LogStart, x.r.Blind = kafka.ErrOffsetOutOfRange, 9, isr.BlindSpot{Below: 5}
}
func (x *exchange) outOfRange(start kafka.Offset) {
	x.r.Code, x.r.LogStart = kafka.ErrOffsetOutOfRange, start
}
func (x *exchange) blindDiverges(at kafka.Offset) {
	x.diverges(at)
	x.r.Blind.Below, x.r.IsCompared = 5, true
}
func (x *exchange) halfCopied() { x.f.SupersedeEnd, x.f.Origin.LedgerEpoch, x.r.Blind.Below = 9, 4, 5 }
func (x *exchange) forced(epoch kafka.LeaderEpoch, cut kafka.Offset) {
	x.f.Forced = isr.Surrender{Epoch: epoch, Cut: cut}
}

func TestDecide_EveryCase(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(x *exchange)
		action follower.Action
		to     kafka.Offset
		waits  bool
	}{
		{"no follower", func(x *exchange) { x.f.IsFollowing = false }, follower.Ignore, 0, false},
		{"during a removal", func(x *exchange) { x.f.IsRemoving = true }, follower.Ignore, 0, false},
		{"an older epoch", func(x *exchange) { x.r.Epoch = 4 }, follower.Ignore, 0, false},
		{"a newer epoch", func(x *exchange) { x.r.Epoch = 6 }, follower.Ignore, 0, false},
		{"another offset", func(x *exchange) { x.r.From = 7 }, follower.Ignore, 0, false},
		{"a failed replica", func(x *exchange) { x.f.Failure = errors.New("failed") }, follower.Ignore, 0, false},
		{"a push", (*exchange).pushed, follower.Append, 0, false},
		{"a push to an empty log after a recovery", func(x *exchange) { x.pushed(); x.empty(); x.forced(3, 1) }, follower.Append, 0, false},
		{"a push before a match", func(x *exchange) { x.pushed(); x.f.HasMatched = false }, follower.Ignore, 0, false},
		{"a push of another broker", func(x *exchange) { x.pushed(); x.r.PushedBy = 2 }, follower.Ignore, 0, false},
		{"a push in page-cache mode", func(x *exchange) { x.pushed(); x.f.IsPageCached = true }, follower.Ignore, 0, false},
		{"a push of compacted offsets", func(x *exchange) { x.pushed(); x.f.SupersedeEnd = 9 }, follower.Ignore, 0, false},
		{"an error", func(x *exchange) { x.r.Code = kafka.ErrFencedLeaderEpoch; x.empty(); x.forced(3, 1) }, follower.Ignore, 0, false},
		{"an empty log above a recovery", func(x *exchange) { x.empty(); x.forced(3, 1); x.r.LogStart = 3 }, follower.Reopen, 3, true},
		{"the same below what it allows", func(x *exchange) { x.empty(); x.forced(3, 8); x.r.LogStart = 3 }, follower.Reopen, 3, true},
		{"the same after a match", func(x *exchange) { x.empty(); x.forced(3, 1); x.f.HasMatched = true }, follower.Append, 0, false},
		{"the same with an epoch", func(x *exchange) { x.f.Start, x.r.LogStart = 8, 3; x.forced(3, 1) }, follower.Reopen, 3, true},
		{"an empty log above a blind leader's start", func(x *exchange) { x.empty(); x.r.Blind.Below = 5 }, follower.Reopen, 0, true},
		{"one with an epoch", func(x *exchange) { x.f.Start, x.r.Blind.Below = 8, 5 }, follower.Append, 0, false},
		{"a matched one", func(x *exchange) { x.empty(); x.r.Blind.Below, x.f.HasMatched = 5, true }, follower.Append, 0, false},
		{"an electable one", func(x *exchange) { x.empty(); x.r.Blind.Below, x.f.IsElectable = 5, true }, follower.Append, 0, false},
		{"an empty log after a rewind", func(x *exchange) { x.empty(); x.forced(3, 1); x.f.HasRewound = true }, follower.Append, 0, false},
		{"below the log start", func(x *exchange) { x.r.Code, x.r.LogStart = kafka.ErrOffsetOutOfRange, 9 }, follower.Restart, 9, true},
		{"below a blind leader's start", (*exchange).belowBlind, follower.GoOffline, 0, true},
		{"at that start", func(x *exchange) { x.belowBlind(); x.r.Code, x.r.LogStart = 0, 8 }, follower.GoOffline, 0, true},
		{"a divergence at that start", func(x *exchange) { x.belowBlind(); x.r.Code, x.r.LogStart = 0, 6; x.diverges(6) },
			follower.GoOffline, 0, true},
		{"a divergence above it", func(x *exchange) { x.belowBlind(); x.r.Code, x.r.LogStart = 0, 5; x.diverges(6) },
			follower.SetAside, 6, true},
		{"a divergence at this log's start", func(x *exchange) { x.belowBlind(); x.r.Code, x.f.Start = 0, 6; x.diverges(6) },
			follower.SetAside, 6, true},
		{"compared below that start", func(x *exchange) { x.belowBlind(); x.r.IsCompared = true }, follower.Restart, 9, true},
		{"a compared divergence below it", func(x *exchange) { x.belowBlind(); x.r.Code, x.r.IsCompared = 0, true; x.diverges(6) },
			follower.SetAside, 6, true},
		{"below a blind leader's start with later records", func(x *exchange) { x.belowBlind(); x.r.Blind.Below = 1 },
			follower.Restart, 9, true},
		{"the same without records", func(x *exchange) { x.belowBlind(); x.empty() }, follower.Restart, 9, true},
		{"the same after a match", func(x *exchange) { x.belowBlind(); x.f.HasMatched = true }, follower.Restart, 9, true},
		{"the same after a recovery", func(x *exchange) { x.belowBlind(); x.forced(3, 1) }, follower.Restart, 9, true},
		{"at the log start without epochs", func(x *exchange) { x.outOfRange(8) }, follower.Refuse, 0, false},
		{"at the log start with epochs", func(x *exchange) { x.outOfRange(8); x.r.Epochs = []byte{1} }, follower.Restart, 8, true},
		{"above the log start with epochs", func(x *exchange) { x.outOfRange(7); x.r.Epochs = []byte{1} }, follower.Refuse, 0, false},
		{"a late divergence", func(x *exchange) { x.diverges(6); x.f.HasMatched = true }, follower.Refuse, 0, false},
		{"a divergence at the end", func(x *exchange) { x.diverges(8) }, follower.Refuse, 0, false},
		{"an empty epoch", func(x *exchange) { x.diverges(8); x.f.LastEpoch, x.r.Blind.Below = 2, 5 }, follower.Truncate, 8, true},
		{"below the high watermark", func(x *exchange) { x.diverges(3) }, follower.GoOffline, 0, true},
		{"a cut of committed records that the leader has deleted", func(x *exchange) { x.diverges(3); x.r.LogStart = 4 },
			follower.Truncate, 4, true},
		{"the same if it has kept one", func(x *exchange) { x.diverges(2); x.r.LogStart = 3 }, follower.GoOffline, 0, true},
		{"the same if it is blind", func(x *exchange) { x.blindDiverges(3); x.r.LogStart = 4 }, follower.GoOffline, 0, true},
		{"the same if all records are committed", func(x *exchange) { x.diverges(3); x.r.LogStart, x.f.HighWatermark = 8, 8 },
			follower.GoOffline, 0, true},
		{"a blind leader lacks compacted records", func(x *exchange) { x.blindDiverges(6); x.f.Cleaned = 7 }, follower.GoOffline, 0, true},
		{"so does another leader", func(x *exchange) { x.diverges(6); x.f.Cleaned = 7 }, follower.GoOffline, 0, true},
		{"it has all of them", func(x *exchange) { x.blindDiverges(6); x.f.Cleaned = 6 }, follower.SetAside, 6, true},
		{"it lacks records that have superseded others", func(x *exchange) { x.blindDiverges(6); x.f.SupersedeEnd = 7 },
			follower.GoOffline, 0, true},
		{"the same by a lost ledger", func(x *exchange) { x.blindDiverges(6); x.f.SupersedeEnd, x.f.Reaped = 8, 8 },
			follower.SetAside, 6, true},
		{"an empty epoch after a half copy", func(x *exchange) { x.blindDiverges(8); x.f.LastEpoch, x.f.SupersedeEnd = 2, 9 },
			follower.Truncate, 8, true},
		{"below what a recovery allows", func(x *exchange) { x.diverges(2); x.forced(3, 3) }, follower.GoOffline, 0, true},
		{"a log from after the recovery", func(x *exchange) { x.diverges(3); x.forced(1, 3) }, follower.GoOffline, 0, true},
		{"what a recovery allows", func(x *exchange) { x.diverges(3); x.forced(3, 3) }, follower.Surrender, 3, true},
		{"above the high watermark after a recovery", func(x *exchange) { x.diverges(6); x.forced(3, 7) }, follower.Surrender, 6, true},
		{"in the leader's blind spot", func(x *exchange) { x.diverges(6); x.r.Blind.Below = 2 }, follower.SetAside, 6, true},
		{"after its blind spot", func(x *exchange) { x.diverges(4); x.r.Blind.Below = 1 }, follower.Truncate, 4, true},
		{"an empty log inside a batch", func(x *exchange) { x.empty(); x.r.Records = header(6, 9, false) }, follower.Rewind, 6, true},
		{"an empty log inside a filler", func(x *exchange) { x.empty(); x.r.Records = header(6, 9, true) }, follower.Append, 0, false},
		{"missed tombstones", func(x *exchange) { x.reaped(9) }, follower.Recopy, 0, true},
		{"the same if electable", func(x *exchange) { x.reaped(9); x.f.IsElectable = true }, follower.ReportLoss, 0, false},
		{"the same if caught up", func(x *exchange) { x.reaped(9); x.f.HasMatched, x.r.HighWatermark = true, 8 }, follower.Append, 0, true},
		{"a copy from one source", func(x *exchange) { x.reaped(9); x.f.Origin.Source = x.r.Told.Source(5) }, follower.Append, 0, true},
		{"a copy from before a recovery", func(x *exchange) { x.forced(3, 8); x.f.SupersedeEnd = 9 }, follower.Recopy, 0, true},
		{"a half copy behind a blind leader", (*exchange).halfCopied, follower.Recopy, 0, true},
		{"the same if it began with that leader", func(x *exchange) { x.halfCopied(); x.f.Origin.LedgerEpoch = 5 },
			follower.Append, 0, false},
		{"the same if it is electable", func(x *exchange) { x.halfCopied(); x.f.IsElectable = true }, follower.Append, 0, false},
		{"a half copy behind another leader", func(x *exchange) { x.halfCopied(); x.r.Blind.Below = 0 }, follower.Append, 0, false},
		{"a deleted value", func(x *exchange) { x.reaped(8) }, follower.Recopy, 0, true},
		{"a deleted value after a match", func(x *exchange) { x.reaped(8); x.f.HasMatched = true }, follower.Append, 0, false},
		{"a higher log start", func(x *exchange) { x.r.LogStart = 3 }, follower.Append, 3, true},
		{"old dates, or a new segment at the log start", func(x *exchange) { x.f.MustStoreFirst = true }, follower.Append, 0, true},
		{"checksums", func(x *exchange) { x.r.Producers = []byte{1} }, follower.Append, 0, true},
		{"records", func(x *exchange) { x.r.Records, x.r.LogStart = header(8, 9, false), 2 }, follower.Append, 2, false},
	} {
		x := newExchange()
		c.change(x)
		got := follower.Decide(&x.f, &x.r)
		if got.Action != c.action || got.To != c.to || got.WaitsForDisk() != c.waits {
			t.Errorf("%s: action %d to %d, waits %v; want action %d to %d, waits %v", c.name, got.Action, got.To, got.WaitsForDisk(),
				c.action, c.to, c.waits)
		}
	}
}

func TestDecide_NeverCutsBelowTheHighWatermark(t *testing.T) {
	x := newExchange()
	x.diverges(3)
	err := follower.Decide(&x.f, &x.r).Err
	want := follower.DivergedError{Leader: *x.r.Diverging, Cut: 3, HighWatermark: 4}
	if got, ok := errors.AsType[*follower.DivergedError](err); !ok || *got != want {
		t.Errorf("error = %v, want %v", err, &want)
	}
}

func TestDecide_WhichVerdictsAreProvisional(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(x *exchange)
		want   bool
	}{
		{"a log that cannot be compared", (*exchange).belowBlind, true},
		{"an empty log", func(x *exchange) { x.diverges(3); x.f.Start, x.f.HighWatermark = 8, 8 }, true},
		{"a cut below a blind leader's start", func(x *exchange) { x.blindDiverges(3); x.r.LogStart = 4 }, true},
		{"a cut at that start", func(x *exchange) { x.blindDiverges(3); x.r.LogStart = 3 }, true},
		{"a cut below another leader's start", func(x *exchange) { x.diverges(2); x.r.LogStart = 3 }, false},
	} {
		x := newExchange()
		c.change(x)
		err := follower.Decide(&x.f, &x.r).Err
		got, ok := errors.AsType[*follower.DivergedError](err)
		if !ok || got.IsProvisional != c.want {
			t.Errorf("%s: error = %#v, want a DivergedError with IsProvisional %v", c.name, err, c.want)
		}
	}
}
