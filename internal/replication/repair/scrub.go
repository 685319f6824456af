package repair

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

const (
	// Every scrubEvery the scrub reads as many bytes as that time is worth, in steps of ScrubStep, after each of which a stop is noticed.
	scrubEvery = time.Second
	ScrubStep  = 1 << 20
	// stockEvery it counts what is left, and stores how far it has come.
	stockEvery = time.Minute
)

// corruptBlock names a piece of a segment in which rot was found.
type corruptBlock struct {
	id    kafka.TopicIDPartition
	file  string
	block int64
}

// scrub goes through the closed segments of every partition, one after the other.
// Its goroutine owns it.
type scrub struct {
	b *Repairer
	// stock has the mark that the scrub goes by, and is taken anew at restock. stored is the mark on the disk.
	stock   scrubTotals
	restock time.Time
	stored  datadir.ScrubProgress
	offered []datadir.ScrubSpot // the rot of the last write, even if that failed: it is tried again with the next stock
	// until is where the log at the mark ended when the pass came to it; 0: it has not yet. A pass that went on into what is
	// written meanwhile would never leave a busy log.
	until kafka.Offset
	// rechecks are read before the pass goes on, each to the end of its segment.
	rechecks []datadir.ScrubSpot
	// suspectsDue is when the suspect segments are read on; later than now after each of them has failed.
	suspectsDue time.Time
	failures    int // of those, since the last pause

	disk    loadTracker
	ticked  time.Time
	before  datadir.Activity // at the last tick
	flushed int64            // bytes, likewise
	pressed bool             // it has read more than its least since then
	// looked is the next partition whose files are looked for, and lookAgain when the next
	// pass of that begins.
	looked    kafka.TopicPartition
	lookAgain time.Time
}

func newScrub(b *Repairer) *scrub {
	mark := b.savedProgress
	return &scrub{b: b, stock: scrubTotals{mark: mark}, stored: mark, offered: mark.Corrupt, ticked: b.o.Env.Clock.Now()}
}

// tick reads what one tick is worth.
func (s *scrub) tick(ctx context.Context) {
	s.checkFiles()
	s.b.recheckDenied()
	s.mendAll(ctx)
	s.b.host.FindLeaders(ctx)
	now, load, mark := s.b.o.Env.Clock.Now(), s.load(), &s.stock.mark
	worth := min(now.Sub(s.ticked), 2*scrubEvery)
	s.ticked, s.pressed = now, false
	if !now.Before(s.restock) && !s.takeStock() {
		return
	}
	s.recheckSuspects(ctx)
	s.storeIfSpotsChanged()
	pace := s.b.scrubPace(s.stock.stored)
	lasted := now.Sub(time.UnixMilli(int64(mark.Began)))
	if mark.Stage == datadir.ScrubIdle && pace.limit > 0 && (mark.Began == 0 || lasted >= pace.interval || lasted < 0) {
		s.beginPass(now)
		pace.stored, lasted = s.stock.stored, 0
	}
	const budgetMost = 1 << 50 // whatever the setting
	budget := int64(min(math.Ceil(pace.rate(s.stock.left, lasted, load)*worth.Seconds()), budgetMost))
	s.pressed = float64(s.read(ctx, budget)) > pace.minRate()*worth.Seconds()+logfile.BlockSize
}

// load judges what was written since the last tick.
func (s *scrub) load() diskLoad {
	now, bytes := s.b.o.Dir.Activity(), s.b.o.Dir.Stats().Bytes.Load()
	f := flushStats{bytes: bytes - s.flushed, rounds: now.Round.Count - s.before.Round.Count, took: now.InRounds - s.before.InRounds,
		underWay: now.Round.Busy}
	s.before, s.flushed = now, bytes
	return s.disk.classify(f, s.pressed)
}

// takeStock counts anew, shows that to health, and stores the mark. It is false while the logs are not open.
func (s *scrub) takeStock() bool {
	stock, opened := s.b.countTotals(s.stock.mark)
	if !opened {
		return false
	}
	s.stock, s.restock = stock, s.b.o.Env.Clock.Now().Add(stockEvery)
	s.b.lastTotals.Store(&stock)
	s.store()
	return true
}

// store writes the mark if it has changed. A broker without closed segments and without rot needs none.
func (s *scrub) store() {
	mark := s.stock.mark
	mark.Corrupt = s.spotsToStore()
	s.offered = mark.Corrupt
	if s.stock.stored == 0 && len(mark.Corrupt)+len(s.stored.Corrupt) == 0 || mark.Equal(s.stored) {
		return
	}
	if err := s.b.o.Dir.Runs().NoteScrub(mark); err != nil {
		s.b.o.Log.Warn("cannot store how far the scrub has come; after a restart it reads some segments again", "error", err)
		return
	}
	s.stored = mark
}

// read reads about so many bytes, if there is that much to do, and returns how many.
func (s *scrub) read(ctx context.Context, budget int64) (read int64) {
	for read < budget && ctx.Err() == nil {
		switch most := min(budget-read, ScrubStep); {
		case len(s.rechecks) > 0:
			read += s.recheck(most)
		case s.stock.mark.Stage != datadir.ScrubIdle:
			read += s.step(most)
		default:
			return read
		}
	}
	return read
}

