package scan

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/platform/clock"
)

const (
	// roundsMax limits the scan rounds that run concurrently. Further rounds wait.
	roundsMax = 8
	// foundMax is roughly how many matches a round buffers while it merges the partitions by timestamp.
	foundMax = 1000
	// roundBytes is divided among a round's partitions to give the fetch size, which is kept between fetchBytesMin
	// and fetchBytesMax.
	roundBytes, fetchBytesMin, fetchBytesMax = 8 << 20, 16 << 10, 1 << 20
)

// Scanner runs all scans of a process. Only one scan decompresses and searches at a time, which limits scans to one
// CPU, because the process may be a broker.
type Scanner struct {
	clock             clock.Clock
	rounds, unpacking semaphore
	outage            registryOutage
}

// NewScanner returns an idle Scanner.
func NewScanner(c clock.Clock) *Scanner {
	return &Scanner{clock: c, rounds: make(semaphore, roundsMax), unpacking: make(semaphore, 1)}
}

// semaphore limits concurrency to the capacity of the channel.
type semaphore chan struct{}

func (t semaphore) acquire(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("other searches keep this broker busy: %w", ctx.Err())
	}
}

func (t semaphore) release() { <-t }

// Query holds the parameters of one scan round.
type Query struct {
	Cursor   Cursor
	Backward bool // Backward returns the newest records first.
	Filter   Filter
	Clip     Clip
	Decoders Decoders
	Limit    int // Limit is the maximum number of entries, at least 1.
	// Time is the duration after which the round returns what it has found. The round runs longer if it has not yet
	// advanced the cursor.
	Time time.Duration
}

// Page is the result of one scan round. Its entries are merged by timestamp across the partitions, as far as the
// round has read them.
type Page struct {
	Entries []Entry
	Left    Cursor // Left is the cursor for the next round. It is empty if the scan is complete.
	// Errors lists the partitions that could not be read. They remain in Left.
	Errors []PartitionError
	// Deleted counts the offsets that were deleted before the scan reached them.
	Deleted int64
	// Unsearched is the first record that may match but could not be decoded with its schema id, or nil if there
	// was none.
	Unsearched *Position
	// Stuck is true if every partition in Left has an error, so another round would not help.
	Stuck bool
}

// round is the state of one running scan round.
type round struct {
	Query
	scanner      *Scanner
	leaders      Leaders
	readers      []*reader
	page         Page
	perPartition int // perPartition limits the matches buffered for one partition.
	fetchBytes   int32
	markers      bool // markers makes the round return transaction markers as entries.
}

// ErrOffsetsUnknown is the error for a partition whose offsets Begin could not fetch.
var ErrOffsetsUnknown = errors.New("its leader did not answer when the search began")

// Run runs one scan round. It returns an error only if ctx ends while the round waits to start, or if the user may
// not read the topic. Other failures are reported in Page.Errors.
func (s *Scanner) Run(ctx context.Context, l Leaders, q Query) (Page, error) {
	return (&round{Query: q, scanner: s, leaders: l}).run(ctx)
}

// ErrNoRecord means that a partition has no record at the requested offset.
var ErrNoRecord = errors.New("no record")

// One returns the entry at one offset of a partition. If there is none, the error wraps ErrNoRecord and says why.
func (s *Scanner) One(ctx context.Context, l Leaders, at Position, clip Clip, d Decoders) (Entry, error) {
	partition, offset := at.Partition, at.Offset
	end := l.List(ctx, []int32{partition}, timeEnd)[partition]
	if end.Err != nil {
		return Entry{}, fmt.Errorf("partition %d: %w", partition, end.Err)
	}
	if offset >= end.Offset {
		return Entry{}, fmt.Errorf("%w at offset %d yet: the next one gets offset %d", ErrNoRecord, offset, end.Offset)
	}
	q := Query{Cursor: Cursor{{partition, offset, offset + 1}}, Clip: clip, Decoders: d, Limit: 1}
	page, err := (&round{Query: q, scanner: s, leaders: l, markers: true}).run(ctx)
	switch {
	case err != nil:
		return Entry{}, err
	case len(page.Entries) > 0:
		return page.Entries[0], nil
	case len(page.Errors) > 0:
		return Entry{}, fmt.Errorf("partition %d: %w", partition, page.Errors[0].Err)
	case page.Deleted > 0:
		return Entry{}, fmt.Errorf("%w at offset %d any more: it lies before the log start, and was deleted", ErrNoRecord, offset)
	}
	return Entry{}, fmt.Errorf("%w at offset %d any more: compaction has removed it", ErrNoRecord, offset)
}

