package cleaner

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

// Replica is what is cleaned; *partition.Partition is the real one.
type Replica interface {
	Log() *log.Log
	Config() *config.Topic
	Ripen(now kafka.Timestamp)
	Cleanable(patience time.Duration) (partition.Cleanable, error)
	CloseSegment(file string) error
	Unreadable(error)
}

// Job is what a round needs besides its replica.
type Job struct {
	Settings config.Cleaner
	Rand     env.Rand
	// Now is the time that retention believes.
	Now func() kafka.Timestamp
	// Stamp is the time from which the tombstones of a round wait; nil: Now.
	Stamp func() kafka.Timestamp
	// Confirm is called when a round has chosen its range, with the time at which it did. While it says
	// permit.ErrUnconfirmed the round does not move, and its next Step calls it again.
	Confirm func(kafka.Timestamp) (permit.Confirmed, error)
	// Spare is how many bytes may be written.
	Spare func() (int64, error)
	// Pace is told of bytes that were read or written. It may wait, and its error ends the round.
	Pace func(bytes int) error
	// Asked and Full are compaction.View's.
	Asked  kafka.Offset
	Full   bool
	Faults Faults
}

// Reasons for which a round ends early. None says that something is wrong with the log.
var (
	ErrNotCompacted    = errors.New("the topic is not compacted")
	ErrOpenTransaction = errors.New("a transaction is open in the oldest segment that is to be compacted")
	ErrNoRoom          = errors.New("the disk has no room for the compacted copy of a segment; free some space")
)

// look is a replica at one moment, and what is to be done with it.
type look struct {
	compaction.View
	settings compaction.Settings
	plan     compaction.Plan
	behind   kafka.BrokerID // see partition.Cleanable
	// rollWaits: the segment that is being written is due, and too many closed ones have their files open.
	rollWaits bool
}

// look makes the plan for the segments that begin at or below an offset.
func (j *Job) look(p Replica, sealed kafka.Offset) (x look, err error) {
	c := p.Config()
	if !c.Compact {
		return x, ErrNotCompacted
	}
	now := j.Now()
	p.Ripen(now)
	marks, held := p.Cleanable(j.Settings.ReplicaWait)
	x.View = compaction.View{HighWatermark: marks.HighWatermark, LastStable: marks.LastStable, Now: now, Asked: j.Asked, Copied: c.Copied,
		Wanted: marks.Wanted, Full: j.Full, Everywhere: j.Faults.everywhere(marks.Everywhere, marks.HighWatermark)}
	if err := p.Log().Layout(&x.View); err != nil {
		return x, err
	}
	if i := slices.IndexFunc(x.Segments, func(s compaction.Segment) bool { return s.Base > sealed }); i > 0 {
		x.Segments = x.Segments[:i]
	}
	x.behind, x.Asked = marks.Behind, min(x.Asked, x.Segments[len(x.Segments)-1].End)
	x.settings = partition.CompactionOf(c)
	x.plan = compaction.Decide(x.View, x.settings)
	return x, held
}

// everything is above every offset.
const everything kafka.Offset = 1<<63 - 1

// prepare looks at a replica, after it has closed the segment that is being written if that is due.
func (j *Job) prepare(p Replica) (look, error) {
	writes := p.Log().Writes()
	x, err := j.look(p, everything)
	if err != nil || !x.plan.Roll {
		return x, err
	}
	if x.rollWaits = !p.Log().MayRoll(); x.rollWaits {
		return x, nil
	}
	if err := p.CloseSegment(writes); err != nil && x.plan.Run == "" { // else the closed ones are worth a round
		return x, fmt.Errorf("%w: %w", errNotClosed, err)
	}
	return j.look(p, everything)
}

var errNotClosed = errors.New("cannot close the segment that is being written")

// Round is one round of compaction. It is one caller's. Between its steps it holds nothing but memory.
type Round struct {
	// Why it is due.
	Why string
	// Passes is how many went over the dirty records, to find those that are superseded.
	Passes int
	// Summary is complete when Step has said done.
	Summary compaction.Summary

	job      Job
	p        Replica
	cleaning log.Cleaning
	began    look
	todo     []compaction.Segment
	// confirmed allows nothing until Job.Confirm has answered.
	confirmed permit.Confirmed
	// Records in [began.plan.Dirty, cleaned) were noted, and those below used were relied on.
	cleaned, used kafka.Offset
	// Tombstones below reapBelow go.
	reapBelow kafka.Offset
	skipped   bool // a segment stays as it is for want of room

	round   *compaction.Round
	receipt *compaction.Receipt
	in, out batches
	unpaid  int // bytes that were written, and that Pace has not heard of
}

