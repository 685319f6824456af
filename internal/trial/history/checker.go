package history

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Reader names one consumer session: a sequence of polls that must move
// forwards. A reader that starts again is another Reader.
type Reader int32

// partition is what is known of one log.
type partition struct {
	name  kafka.TopicPartition
	log   series       // by offset: the packed value last known to stand there, 0 when none is known
	end   kafka.Offset // behind the highest offset in log
	sends series       // packed values sent here
	sent  int64
}

// cursor is where a reader stands in one log.
type cursor struct {
	key    int32
	reader Reader
}

// gap is a stretch of offsets that a reader was led past.
type gap struct {
	cursor
	from, to kafka.Offset
}

// Checker collects a history and judges it. It is not safe for concurrent use.
type Checker struct {
	folds      bool
	report     Report
	spans      spans
	live       Live
	keys       map[kafka.TopicPartition]int32
	partitions []*partition
	writers    []*sends
	cursors    map[cursor]kafka.Offset
	gaps       []gap
}

// New returns a checker of an empty history. It takes about 40 bytes for each record.
func New() *Checker {
	return &Checker{
		report:  Report{Counts: map[Kind]int64{}},
		keys:    map[kafka.TopicPartition]int32{},
		cursors: map[cursor]kafka.Offset{},
	}
}

// NewFolding returns a checker that gives the same verdicts, for histories in which each writer has one partition
// to itself. Its memory grows with the places where offsets jump, not with the records. Other histories make it slow.
func NewFolding() *Checker {
	c := New()
	c.folds = true
	return c
}

// AddWriter registers a writer. Only an idempotent one promises that no value
// of it stands twice.
func (c *Checker) AddWriter(idempotent bool) Writer {
	empty := series{folds: c.folds}
	c.writers = append(c.writers, &sends{idempotent: idempotent, acked: empty, seen: empty, state: empty})
	return Writer(len(c.writers) - 1)
}

// Invoke records that a writer is about to send its next value to tp, and
// returns the value.
func (c *Checker) Invoke(w Writer, tp kafka.TopicPartition) Value {
	k := c.key(tp)
	v := Value{Writer: w, Counter: uint32(c.writers[w].count)}
	c.writers[w].count++
	c.writers[w].set(v.Counter, send{acked: kafka.NoOffset, seen: kafka.NoOffset, key: k})
	p := c.partitions[k]
	p.sends.set(p.sent, pack(v))
	p.sent++
	c.report.Sent++
	return v
}

// Ack records that the value was acknowledged at the offset; NoOffset when the
// answer did not say where, as for a retry that fell out of the window.
func (c *Checker) Ack(v Value, offset kafka.Offset) {
	s := c.send(v)
	s.outcome, s.acked = acked, offset
	c.report.Acknowledged++
	if offset == kafka.NoOffset {
		c.report.Unplaced++
		c.store(v, s)
		return
	}
	c.place(s.key, offset, v, "acknowledged")
	s.marks &^= displaced
	if s.seen != kafka.NoOffset {
		s = c.seenAt(s, offset, v)
	}
	c.store(v, s)
}

// Fail records that the value was refused in a way that promises its absence.
func (c *Checker) Fail(v Value) {
	s := c.send(v)
	s.outcome = failed
	c.store(v, s)
}

// Poll records that a reader was given the value at the offset.
func (c *Checker) Poll(r Reader, tp kafka.TopicPartition, offset kafka.Offset, v Value) {
	if s, sent := c.poll(r, c.key(tp), offset, v); sent {
		c.store(v, s)
	}
}

// poll returns what has become of the send, for the caller to store; false: there is none.
func (c *Checker) poll(r Reader, k int32, offset kafka.Offset, v Value) (send, bool) {
	tp := c.partitions[k].name
	c.step(r, k, offset)
	c.report.Polled++
	if int(v.Writer) >= len(c.writers) || int64(v.Counter) >= c.writers[v.Writer].count || c.send(v).key != k {
		c.find(Phantom, k, offset, "%s at %s offset %d was never sent there", v, tp, offset)
		return send{}, false
	}
	s := c.send(v)
	if s.outcome == failed {
		c.find(FailedButPresent, k, offset, "%s was refused and is at %s offset %d", v, tp, offset)
	}
	c.place(k, offset, v, "read")
	s.marks &^= displaced
	return c.seenAt(s, offset, v), true
}

// seenAt compares an offset at which v stands with the ones known before.
func (c *Checker) seenAt(s send, offset kafka.Offset, v Value) send {
	if s.seen == kafka.NoOffset {
		s.seen = offset
	}
	elsewhere := s.seen
	if elsewhere == offset && s.acked != kafka.NoOffset {
		elsewhere = s.acked
	}
	if elsewhere == offset || s.is(duplicated) {
		return s
	}
	s.marks |= duplicated
	name, second := c.partitions[s.key].name, max(offset, elsewhere)
	if c.writers[v.Writer].idempotent {
		c.find(Duplicate, s.key, second, "%s of %s is at %d and at %d", v, name, elsewhere, offset)
	} else {
		c.report.Repeats++
		c.spans.add(Repeat, name, second)
	}
	return s
}

// PollCorrupt records that a reader was given bytes that Decode refused.
func (c *Checker) PollCorrupt(r Reader, tp kafka.TopicPartition, offset kafka.Offset, cause error) {
	k := c.key(tp)
	c.step(r, k, offset)
	c.report.Polled++
	c.find(Corrupt, k, offset, "%s offset %d: %v", tp, offset, cause)
}