func (r *round) run(ctx context.Context) (Page, error) {
	if err := r.scanner.rounds.acquire(ctx); err != nil {
		return Page{}, err
	}
	defer r.scanner.rounds.release()
	r.prepare()
	began, hasMoved := r.scanner.clock.Now(), false
	for len(r.page.Entries) < r.Limit {
		isLate := hasMoved && r.scanner.clock.Since(began) >= r.Time
		next := r.nextReader(isLate)
		if next == nil {
			break
		}
		if len(next.found) > 0 {
			r.page.Entries, next.found = append(r.page.Entries, next.found[0]), next.found[1:]
			continue
		}
		before := next.unread
		if err := r.advance(ctx, next); err != nil {
			return Page{}, err
		}
		hasMoved = hasMoved || next.unread != before
	}
	pass := r.beginDecodePass(ctx)
	defer pass.end()
	pass.decodeRest(r.page.Entries, r.Clip)
	return r.finish(), nil
}

func (r *round) prepare() {
	n := max(1, len(r.Cursor))
	r.perPartition = min(r.Limit, max(1, foundMax/n))
	r.fetchBytes = int32(min(max(roundBytes/n, fetchBytesMin), fetchBytesMax))
	if r.markers {
		r.fetchBytes = fetchBytesMax // Fetch more, because a later marker may reveal the record's transaction outcome.
	}
	window := int64(r.perPartition)
	if r.Filter.IsSet() {
		window = int64(r.fetchBytes) / 1024
	}
	for _, s := range r.Cursor {
		next := &reader{round: r, unread: s, window: window}
		if s.isUnknown() {
			next.err = ErrOffsetsUnknown
		}
		r.readers = append(r.readers, next)
	}
}

// nextReader returns the partition whose next match could come first in timestamp order, or nil if no partition has
// work left. If `onlyFound` is true, it considers only partitions with buffered matches.
func (r *round) nextReader(onlyFound bool) (best *reader) {
	var bestRank int64
	for _, p := range r.readers {
		at := p.reached
		if len(p.found) > 0 {
			at = p.found[0].Time
		} else if onlyFound || p.err != nil || p.unread.isEmpty() {
			continue
		}
		rank := max(at, -1)
		switch {
		case !p.hasRead:
			rank = math.MinInt64
		case r.Backward:
			rank = -rank
		}
		if best == nil || rank < bestRank {
			best, bestRank = p, rank
		}
	}
	return best
}

// advance runs one step of a partition's reader. Only an authorization failure is returned; other errors are kept
// in the reader.
func (r *round) advance(ctx context.Context, p *reader) error {
	isFirst := !p.hasRead
	p.err = p.step(ctx)
	if errors.Is(p.err, kerr.TopicAuthorizationFailed) {
		return p.err
	}
	// Too many matches are buffered. Keep only the first match's timestamp, which is enough for ordering, and read
	// the matches again later.
	if isFirst && len(p.found) > 0 && r.buffered() > foundMax {
		p.unread, p.reached, p.found = p.remaining(), p.found[0].Time, nil
	}
	return nil
}

func (r *round) buffered() (n int) {
	for _, p := range r.readers {
		n += len(p.found)
	}
	return n
}

func (r *round) finish() Page {
	for _, p := range r.readers {
		if left := p.remaining(); !left.isEmpty() || left.isUnknown() {
			r.page.Left = append(r.page.Left, left)
		}
		if p.err != nil {
			r.page.Errors = append(r.page.Errors, PartitionError{p.unread.Partition, p.err})
		}
	}
	r.page.Stuck = len(r.page.Left) > 0 && len(r.page.Errors) == len(r.page.Left)
	return r.page
}