// Begin begins a round, and reads the records that no round has seen. It returns nil where none is due.
func Begin(p Replica, j Job) (*Round, error) {
	if x, err := j.prepare(p); err != nil || x.plan.Run == "" {
		return nil, err
	}
	r := &Round{job: j, p: p}
	var err error
	if r.cleaning, err = p.Log().BeginCleaning(); err != nil {
		return nil, err
	}
	if r.began, err = j.look(p, r.cleaning.Sealed); err != nil || r.began.plan.Run == "" {
		return nil, err
	}
	r.in, r.out = j.batches(), j.batches()
	r.in.pace = func(read int) error {
		written := r.unpaid
		r.unpaid = 0
		return j.Pace(read + written)
	}
	err = r.note(nil)
	if errors.Is(err, errTransactions) {
		t := compaction.Transactions{Below: r.began.plan.Limit}
		if err = r.decide(&t); err == nil {
			err = r.note(&t)
		}
	}
	if err != nil {
		return nil, explain(p, err)
	}
	return r, nil
}

// decide finds out how the transactions end that no round has seen; an earlier one has removed what was aborted before them.
// Where more were aborted than keys fit, the round ends with that segment.
func (r *Round) decide(t *compaction.Transactions) error {
	err := r.read(r.began.plan.Dirty, r.began.HighWatermark).each(func(batch []byte, h *record.Header) error {
		if t.Decided(h.BaseOffset) {
			return errEnough
		}
		if r.used = h.End(); t.Aborted >= r.job.keys() && h.End() < t.Below {
			i := sort.Search(len(r.began.Segments), func(i int) bool { return r.began.Segments[i].End >= h.End() })
			t.Below = r.began.Segments[i].End
		}
		return t.Note(batch, h)
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

func (j *Job) batches() batches {
	return batches{pace: j.Pace, buffer: make([]byte, j.Settings.ReadBytes)}
}

func (j *Job) keys() int { return int(max(j.Settings.KeyMemory/compaction.KeyBytes, 1)) }

func (j *Job) secret() compaction.Secret {
	return compaction.Secret{K0: j.Rand.Uint64(), K1: j.Rand.Uint64()}
}

// read returns the batches of the log from the one that holds from.
func (r *Round) read(from, to kafka.Offset) *batches {
	return r.in.open(&logBytes{r.p.Log(), from, to}, from, to)
}

var (
	errTransactions = errors.New("the log has transactions")
	errEnough       = errors.New("no more keys fit")
)

// note tells round and receipt of the records that they have to know first. Without t it fails with
// errTransactions when it meets one: most logs have none, and are not searched for them.
func (r *Round) note(t *compaction.Transactions) error {
	plan, limit := r.began.plan, r.began.plan.Limit
	terms := compaction.Terms{Keys: r.job.keys(), Repeatable: r.p.Log().Repeatable(), ReapFrom: plan.ReapFrom, ReapBelow: plan.ReapBelow}
	if t != nil {
		terms.Transactions, limit = *t, r.job.Faults.stable(t)
	}
	terms.Fenced = r.p.Log().Transactions().Fenced()
	r.todo = slices.DeleteFunc(slices.Clone(r.began.Segments[:len(r.began.Segments)-1]),
		func(s compaction.Segment) bool { return s.End <= r.began.Start || s.End > limit })
	if len(r.todo) == 0 || t != nil && r.todo[len(r.todo)-1].End <= plan.Dirty && plan.ReapFrom == plan.ReapBelow {
		return ErrOpenTransaction
	}
	limit = r.todo[len(r.todo)-1].End
	own, other := terms, terms
	own.Secret, other.Secret = r.job.secret(), r.job.secret()
	r.job.Faults.bend(&own, &other)
	r.round, r.receipt = compaction.NewRound(own), compaction.NewReceipt(other, plan.Dirty, limit)
	r.Passes, r.reapBelow = 0, min(plan.ReapBelow, limit)
	err := r.records(plan.ReapFrom, r.reapBelow, nil, func(h *record.Header, x *record.Record) bool {
		if !r.receipt.Expect(h, x) {
			r.reapOnlyBelow(x.Offset)
		}
		return x.Offset < r.reapBelow
	})
	if err != nil {
		return err
	}
	unknown := func(h *record.Header) bool { return t == nil && h.Attributes.Transactional() }
	err = r.passes(limit, unknown)
	r.todo = slices.DeleteFunc(r.todo, func(s compaction.Segment) bool { return s.Base >= r.cleaned })
	r.used = max(r.used, r.cleaned) // the markers that were read count, too
	r.Why, r.Summary = plan.Run, compaction.Summary{From: r.began.Start, To: r.todo[len(r.todo)-1].End}
	return err
}

// records calls fn with the records of [from, to) until it returns false. A batch of which unknown
// says true is errTransactions.
func (r *Round) records(from, to kafka.Offset, unknown func(*record.Header) bool, fn func(*record.Header, *record.Record) bool) error {
	if from >= to {
		return nil
	}
	var cursor record.Cursor
	var x record.Record
	err := r.read(from, r.todo[len(r.todo)-1].End).each(func(batch []byte, h *record.Header) error {
		switch {
		case h.BaseOffset >= to:
			return errEnough
		case unknown != nil && unknown(h):
			return errTransactions
		}
		for cursor.Open(batch, h); cursor.Next(&x); {
			if x.Offset >= from && x.Offset < to && !fn(h, &x) {
				return errEnough
			}
		}
		return cursor.Err()
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

func (r *Round) reapOnlyBelow(offset kafka.Offset) {
	r.reapBelow = min(r.reapBelow, offset)
	r.round.ReapOnlyBelow(offset)
}

// Step cleans the next few segments. After the last ones it notes the round in the ledger, and says
// done. After an error other than permit.ErrUnconfirmed the round is over, and what it has replaced stays.
func (r *Round) Step() (done bool, err error) {
	if err := r.confirm(); err != nil {
		return false, err
	}
	if err := r.piece(); err != nil || len(r.todo) > 0 {
		return false, explain(r.p, err)
	}
	r.Summary.At, r.Summary.Tally, r.Summary.Stands = r.job.Now(), r.receipt.Tally, !r.job.Faults.noReceipt()
	r.Summary.Millis = int64(r.Summary.At - r.began.Now)
	if r.job.Stamp != nil {
		r.Summary.At = r.job.Stamp()
	}
	if r.skipped {
		return false, ErrNoRoom
	}
	err = r.cleaning.Finish(func(x compaction.Ledger) compaction.Ledger {
		return x.After(r.Summary, r.cleaned, r.reapBelow, r.receipt.Waiting)
	})
	return err == nil, err
}

// IsStale reports whether the log was cut or made anew under the round. Its error then says nothing about the log.
func (r *Round) IsStale() bool { return r.cleaning.Check() != nil }

// confirm makes sure, once, that the range was chosen by the newest settings.
func (r *Round) confirm() error {
	if _, err := r.confirmed.Time(); err == nil {
		return nil
	}
	confirmed, err := r.job.Confirm(r.began.Now)
	if err != nil {
		return err
	}
	if _, err := confirmed.Time(); err != nil {
		return err
	}
	r.confirmed = confirmed
	_, err = r.lookAgain()
	return err
}

// lookAgain is a look that fails where the settings keep more now than when the round began.
func (r *Round) lookAgain() (look, error) {
	now, err := r.job.look(r.p, everything)
	was := r.began.settings
	if err == nil && (now.settings.MinLag > was.MinLag || now.settings.DeleteRetention > was.DeleteRetention) {
		err = fmt.Errorf("min.compaction.lag.ms or delete.retention.ms was raised: %w", log.ErrChanged)
	}
	return now, err
}

// explain has damage that a round has met repaired, and gives what others have changed one name.
func explain(p Replica, err error) error {
	if wrong, ok := errors.AsType[*wrongBytes](err); ok {
		rng, rot := p.Log().ReadVerified(wrong.from, wrong.to, 0, true) // the log finds out what is wrong
		if rng.Source != nil {
			rng.Source.Release()
		}
		err = errors.Join(err, rot)
	}
	if _, rot := errors.AsType[*log.CorruptionError](err); rot {
		p.Unreadable(err)
	}
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		return fmt.Errorf("%w: %w", log.ErrChanged, err)
	}
	return err
}
