package datadir

import (
	"context"
	"sync/atomic"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

// logState is what the directory knows of an open log. Dir.mu guards it.
type logState struct {
	log *log.Log
	key journal.Key
	// oldest is the first journal round that holds an entry which no checkpoint
	// covers; 0 for none. newest is the last one with any entry.
	oldest, newest uint64
	// seen was newest when the checkpoint that runs began: it covers entries up to there.
	seen uint64
	// covered is the end of what was submitted without a gap, or checkpointed.
	// Topics in page-cache mode submit nothing, so that a gap can arise.
	covered kafka.Offset
	high    kafka.Offset // largest high watermark that was submitted or noted
	// slot is the place of the log in the group that is being filled, valid when
	// group is that one.
	group *group
	slot  int
	// round is the number of the last queued flush round that has an entry of the log, and queued is the log's
	// payload in all queued rounds, in bytes.
	round  uint64
	queued int64
	fenced uint64 // the number of the last flush round that has a fence of the log
	cuts   uint32 // how often the log was cut
	apart  bool   // on another file system than the directory
	bulk   int    // groups of the bulk lane that hold something of the log
	noted  uint64 // number of the group that notes the log's high watermark
	// unsent are bytes that went through the journal, and that the disk was not told
	// to begin with in their segment. listed: the log is in Dir.mu.unsent.
	unsent int64
	listed bool
	lag    indexLag
	load   logLoad
	// checkedFailures is what Dir.syncfsFailures was before a successful sync of the log's own. It needs no lock.
	checkedFailures atomic.Int64
}

// group is what one flush round makes durable.
type group struct {
	round   journal.Round // Data entries; the others follow when it is committed
	slots   []slot
	fences  []journal.Entry // of logs that are not open
	waiting []chan error    // fences and barriers
	refused []Flushable     // submitted for a log that is not open
	notes   []*logState     // logs whose high watermark is noted with the rest
	synced  *group          // of the bulk lane; it becomes durable with this one
	appends int             // spans
	copied  int64           // the bytes of its slots' copies
	after   uint64          // a group of the bulk lane goes with no flush round before this one
	// left are the segments of extents that have left the bulk lane. They are let go with the group.
	left []*log.Segment
}

// slot is one log's part of a group.
type slot struct {
	target Flushable // nil while only a fence came
	state  *logState
	end    kafka.Offset
	small  int64 // bytes in the journal round
	gap    bool  // bytes before the group are in the page cache only
	// later are entries behind the Data entries of the log, in order.
	later []laterEntry
	// copies are all of later as Data entries, or none: see leave_bulk.go.
	copies []journal.Entry
	copied int64 // bytes of their payloads
}

// laterEntry is an extent, to be synced in its segment, or a fence.
type laterEntry struct {
	segment *log.Segment // nil for a fence
	entry   journal.Entry
}

func (g *group) empty() bool {
	return len(g.slots) == 0 && len(g.waiting) == 0 && len(g.refused) == 0 && g.synced == nil
}

// roundKeep is the largest round buffer that is kept when there is little to do.
const roundKeep = 1 << 20

// reset empties the group and lets its segments go.
func (g *group) reset() {
	g.round.Reset()
	if g.appends <= 1 { // the burst is over
		g.round.Trim(roundKeep)
	}
	for i := range g.slots {
		later := g.slots[i].later
		for k := range later {
			if s := later[k].segment; s != nil {
				s.Release()
			}
			later[k] = laterEntry{}
		}
		g.slots[i] = slot{later: later[:0]}
	}
	for _, s := range g.left {
		s.Release()
	}
	g.slots, g.appends, g.left = g.slots[:0], 0, nil
	g.fences, g.waiting, g.refused = nil, nil, nil
	clear(g.notes)
	g.notes = g.notes[:0]
	if g.synced != nil {
		g.synced.reset() // lets its segments go
		g.synced = nil
	}
}

// slotOf returns the log's part of the group, a new one at its first span.
func (g *group) slotOf(s *logState) *slot {
	if s.group == g && s.slot < len(g.slots) && g.slots[s.slot].state == s {
		return &g.slots[s.slot]
	}
	if len(g.slots) < cap(g.slots) {
		g.slots = g.slots[:len(g.slots)+1] // with the list that it had before
	} else {
		g.slots = append(g.slots, slot{})
	}
	s.group, s.slot = g, len(g.slots)-1
	n := &g.slots[s.slot]
	*n = slot{state: s, later: n.later[:0]}
	return n
}

// Submit hands a span that has been written to the next flush round. It copies
// what it needs of data, never waits, and never calls target itself, so that
// target may hold its own lock. Spans of one log come in order. After the first
// failure of the directory the next round answers Failed.
func (d *Dir) Submit(target Flushable, l *log.Log, span log.Span, data []byte, highWatermark kafka.Offset) {
	d.Add(target, l, span, data, highWatermark)
	d.wakeFlusher()
}

// Add is Submit without the round: the caller begins it, with FlushHere or Flush.
func (d *Dir) Add(target Flushable, l *log.Log, span log.Span, data []byte, highWatermark kafka.Offset) {
	e := journal.Entry{Kind: journal.Data, Key: l.Key(), LeaderEpoch: span.Epoch, Base: span.Base, End: span.End,
		SegmentBase: span.Segment.Base(), Position: span.Position, Length: span.Length, HighWatermark: highWatermark,
		Checksum: span.Checksum}
	d.Spend(span.Length)
	d.mu.Lock()
	bulk := false
	if state := d.mu.logs[l]; state == nil {
		d.refuseLocked(target)
	} else {
		bulk = !d.addLocked(state, target, &span, &e, data)
		state.high = max(state.high, highWatermark)
	}
	d.mu.Unlock()
	if bulk {
		d.wakeBulk()
	}
}

// Cover has everything of l below end made durable, also what was appended past this
// directory, and tells target: a topic that leaves page-cache mode. It never waits, and
// target may hold its own lock. l is not about to be removed.
func (d *Dir) Cover(target Flushable, l *log.Log, end kafka.Offset) {
	d.mu.Lock()
	if state := d.mu.logs[l]; state == nil {
		d.refuseLocked(target)
	} else {
		s := d.bulkSlotLocked(state)
		s.target, s.end, s.gap = target, max(s.end, end), true
		state.covered = max(state.covered, end)
	}
	d.mu.Unlock()
	d.wakeBulk()
	d.wakeFlusher()
}

// Flush has a round begun, where there is something for it.
func (d *Dir) Flush() {
	d.mu.Lock()
	empty := d.mu.queue.next().empty()
	d.mu.Unlock()
	if !empty {
		d.wakeFlusher()
	}
}

// refuseLocked lets the next flush round tell target that its log is not open.
func (d *Dir) refuseLocked(target Flushable) {
	g := d.mu.queue.next()
	g.refused = append(g.refused, target)
}

// queueLocked copies a Data entry into the queue of flush rounds, and returns the round's group.
func (d *Dir) queueLocked(state *logState, target Flushable, e *journal.Entry, data []byte) *group {
	g, s := d.mu.queue.slotFor(state, e.Length, d.mu.router.roundBytes())
	s.target, s.end = target, e.End
	g.round.Add(e, data)
	s.small += e.Length
	g.appends++
	return g
}

// countLocked counts a span in the measurements of the load, and returns the facts that decide its lane.
func (d *Dir) countLocked(state *logState, span *log.Span) laneFacts {
	now := d.o.Env.Clock.Now()
	d.mu.router.appended(span.Length, now)
	isWrittenOnce := d.mu.router.saturation.appended(&state.load, span.Length, span.Largest <= smallBatch, now)
	return laneFacts{
		length:        span.Length,
		room:          d.mu.router.maxPerLog(d.mu.queue.bytes+d.mu.bulk.copied+span.Length, span.Largest) - state.queued,
		hasGap:        span.Base > state.covered,
		isWrittenOnce: isWrittenOnce,
		hasNoPayload:  d.o.noPayload,
		isInBulkLane:  state.bulk > 0 && !d.o.Plants(mutantOvertake),
		isFenceQueued: state.fenced >= d.mu.queue.first,
	}
}

// addLocked adds a span to a flush round, or to the bulk lane: then it returns false.
func (d *Dir) addLocked(state *logState, target Flushable, span *log.Span, e *journal.Entry, data []byte) bool {
	facts := d.countLocked(state, span)
	state.covered = max(state.covered, span.End)
	chosen := chooseLane(facts)
	if chosen == journalLane {
		d.queueLocked(state, target, e, data)
		return true
	}
	s := d.bulkSlotLocked(state)
	s.target, s.end, s.gap = target, span.End, s.gap || facts.hasGap
	if chosen == bulkLaneForNow {
		d.mu.bulk.keepCopy(s, e, data, facts.room)
	} else {
		d.mu.bulk.dropCopies(s)
	}
	e.Kind = journal.Extent
	if !s.joinLocked(span, e, data) {
		span.Segment.Retain()
		s.later = append(s.later, laterEntry{segment: span.Segment, entry: *e})
	}
	return false
}

// joinLocked makes a small extent a part of the one before where it follows it.
// A group whose disk stands still then grows with large spans only, which are
// few. The checksum is carried on under the lock, so that large ones stay apart.
func (s *slot) joinLocked(span *log.Span, e *journal.Entry, data []byte) bool {
	n := len(s.later)
	if n == 0 || e.Length > largePerLog || s.later[n-1].segment != span.Segment {
		return false
	}
	last := &s.later[n-1].entry
	if last.Position+last.Length != e.Position || last.End != e.Base {
		return false
	}
	last.Checksum = bin.UpdateCRC32C(last.Checksum, data)
	last.Length += e.Length
	last.End, last.LeaderEpoch, last.HighWatermark = e.End, e.LeaderEpoch, max(last.HighWatermark, e.HighWatermark)
	return true
}

func (d *Dir) wakeFlusher() { clock.Signal(d.kick) }

// Fence declares dead what the journal holds of key at or above from, and
// returns when that is durable. It precedes TruncateSuffix of an open log, and
// with from 0 the removal of a directory. Nothing of the log may be submitted
// meanwhile. When ctx ends first, the fence may still become durable: the caller
// must then cut or remove as it meant to.
func (d *Dir) Fence(ctx context.Context, key journal.Key, from kafka.Offset) error {
	e := journal.Entry{Kind: journal.Fence, Key: key, Base: from}
	return d.await(ctx, func(g *group) {
		s := d.mu.byKey[key]
		if s == nil {
			g.fences = append(g.fences, e)
			return
		}
		s.covered = min(s.covered, from)
		var n *slot
		if g == d.mu.bulk {
			n = d.bulkSlotLocked(s)
		} else {
			_, s.round = d.mu.queue.last()
			s.fenced = s.round
			n = g.slotOf(s)
		}
		n.later = append(n.later, laterEntry{entry: e})
	})
}

// Barrier returns when everything that was submitted before is durable.
func (d *Dir) Barrier(ctx context.Context) error { return d.await(ctx, func(*group) {}) }

// await adds to the group under mu and waits for its flush round.
func (d *Dir) await(ctx context.Context, add func(*group)) error {
	if err := d.Err(); err != nil {
		return err
	}
	done := make(chan error, 1)
	d.mu.Lock()
	if d.mu.closed {
		d.mu.Unlock()
		return ErrClosed
	}
	g := d.lastLocked()
	add(g)
	g.waiting = append(g.waiting, done)
	d.mu.Unlock()
	d.wakeFlusher()
	d.wakeBulk()
	if d.o.Stepped {
		d.runRounds()
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
