package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/platform/clock"
)

const (
	// roundsMax limits the scan rounds that run concurrently. Further rounds wait.
	roundsMax = 8
	// foundMax is roughly how many matches a round buffers while it merges the partitions by timestamp.
	foundMax = 1000
	// roundBytes limits what a round fetches at once. It is divided among the partitions to give their first fetch size,
	// which is kept between fetchBytesMin and fetchBytesMax.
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

// Page is the result of one scan round. Its entries are merged by timestamp across the partitions.
type Page struct {
	Entries []Entry
	Left    Cursor // Left is the cursor for the next round. It is empty if the scan is complete.
	// Errors lists the partitions that could not be read. They remain in Left.
	Errors []PartitionError
	// Unmerged lists the partitions that may have matches which belong before the last entry, because Query.Time passed
	// before they were read far enough. They remain in Left.
	Unmerged []int32
	// Deleted counts the offsets that were deleted before the scan reached them.
	Deleted int64
	// Unsearched is the first record that may match but could not be decoded, or nil if there
	// was none.
	Unsearched *Position
	// Stuck is true if every partition in Left has an error, so another round would not help.
	Stuck bool
}

// round is the state of one running scan round.
type round struct {
	Query
	scanner  *Scanner
	leaders  Leaders
	readers  []*reader
	page     Page
	began    time.Time
	hasMoved bool // hasMoved is true once the round has advanced the cursor.
	markers  bool // markers makes the round return transaction markers as entries.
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
	end := l.List(ctx, []int32{partition}, leaders.End)[partition]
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
	for len(r.page.Entries) < r.Limit {
		next := r.nextReader(r.timeLeft(r.began) <= 0)
		if next == nil {
			break
		}
		if len(next.found) > 0 {
			r.take(next)
		} else if err := r.advance(ctx); err != nil {
			return Page{}, err
		}
	}
	pass := r.beginDecodePass(ctx)
	defer pass.end()
	pass.decodeRest(r.page.Entries, r.Clip)
	return r.finish(), nil
}

// timeLeft returns what remains of Query.Time, counted from `since`. That limit applies only once the cursor has advanced.
func (r *round) timeLeft(since time.Time) time.Duration {
	if !r.hasMoved {
		return math.MaxInt64
	}
	return r.Time - r.scanner.clock.Since(since)
}

func (r *round) prepare() {
	r.began = r.scanner.clock.Now()
	n := max(1, len(r.Cursor))
	matches, bytes := min(r.Limit, max(1, foundMax/n)), min(max(roundBytes/n, fetchBytesMin), fetchBytesMax)
	window := matches
	if r.Filter.IsSet() {
		window = bytes / 1024
	}
	for _, s := range r.Cursor {
		next := &reader{round: r, unread: s, window: int64(window), matchesMax: matches, fetchBytes: int32(bytes)}
		if s.isUnknown() {
			next.err = ErrOffsetsUnknown
		}
		r.readers = append(r.readers, next)
	}
}

// nextReader returns the partition whose next match could come first in timestamp order, or nil if no partition has
// work left. If `onlyFound` is true, it considers only partitions with buffered matches.
func (r *round) nextReader(onlyFound bool) (best *reader) {
	for _, p := range r.readers {
		if (len(p.found) > 0 || !onlyFound && p.needsFetch()) && (best == nil || p.rank() < best.rank()) {
			best = p
		}
	}
	return best
}

// take moves a partition's next match to the page. The partition may then fetch and buffer more, so that a busy
// partition among many idle ones fills the page with few fetches.
func (r *round) take(next *reader) {
	for _, p := range r.readers {
		p.isUnmerged = p.isUnmerged || p.needsFetch() && p.rank() < next.rank()
	}
	r.page.Entries, next.found = append(r.page.Entries, next.found[0]), next.found[1:]
	next.matchesMax, next.fetchBytes = min(next.matchesMax+1, r.Limit), min(next.fetchBytes+fetchBytesMin, fetchBytesMax)
}

// advance fetches from the partitions whose next match is unknown, as many at once as roundBytes allows, and searches the
// batches. Only an authorization failure is returned; other errors are kept in the readers.
func (r *round) advance(ctx context.Context) error {
	due := slices.DeleteFunc(slices.Clone(r.readers), func(p *reader) bool { return !p.needsFetch() })
	slices.SortStableFunc(due, func(x, y *reader) int { return cmp.Compare(x.rank(), y.rank()) })
	var list []*leaders.Fetch
	room := int32(roundBytes)
	for _, p := range due {
		if room -= p.fetchBytes; room < 0 {
			break
		}
		list = append(list, p.nextFetch())
	}
	wait := min(r.timeLeft(r.began), leaders.DownloadWait)
	unstable := fetchAll(ctx, r.leaders, wait, list...)
	var unsent []*reader
	// The search gets its own time, or a slow network would make the round discard most of what it has fetched.
	for i, received := 0, r.scanner.clock.Now(); i < len(list) && r.timeLeft(received) > 0; i++ {
		p, before := due[i], due[i].unread
		switch p.err = p.step(ctx, list[i], unstable); {
		case errors.Is(p.err, kerr.TopicAuthorizationFailed):
			return p.err
		case errors.Is(p.err, leaders.ErrNotSent):
			unsent = append(unsent, p)
		}
		r.hasMoved = r.hasMoved || p.unread != before
	}
	if len(unsent) < len(list) || r.timeLeft(r.began) <= 0 { // They may only have lacked room in the response, or time.
		for _, p := range unsent {
			p.err, p.fetchBytes = nil, min(4*p.fetchBytes, fetchBytesMax)
		}
	}
	return nil
}

func (r *round) finish() Page {
	for _, p := range r.readers {
		if left := p.remaining(); !left.isEmpty() || left.isUnknown() {
			r.page.Left = append(r.page.Left, left)
		}
		if p.err != nil {
			r.page.Errors = append(r.page.Errors, PartitionError{p.unread.Partition, p.err})
		}
		if p.isUnmerged {
			r.page.Unmerged = append(r.page.Unmerged, p.unread.Partition)
		}
	}
	r.page.Stuck = len(r.page.Left) > 0 && len(r.page.Errors) == len(r.page.Left)
	return r.page
}
