package compactionsvc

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

// Replica is the partition replica that a round compacts. *partition.Partition implements it.
type Replica interface {
	Log() *log.Log
	Config() *config.Topic
	UpdateTombstoneExpiry(now kafka.Timestamp)
	Cleanable(patience time.Duration) (partition.Cleanable, error)
	CloseSegment(file string) error
	ReportUnreadable(error)
}

// Job holds the settings and callbacks for one compaction round.
type Job struct {
	Settings config.Cleaner
	Rand     env.Rand
	// Now returns the cluster time, which retention also uses.
	Now func() kafka.Timestamp
	// Stamp returns the time from which delete.retention.ms counts for the round's tombstones. If it is nil, Now is
	// used.
	Stamp func() kafka.Timestamp
	// Confirm asks the controller to confirm the settings with which the round chose its range at the given time.
	// While it returns permit.ErrUnconfirmed, the round makes no progress, and the next Step calls it again.
	Confirm func(kafka.Timestamp) (permit.Confirmed, error)
	// WritableBytes returns how many bytes the round may write to the disk.
	WritableBytes func() (int64, error)
	// Throttle is called with the number of bytes read or written. It may block, and an error from it ends the
	// round.
	Throttle func(bytes int) error
	// Requested is the offset below which compaction was explicitly requested, and Full is true if the disk is
	// full. Both are passed to compaction.View.
	Requested kafka.Offset
	Full      bool
	Faults    Faults
}

// These errors end a compaction round early. None of them means that the log is damaged.
var (
	ErrNotCompacted    = errors.New("the topic is not compacted")
	ErrOpenTransaction = errors.New("a transaction is open in the oldest segment that is to be compacted")
	ErrNoRoom          = errors.New("the disk has no room for the compacted copy of a segment; free some space")
)

// assessment is a snapshot of a replica's state together with the compaction plan derived from it.
type assessment struct {
	compaction.View
	settings compaction.Settings
	plan     compaction.Plan
	behind   kafka.BrokerID // behind is the replica that delays tombstone removal; see partition.Cleanable.
	// rollWaits is true if the active segment should be rolled, but too many closed segments still have open files.
	rollWaits bool
}

// assess computes the compaction plan for the replica's segments whose base offset is at most `sealed`.
func (j *Job) assess(p Replica, sealed kafka.Offset) (x assessment, err error) {
	c := p.Config()
	if !c.Compact {
		return x, ErrNotCompacted
	}
	now := j.Now()
	p.UpdateTombstoneExpiry(now)
	marks, held := p.Cleanable(j.Settings.ReplicaWait)
	x.View = compaction.View{HighWatermark: marks.HighWatermark, LastStable: marks.LastStable, Now: now, RequestedEnd: j.Requested,
		IsMirror:    c.Copied,
		CleanTarget: marks.Wanted, Full: j.Full, ReapableOnAll: j.Faults.everywhere(marks.Everywhere, marks.HighWatermark)}
	if err := p.Log().Layout(&x.View); err != nil {
		return x, err
	}
	if i := slices.IndexFunc(x.Segments, func(s compaction.Segment) bool { return s.Base > sealed }); i > 0 {
		x.Segments = x.Segments[:i]
	}
	x.behind, x.RequestedEnd = marks.Behind, min(x.RequestedEnd, x.Segments[len(x.Segments)-1].End)
	x.settings = partition.CompactionOf(c)
	x.plan = compaction.Decide(x.View, x.settings)
	return x, held
}

// maxOffset is higher than any real offset.
const maxOffset kafka.Offset = 1<<63 - 1

// prepare computes the replica's compaction plan, after rolling the active segment if that is due.
func (j *Job) prepare(p Replica) (assessment, error) {
	writes := p.Log().Writes()
	x, err := j.assess(p, maxOffset)
	if err != nil || !x.plan.Roll {
		return x, err
	}
	if x.rollWaits = !p.Log().MayRoll(); x.rollWaits {
		return x, nil
	}
	// A failed roll is ignored if the closed segments need compaction anyway.
	if err := p.CloseSegment(writes); err != nil && x.plan.Run == "" {
		return x, fmt.Errorf("%w: %w", errNotClosed, err)
	}
	return j.assess(p, maxOffset)
}