// step reads a little of the pass and returns how much, or goes on to the next partition.
func (s *scrub) step(maxBytes int64) int64 {
	at := &s.stock.mark.At
	name, p, isLeft := s.b.host.NextHosted(at.TopicPartition)
	if !isLeft {
		s.endPass()
		return 0
	}
	if name != at.TopicPartition {
		*at, s.until = datadir.ScrubSpot{TopicPartition: name}, 0
	}
	if p == nil {
		s.stock.mark.Stage = datadir.ScrubMissed
		s.leave()
		return 0
	}
	if s.until == 0 {
		s.until = p.Log().End()
	}
	read, found := s.compare(p, p.Log().Scrub, &at.ScrubPlace, maxBytes)
	s.stock.left = max(s.stock.left-read, 0)
	if found == logEnded || at.Segment >= s.until {
		s.leave()
	}
	return read
}

// leave goes on to the next partition.
func (s *scrub) leave() {
	at := &s.stock.mark.At
	at.Partition, at.ScrubPlace, s.until = at.Partition+1, log.ScrubPlace{}, 0
}

func (s *scrub) beginPass(now time.Time) {
	mark := &s.stock.mark
	mark.Stage, mark.Began = datadir.ScrubRunning, kafka.Timestamp(now.UnixMilli())
	if mark.Proven > mark.Began { // by a clock that was ahead
		mark.Proven = 0
	}
	s.takeStock()
}

// endPass lets the pass count, unless it has left something out.
func (s *scrub) endPass() {
	mark := &s.stock.mark
	if mark.Stage == datadir.ScrubRunning {
		mark.Proven = mark.Began
	}
	mark.Stage, mark.At, s.until = datadir.ScrubIdle, datadir.ScrubSpot{}, 0
	s.takeStock()
}

// comparison is Scrub or Recheck of a log.
type comparison func(from log.ScrubPlace, maxBytes int64) (next log.ScrubPlace, read int64, err error)

// finding is how a comparison has ended.
type finding int

const (
	compared finding = iota // and what is corrupt is noted
	logEnded
	readFailed
)

// compare reads from a place on, and moves that.
func (s *scrub) compare(p *partition.Partition, with comparison, place *log.ScrubPlace, maxBytes int64) (read int64, found finding) {
	next, read, err := with(*place, maxBytes)
	s.b.scrubbed.Add(read)
	*place = next
	rot, bad := errors.AsType[*log.CorruptionError](err)
	switch here, _ := s.b.host.ByID(p.ID().TopicID, p.ID().Partition); {
	case err == nil && read > 0:
	case err == nil, here != p: // deleted meanwhile
		return read, logEnded
	case bad:
		s.b.noteCorrupt(p, rot)
	default:
		s.b.noteDenied(err)
		s.b.o.Log.Warn("cannot compare a segment with its checksums; the next pass tries again",
			"topic", p.Topic(), "partition", p.ID().Partition, "error", err)
		if mark := &s.stock.mark; mark.Stage == datadir.ScrubRunning {
			mark.Stage = datadir.ScrubMissed
		}
		return read, readFailed
	}
	return read, compared
}

func topicPartition(p *partition.Partition) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.Topic(), Partition: p.ID().Partition}
}

func compareSpots(a, b datadir.ScrubSpot) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Segment, b.Segment),
		cmp.Compare(a.Block, b.Block))
}

func blockOf(p *partition.Partition, rot *log.CorruptionError) corruptBlock {
	return corruptBlock{id: p.ID(), file: rot.File, block: rot.Position / logfile.BlockSize}
}

// noteCorrupt keeps what was found, and says so once.
func (b *Repairer) noteCorrupt(p *partition.Partition, rot *log.CorruptionError) {
	key := blockOf(p, rot)
	b.mu.Lock()
	_, known := b.mu.corrupt[key]
	if !known {
		b.mu.corrupt[key] = &corruption{rot: rot}
	}
	b.mu.Unlock()
	if !known {
		b.o.Log.Error("stored records are corrupt: they are not served until they are replaced from another replica",
			"topic", p.Topic(), "partition", p.ID().Partition, "file", rot.File, "position", rot.Position, "error", rot)
	}
}

// unreadableEvery is the least time between two reports of reads that fail.
const unreadableEvery = time.Minute

// NoteUnreadable takes down why a reader did not get records that are stored here.
// Rot in a segment that is still open is found by nobody else. It never waits.
func (b *Repairer) NoteUnreadable(p *partition.Partition, err error) {
	if rot, ok := errors.AsType[*log.CorruptionError](err); ok {
		b.noteCorrupt(p, rot)
		b.mu.Lock()
		if c := b.mu.corrupt[blockOf(p, rot)]; c != nil {
			b.hurryMending(c)
		}
		b.mu.Unlock()
		return
	}
	b.noteDenied(err)
	if isFileMissing(err) {
		b.fileMissing.Store(true)
	}
	now := b.o.Env.Clock.Now()
	b.mu.Lock()
	say := b.mu.unreadable.IsZero() || now.Sub(b.mu.unreadable) >= unreadableEvery
	if say {
		b.mu.unreadable = now
	}
	b.mu.Unlock()
	if say {
		b.o.Log.Error("stored records cannot be read; clients will try again", "topic", p.Topic(), "partition", p.ID().Partition,
			"error", err)
	}
}

// Corrupt lists the segments in which rot was found and is not mended, by file, of
// partitions that clients can ask for.
func (b *Repairer) Corrupt() map[string]error {
	b.mu.Lock()
	all := maps.Clone(b.mu.corrupt)
	b.mu.Unlock()
	out := make(map[string]error, len(all))
	for key, c := range all {
		if p, _ := b.host.ServedByID(key.id.TopicID, key.id.Partition); p != nil {
			out[key.file] = c.rot
		}
	}
	return out
}

// Scrubbed is how many bytes the scrub has compared since the start.
func (b *Repairer) Scrubbed() int64 { return b.scrubbed.Load() }