// PollForeign records that a reader was given a record of somebody who is not part of the history.
func (c *Checker) PollForeign(r Reader, tp kafka.TopicPartition, offset kafka.Offset) {
	k := c.key(tp)
	c.step(r, k, offset)
	if p := c.partitions[k]; offset >= 0 && offset < p.end {
		c.vacate(k, offset, "a record of somebody else", "read")
		p.log.set(int64(offset), 0)
	}
}

// Seen reports whether a reader was given the value.
func (c *Checker) Seen(v Value) bool { return c.send(v).seen != kafka.NoOffset }

// Acknowledged is the end that an answer given from now on must cover: one past
// the highest acknowledged or read offset of tp.
func (c *Checker) Acknowledged(tp kafka.TopicPartition) kafka.Offset {
	return c.partitions[c.key(tp)].end
}

// EndOffset records an end offset that was asked for when Acknowledged was floor.
func (c *Checker) EndOffset(tp kafka.TopicPartition, end, floor kafka.Offset) {
	if end < floor {
		c.find(StaleEndOffset, c.key(tp), end,
			"%s ends at %d, but offset %d was acknowledged or read before the question", tp, end, floor-1)
	}
}

// step moves a reader forwards.
func (c *Checker) step(r Reader, k int32, offset kafka.Offset) {
	cur := cursor{key: k, reader: r}
	last, started := c.cursors[cur]
	c.cursors[cur] = offset
	switch {
	case !started:
	case offset <= last:
		c.find(NonmonotonicPoll, k, offset, "reader %d of %s got offset %d after %d", r, c.partitions[k].name, offset, last)
	case offset > last+1:
		c.gaps = append(c.gaps, gap{cursor: cur, from: max(0, last+1), to: offset})
	}
}

// place notes that v stands at the offset and complains when another value does.
func (c *Checker) place(k int32, offset kafka.Offset, v Value, how string) {
	p := c.partitions[k]
	if offset < 0 || offset >= indexMax {
		c.find(InconsistentOffsets, k, offset, "%s of %s %s at offset %d", v, p.name, how, offset)
		return
	}
	if old := p.log.get(int64(offset)); old != 0 && old != pack(v) {
		c.vacate(k, offset, v.String(), how)
	}
	p.log.set(int64(offset), pack(v))
	p.end = max(p.end, offset+1)
}

// vacate complains that the value which was known to stand at the offset, if any, has made room for something else.
func (c *Checker) vacate(k int32, offset kafka.Offset, now, how string) {
	p := c.partitions[k]
	packed := p.log.get(int64(offset))
	if packed == 0 {
		return
	}
	old := unpack(packed)
	c.find(InconsistentOffsets, k, offset, "%s offset %d holds %s and, %s later, %s", p.name, offset, old, how, now)
	if s := c.send(old); s.at() == offset {
		s.marks |= displaced
		c.store(old, s)
	}
}

// gapMax is how many offsets of one gap are looked at: a broker may name any offset.
const gapMax = 1 << 24

// Report judges the history so far. It may be asked again later.
func (c *Checker) Report() Report {
	for _, g := range c.gaps {
		p := c.partitions[g.key]
		for o := g.from; o < min(g.to, p.end) && o-g.from < gapMax; o++ {
			if packed := p.log.get(int64(o)); packed != 0 {
				c.find(PollSkip, g.key, o,
					"reader %d of %s was led from %d to %d past %s at %d", g.reader, p.name, g.from-1, g.to, unpack(packed), o)
				break
			}
		}
	}
	c.gaps = nil
	r := c.report
	r.Unknown = r.Sent - r.Acknowledged
	r.Counts = maps.Clone(c.report.Counts)
	r.Examples = slices.Clone(c.report.Examples)
	r.Spans = slices.Clone(c.spans.list)
	return r
}

// Live counts the acknowledged records, as far as they can be judged while writers and readers are at work.
type Live struct {
	Acknowledged int64
	Present      int64 // a reader has seen them
	Displaced    int64 // something else has their offset now
}

func (l *Live) add(s send, n int64) {
	if s.outcome != acked {
		return
	}
	l.Acknowledged += n
	switch {
	case s.is(displaced):
		l.Displaced += n
	case s.seen != kafka.NoOffset:
		l.Present += n
	}
}

// Live costs nothing, and may be asked after every event.
func (c *Checker) Live() Live { return c.live }

// Bytes is about how much memory the history takes.
func (c *Checker) Bytes() int64 {
	const perEntry = 32
	n := int64(len(c.gaps)+len(c.cursors)) * perEntry
	for _, p := range c.partitions {
		n += p.log.bytes() + p.sends.bytes()
	}
	for _, w := range c.writers {
		n += w.acked.bytes() + w.seen.bytes() + w.state.bytes()
	}
	return n
}

func (c *Checker) key(tp kafka.TopicPartition) int32 {
	k, ok := c.keys[tp]
	if !ok {
		k = int32(len(c.partitions))
		c.keys[tp] = k
		c.partitions = append(c.partitions, &partition{name: tp, log: series{folds: c.folds}, sends: series{folds: c.folds}})
	}
	return k
}

func (c *Checker) send(v Value) send { return c.writers[v.Writer].get(v.Counter) }

func (c *Checker) store(v Value, s send) {
	c.live.add(c.send(v), -1)
	c.live.add(s, 1)
	c.writers[v.Writer].set(v.Counter, s)
}

// find notes a finding about an offset of the partition with key k.
func (c *Checker) find(kind Kind, k int32, offset kafka.Offset, format string, args ...any) {
	c.report.Counts[kind]++
	c.spans.add(kind, c.partitions[k].name, offset)
	if c.report.Counts[kind] <= examplesMax {
		c.report.Examples = append(c.report.Examples, Anomaly{Kind: kind, Detail: fmt.Sprintf(format, args...)})
	}
}