var errNotClosed = errors.New("cannot close the segment that is being written")

// Round is one compaction of one log. It is not safe for concurrent use. Between calls to Step it holds no locks or
// files.
type Round struct {
	// Why is the reason why the compaction was due.
	Why string
	// Passes is the number of passes over the dirty records that were needed to find the superseded records.
	Passes int
	// Summary holds the round's statistics. It is complete once Step has returned done.
	Summary compaction.Summary

	job      Job
	p        Replica
	cleaning log.Cleaning
	began    assessment
	todo     []compaction.Segment
	// confirmed is the controller's permission to remove records. It is invalid until Job.Confirm has succeeded.
	confirmed permit.Confirmed
	// The keys of the records in [began.plan.Dirty, cleaned) have been collected. Records below `used` may have
	// been the reason for removing others.
	cleaned, used kafka.Offset
	// reapBelow is the offset below which tombstones are removed.
	reapBelow kafka.Offset
	skipped   bool // skipped is true if a segment was left uncompacted for lack of disk space.

	round       *compaction.Round
	receipt     *compaction.Verifier
	in, out     batchReader
	unthrottled int // unthrottled counts written bytes that have not been reported to Job.Throttle yet.
}

// Begin starts a compaction round and reads the keys of the dirty records. It returns nil if no compaction is due.
func Begin(p Replica, j Job) (*Round, error) {
	if x, err := j.prepare(p); err != nil || x.plan.Run == "" {
		return nil, err
	}
	r := &Round{job: j, p: p}
	var err error
	if r.cleaning, err = p.Log().BeginCleaning(); err != nil {
		return nil, err
	}
	if r.began, err = j.assess(p, r.cleaning.Sealed); err != nil || r.began.plan.Run == "" {
		return nil, err
	}
	r.in, r.out = j.newBatchReader(), j.newBatchReader()
	r.in.throttle = func(read int) error {
		written := r.unthrottled
		r.unthrottled = 0
		return j.Throttle(read + written)
	}
	err = r.buildKeyMaps(nil)
	if errors.Is(err, errTransactions) {
		t := compaction.Transactions{Below: r.began.plan.Limit}
		if err = r.resolveTransactions(&t); err == nil {
			err = r.buildKeyMaps(&t)
		}
	}
	if err != nil {
		return nil, handleReadError(p, err)
	}
	return r, nil
}

