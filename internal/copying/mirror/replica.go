package mirror

import (
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/rounds"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// The pause before a copy is tried again doubles from the first to the last.
const (
	retryFirst = 100 * time.Millisecond
	retryLast  = 5 * time.Second
)

// replica is one partition of a mirror, for as long as this broker leads it in one epoch.
type replica struct {
	identity
	p       *partition.Partition
	ended   atomic.Bool
	shown   atomic.Pointer[sight]
	heard   atomic.Int64 // see mirrorcall.Progress.Heard; nanoseconds after copier.began, 0 for never
	crowded atomic.Bool  // see mirrorcall.Progress.Crowded

	// These are of the goroutine that has it.
	course    convert.Course
	want      source.Want
	tail      convert.Tail  // when the check began
	committed chan struct{} // is closed when the last append is committed, or never will be; nil: there is none
	pause     time.Duration
	retryAt   time.Time

	trim rounds.Trim // of the goroutine that trims
}

// identity is what the metadata says of a replica. With another one, it is another replica.
type identity struct {
	id       kafka.TopicIDPartition
	topic    string
	sourceID kafka.TopicID
	epoch    kafka.LeaderEpoch
	stopped  meta.Divergence // without a reason: it has not diverged
}

// sight is what others see of a replica.
type sight struct {
	state    mirrorcall.State
	trouble  *source.Error
	diverged *convert.Difference
	stopped  time.Time // since when it does not copy
	resumed  time.Time // since when it does
	blocked  time.Time // since when it waits for an open transaction; zero: it does not
	withheld time.Time // since when the source sends nothing, though it has more; zero: it does not
	course   convert.Course
}

func newReplica(who identity, p *partition.Partition, now time.Time) *replica {
	r := &replica{identity: who, p: p}
	r.course.Begin(convert.Tail{Last: kafka.NoOffset}, false)
	r.shown.Store(&sight{state: mirrorcall.Checking, stopped: now, course: r.course})
	if d := who.stopped; d.Reason != "" {
		r.halt(now, mirrorcall.Diverged, divergedAt(d.At, d.Reason), nil)
	}
	return r
}

func (r *replica) mirror() partition.Mirror { return r.p.Mirror(r.epoch) }

// find says where the source has the partition.
func (r *replica) find(c source.Cluster, cluster string) (source.Topic, *source.Error) {
	return findPartition(c, cluster, r.topic, r.sourceID, r.id.Partition)
}

func findPartition(c source.Cluster, cluster, topic string, id kafka.TopicID, index kafka.PartitionIndex) (source.Topic, *source.Error) {
	t, err := c.Find(cluster, topic, id)
	switch {
	case err != nil:
		return t, err
	case int(index) >= len(t.Partitions):
		return t, source.Errorf(source.Missing, "topic %s has only %d partitions at the source", topic, len(t.Partitions))
	case t.Partitions[index].Leader == "":
		return t, source.Errorf(source.NoLeader, "the partition has no leader at the source")
	}
	return t, nil
}

// begin starts the check against that topic of the source. It waits for the disk.
func (r *replica) begin(t source.Topic) {
	r.want, r.tail = wantOf(r.topic, t, r.id.Partition), TailOf(r.p)
	r.course.Begin(r.tail, !r.sourceID.IsZero() && !t.ID.IsZero())
}

func (r *replica) lastBatch() ([]byte, error) { return LastBatch(r.p, r.tail) }

// TailOf says how a log ends. It waits for the disk.
func TailOf(p *partition.Partition) convert.Tail {
	l := p.Log()
	tail := convert.Tail{Start: l.Start(), End: l.End(), Last: kafka.NoOffset, Cleaned: l.Told().Used}
	if end := l.RecordsEnd(tail.Start, tail.End); end > tail.Start {
		tail.Last = end - 1
	}
	return tail
}

// LastBatch is the one that has the last record. If compaction has removed that meanwhile, it has none.
func LastBatch(p *partition.Partition, t convert.Tail) ([]byte, error) {
	return readLog(p, t.Last, t.End, 0)
}

// readLog reads whole batches from the one that has an offset on, and at least that one.
func readLog(p *partition.Partition, from, to kafka.Offset, maxBytes int) ([]byte, error) {
	rng, err := p.Log().ReadVerified(from, to, maxBytes, true)
	if err != nil {
		return nil, err
	}
	return batchesIn(rng)
}

// batchesIn reads a range, and releases it.
func batchesIn(rng log.Range) ([]byte, error) {
	if rng.Source == nil {
		return nil, nil
	}
	defer rng.Source.Release()
	batches := make([]byte, rng.Length)
	_, err := rng.Source.ReadAt(batches, rng.Position)
	return batches, err
}

// isCommitted reports whether nothing that it has appended waits for the followers.
func (r *replica) isCommitted() bool {
	select {
	case <-r.committed:
		r.committed = nil
	default:
	}
	return r.committed == nil
}

var errUncommitted = source.Errorf(source.Refused, "the followers here have not stored the last records yet")

func divergedAt(at kafka.Offset, reason string) *source.Error {
	return source.Errorf(source.Diverged, "at offset %d: %s", at, reason)
}

// refusal is why the partition would not take a reply now.
func (r *replica) refusal() *source.Error {
	if !r.isCommitted() {
		return errUncommitted
	}
	return refusalOf(r.mirror().Admits())
}

func refusalOf(result partition.AppendResult) *source.Error {
	switch {
	case result.Code == kafka.ErrNone:
		return nil
	case result.Message == "":
		return source.Errorf(source.Refused, "%v", result.Code)
	}
	return source.Errorf(source.Refused, "%s", result.Message)
}

// show publishes the course after an answer. The trouble stays until the check has passed, so that it does not flicker.
func (r *replica) show(now time.Time) {
	s := *r.shown.Load()
	marks, wasAt := r.course.Marks(), s.course.From()
	s.course = r.course
	if !r.course.IsChecking() && s.state != mirrorcall.Copying {
		s.state, s.trouble, s.resumed = mirrorcall.Copying, nil, now
	}
	if !r.course.IsStarved() || wasAt != r.course.From() {
		s.withheld = time.Time{}
	}
	switch {
	case marks.Stable >= marks.End || r.course.From() < marks.Stable:
		s.blocked = time.Time{}
	case s.blocked.IsZero() || wasAt != r.course.From():
		s.blocked = now
	}
	r.shown.Store(&s)
}

// showSilence publishes that an unthrottled fetch with room for this partition has brought nothing of it.
func (r *replica) showSilence(now time.Time) {
	if s := *r.shown.Load(); s.withheld.IsZero() && r.course.IsStarved() {
		s.withheld = now
		r.shown.Store(&s)
	}
}

// halt publishes why it does not copy, and sets when it is tried again.
func (r *replica) halt(now time.Time, state mirrorcall.State, why *source.Error, diverged *convert.Difference) {
	s := *r.shown.Load()
	if s.state == mirrorcall.Copying {
		s.stopped = now
	}
	s.state, s.trouble, s.diverged, s.blocked, s.withheld = state, why, diverged, time.Time{}, time.Time{}
	r.shown.Store(&s)
	r.pause = min(max(2*r.pause, retryFirst), retryLast)
	r.retryAt = now.Add(r.pause)
}

func (r *replica) progress(self kafka.BrokerID, began, now time.Time) mirrorcall.Progress {
	// In this order: the answer that was heard is then no newer than the state.
	heard, s, o := r.heard.Load(), r.shown.Load(), r.p.Offsets()
	p := mirrorcall.Progress{ID: r.id.TopicID, Partition: r.id.Partition, Leader: self, Epoch: r.epoch, State: s.state, Trouble: s.trouble,
		Heard: mirrorcall.Never, Start: o.LogStart, End: o.HighWatermark, Reached: o.HighWatermark,
		SourceEnd: s.course.Marks().End, Skipped: s.course.Skipped(), Bytes: r.p.Log().Size(), Crowded: r.crowded.Load()}
	if heard > 0 {
		p.Heard = now.Sub(began) - time.Duration(heard-1)
	}
	if s.state != mirrorcall.Copying {
		p.Stopped = now.Sub(s.stopped)
	} else {
		p.Resumed = now.Sub(s.resumed)
	}
	if !s.blocked.IsZero() {
		p.Blocked = now.Sub(s.blocked)
	}
	if !s.withheld.IsZero() {
		p.Withheld = now.Sub(s.withheld)
	}
	return p
}
