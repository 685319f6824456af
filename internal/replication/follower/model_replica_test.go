package follower_test

import (
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/follower"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// produced is a record, and what has really happened to it. All copies of a record share it.
type produced struct {
	offset      kafka.Offset
	epoch       kafka.LeaderEpoch
	key         int
	isTombstone bool

	committedIn          kafka.LeaderEpoch // It is 0 until the record is committed.
	isDeleted, isEvicted bool              // A leader has raised its log start above the offset.
	isGivenUp            bool              // An operator has forced a recovery without it.
	isMissing            bool              // A leader was restored from a snapshot without it.
}

// mustSurvive reports whether the record may be removed only after a copy is saved.
func (p *produced) mustSurvive() bool {
	return p.committedIn > 0 && !p.isDeleted && !p.isEvicted && !p.isGivenUp
}

// slot is one offset of one replica's log.
type slot struct {
	*produced
	batch       kafka.Offset // batch is the base offset of the record's batch.
	isCompacted bool
}

// disk is what a restart keeps.
type disk struct {
	start kafka.Offset
	// slots is indexed by offset. Below start, it has the records from which the replica has derived its producer state, if any.
	slots   []slot
	history logfile.Epochs // history has the leader epochs, also those below start.
	ledger  compaction.Ledger
	high    kafka.Offset
	// storedHigh is the high watermark of the last checkpoint. A crash can move high back this far.
	storedHigh kafka.Offset
}

func (d *disk) end() kafka.Offset            { return kafka.Offset(len(d.slots)) }
func (d *disk) epochs() epochs               { return epochs{d.history, d.end()} }
func (d *disk) lastEpoch() kafka.LeaderEpoch { return d.history.Latest() }

// hasWholeHistory reports whether the replica knows the epoch of every offset that it has ever covered.
func (d *disk) hasWholeHistory() bool { return len(d.history) > 0 && d.history[0].Start == 0 }

func (d *disk) snapshot() disk {
	c := *d
	c.slots = slices.Clone(d.slots)
	return c
}

func (d *disk) has(p *produced) bool {
	return p.offset >= d.start && p.offset < d.end() && d.slots[p.offset].produced == p
}

func (d *disk) append(s slot) {
	d.assign(s.epoch)
	d.slots = append(d.slots, s)
}

func (d *disk) assign(epoch kafka.LeaderEpoch) {
	d.history, _ = d.history.Assign(epoch, d.end())
}

func (d *disk) raiseStart(to kafka.Offset) { d.start = max(d.start, min(to, d.end())) }

// inheritance is what an emptied log knows about the offsets below its start.
type inheritance struct {
	derivedFrom []slot
	history     logfile.Epochs
}

// upTo returns the inheritance of a log that begins at `start`. It includes an epoch that begins there.
func (d *disk) upTo(start kafka.Offset) inheritance {
	return inheritance{slices.Clone(d.slots[:start]), d.history.CutSuffix(start + 1)}
}

// restartAt empties the log, which then knows only what it inherits.
func (d *disk) restartAt(start kafka.Offset, from inheritance) {
	d.start, d.slots, d.history = start, make([]slot, start), from.history
	copy(d.slots, from.derivedFrom)
	if d.ledger.SupersedeEnd > start {
		d.ledger = d.ledger.EndingAt(start)
	}
}

// truncate removes whole batches, as log.Log.TruncateSuffix does. A log that goes below its start loses its history.
func (d *disk) truncate(to kafka.Offset) {
	if d.start <= to && to < d.end() {
		to = d.slots[to].batch
	}
	if to < d.start {
		d.start, d.history = to, nil
	}
	d.slots, d.history, d.ledger = d.slots[:min(to, d.end())], d.history.CutSuffix(to), d.ledger.Dirtied(to)
}

// surrender truncates as datadir.Dir.Surrender does.
func (d *disk) surrender(to kafka.Offset) {
	if to >= d.end() {
		d.truncate(to)
		return
	}
	if to < d.ledger.SupersedeEnd {
		to = min(to, d.start)
	}
	d.giveUp(to)
}

func (d *disk) giveUp(to kafka.Offset) {
	d.truncate(to)
	d.ledger = d.ledger.EndingAt(d.end())
}

// compact removes the superseded records below a committed offset, and with `reaps` the tombstones. It reports whether
// a tombstone was removed.
func (d *disk) compact(end kafka.Offset, reaps bool) (reaped bool) {
	var isSuperseded [keys]bool
	for at := end - 1; at >= d.start; at-- {
		s := &d.slots[at]
		switch {
		case s.isCompacted:
			continue
		case isSuperseded[s.key]:
			s.isCompacted, d.ledger = true, d.ledger.Inherit(end, 0)
		case s.isTombstone && reaps:
			s.isCompacted, d.ledger, reaped = true, d.ledger.Inherit(end, at+1), true
		}
		isSuperseded[s.key] = true
	}
	d.ledger.Cleaned = max(d.ledger.Cleaned, end)
	return reaped
}

// values returns the record that a consumer who begins at `from` has for each key in the end.
func (d *disk) values(from kafka.Offset) (values [keys]*produced) {
	for _, s := range d.slots[from:] {
		switch {
		case s.isCompacted:
		case s.isTombstone:
			values[s.key] = nil
		default:
			values[s.key] = s.produced
		}
	}
	return values
}

// batchAt returns the offsets of the batch that holds `at`. Compacted batches of one epoch are one filler.
func (d *disk) batchAt(at kafka.Offset) (base, end kafka.Offset, isFiller bool) {
	bounds := func(at kafka.Offset) (base, end kafka.Offset, isEmpty bool) {
		base, isEmpty = d.slots[at].batch, true
		for end = base; end < d.end() && (end <= at || d.slots[end].batch == base); end++ {
			isEmpty = isEmpty && d.slots[end].isCompacted
		}
		return base, end, isEmpty
	}
	base, end, isFiller = bounds(at)
	for isFiller && base > d.start && d.slots[base-1].epoch == d.slots[at].epoch {
		earlier, _, isEmpty := bounds(base - 1)
		if !isEmpty {
			break
		}
		base = earlier
	}
	return base, end, isFiller
}

// response is a follower.Response with the records that its header stands for.
type response struct {
	follower.Response
	slots        []slot
	inheritance  inheritance // It comes with OFFSET_OUT_OF_RANGE.
	lacksHistory bool        // The leader has lost epochs from below its log start.
}

// replica is a broker's part of the partition.
type replica struct {
	disk
	backup *disk

	// The process has these.
	epoch         kafka.LeaderEpoch
	rules         isr.Follower
	forced        isr.Surrender
	isElectable   bool // Its own metadata says so, and may be old.
	isFollowing   bool
	isOffline     bool
	isProvisional bool // If it is offline, then only for this leader epoch.
	origin        follower.Origin
	blind         isr.BlindSpot
	reapCount     int32
	inFlight      *response
	divergences   []response // These may arrive once more.

	// The controller and the leader have these.
	isInISR, isInELR bool
	isCandidate      bool
	reported         kafka.Offset

	// Only the model knows these.
	isAway       bool
	isLeftBehind bool // Tombstones were removed without it, which has been counted as a failure.
	isShort      bool // It has lost committed records to a restore, and has not got them again.
}

// mayCompact is false while a forced recovery may still remove records that the replica takes for committed.
func (x *replica) mayCompact() bool {
	isPending := x.isFollowing && x.forced.Covers(x.lastEpoch()) && !x.rules.HasMatched()
	return !isPending && !x.isOffline
}

func (x *replica) mayBeElected() bool { return x.isInISR || x.isInELR }