// resolveTransactions reads the dirty part of the log to learn which transactions were aborted. Earlier rounds have
// removed the aborted records before that part. If there are more aborted transactions than the key map has
// entries, the round ends at the current segment.
func (r *Round) resolveTransactions(t *compaction.Transactions) error {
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

func (j *Job) newBatchReader() batchReader {
	return batchReader{throttle: j.Throttle, buffer: make([]byte, j.Settings.ReadBytes)}
}

func (j *Job) keys() int { return int(max(j.Settings.KeyMemory/compaction.KeyBytes, 1)) }

func (j *Job) secret() compaction.Secret {
	return compaction.Secret{K0: j.Rand.Uint64(), K1: j.Rand.Uint64()}
}

// read returns a reader for the log's batches, from the batch that contains `from` up to `to`.
func (r *Round) read(from, to kafka.Offset) *batchReader {
	return r.in.open(&logReader{r.p.Log(), from, to}, from, to)
}

var (
	errTransactions = errors.New("the log has transactions")
	errEnough       = errors.New("no more keys fit")
)

// buildKeyMaps reads the records that the round and its verification need before they can filter. If t is nil, it
// fails with errTransactions at the first transactional batch, so that the usual log without transactions is never
// scanned for markers.
func (r *Round) buildKeyMaps(t *compaction.Transactions) error {
	plan, limit := r.began.plan, r.began.plan.Limit
	terms := compaction.Params{Keys: r.job.keys(), Retryable: r.p.Log().Retryable(), ReapFrom: plan.ReapFrom, ReapBelow: plan.ReapBelow}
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
	r.job.Faults.inject(&own, &other)
	r.round, r.receipt = compaction.NewRound(own), compaction.NewVerifier(other, plan.Dirty, limit)
	r.Passes, r.reapBelow = 0, min(plan.ReapBelow, limit)
	err := r.records(plan.ReapFrom, r.reapBelow, nil, func(h *record.Header, x *record.Record) bool {
		if !r.receipt.NoteTombstone(h, x) {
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
	r.used = max(r.used, r.cleaned) // Keep r.used if transaction markers were read beyond r.cleaned.
	r.Why, r.Summary = plan.Run, compaction.Summary{From: r.began.Start, To: r.todo[len(r.todo)-1].End}
	return err
}

// records calls fn for each record in [from, to) until fn returns false. It fails with errTransactions at a batch
// for which `unknown` returns true.
func (r *Round) records(from, to kafka.Offset, unknown func(*record.Header) bool, fn func(*record.Header, *record.Record) bool) error {
	if from >= to {
		return nil
	}
	return r.allRecords(from, to, unknown, func(h *record.Header, x *record.Record) bool { return x.Offset < from || fn(h, x) })
}

// allRecords is like records, but begins with the first record of the batch that contains `from`.
func (r *Round) allRecords(from, to kafka.Offset, unknown func(*record.Header) bool, fn func(*record.Header, *record.Record) bool) error {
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
			if x.Offset < to && !fn(h, &x) {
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

// Step compacts the next group of segments. After the last group it records the round in the log's compaction
// ledger and returns done. Any error except permit.ErrUnconfirmed ends the round; segments that were already
// replaced stay replaced.
func (r *Round) Step() (done bool, err error) {
	if err := r.confirm(); err != nil {
		return false, err
	}
	if err := r.compactGroup(); err != nil || len(r.todo) > 0 {
		return false, handleReadError(r.p, err)
	}
	r.Summary.At, r.Summary.Tally, r.Summary.Current = r.job.Now(), r.receipt.Tally, !r.job.Faults.noReceipt()
	r.Summary.Millis = int64(r.Summary.At - r.began.Now)
	if r.job.Stamp != nil {
		r.Summary.At = r.job.Stamp()
	}
	if r.skipped {
		return false, ErrNoRoom
	}
	err = r.cleaning.Finish(func(x compaction.Ledger) compaction.Ledger {
		return x.AfterRound(r.Summary, r.cleaned, r.reapBelow, r.receipt.Waiting)
	})
	return err == nil, err
}

// IsStale reports whether the log was truncated or recreated during the round. An error from the round then does
// not indicate a problem with the log.
func (r *Round) IsStale() bool { return r.cleaning.Check() != nil }

// confirm checks with the controller, once per round, that the round chose its range based on the latest settings.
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
	_, err = r.reassess()
	return err
}

// reassess recomputes the replica's compaction plan. It fails if min.compaction.lag.ms or delete.retention.ms was
// raised since the round began.
func (r *Round) reassess() (assessment, error) {
	now, err := r.job.assess(r.p, maxOffset)
	was := r.began.settings
	if err == nil && (now.settings.MinLag > was.MinLag || now.settings.DeleteRetention > was.DeleteRetention) {
		err = fmt.Errorf("min.compaction.lag.ms or delete.retention.ms was raised: %w", log.ErrChanged)
	}
	return now, err
}

// handleReadError reports corruption that a round ran into, so that the replica gets repaired. It also wraps an
// out-of-range offset in log.ErrChanged, the common error for concurrent changes to the log.
func handleReadError(p Replica, err error) error {
	if wrong, ok := errors.AsType[*corruptBatchError](err); ok {
		// A verified read makes the log diagnose the corruption.
		rng, corrupt := p.Log().ReadVerified(wrong.from, wrong.to, 0, true)
		rng.Release()
		err = errors.Join(err, corrupt)
	}
	if _, corrupt := errors.AsType[*log.CorruptionError](err); corrupt {
		p.ReportUnreadable(err)
	}
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		return fmt.Errorf("%w: %w", log.ErrChanged, err)
	}
	return err
}
