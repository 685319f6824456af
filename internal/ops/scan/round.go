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
	// roundsMax is how many rounds run at once; the others wait their turn.
	roundsMax = 8
	// foundMax is about how many matches a round holds while it finds out which come first.
	foundMax = 1000
	// A round shares roundBytes among its first fetches.
	roundBytes, fetchBytesMin, fetchBytesMax = 8 << 20, 16 << 10, 1 << 20
)

// Scanner runs the scans of a process. Together they use one processor at most: the process may be a broker.
type Scanner struct {
	clock             clock.Clock
	rounds, unpacking turns
	silence           silence
}

// NewScanner returns one that is idle.
func NewScanner(c clock.Clock) *Scanner {
	return &Scanner{clock: c, rounds: make(turns, roundsMax), unpacking: make(turns, 1)}
}

// turns let as many in as their capacity.
type turns chan struct{}

func (t turns) enter(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("other searches keep this broker busy: %w", ctx.Err())
	}
}

func (t turns) leave() { <-t }

// Query is one round.
type Query struct {
	Cursor   Cursor
	Backward bool // newest first
	Filter   Filter
	Clip     Clip
	Decoders Decoders
	Limit    int // of entries; at least 1
	// Time is after how long the round returns what it has. It goes on until it has moved the cursor.
	Time time.Duration
}

// Page is what a round has found. Its entries are merged by their times, as far as the round has come.
type Page struct {
	Entries []Entry
	Left    Cursor // empty: the scan is complete
	// Troubles are about partitions that stay in Left.
	Troubles []Trouble
	// Deleted is how many offsets were deleted before the scan came to them.
	Deleted int64
	// Unsearched is a record that may match, but has a schema id and did not decode; nil: there was none.
	Unsearched *Place
	// Stuck says that all that is left has a trouble.
	Stuck bool
}

// round is the state of one.
type round struct {
	Query
	scanner    *Scanner
	leaders    Leaders
	readers    []*reader
	page       Page
	each       int // matches that a partition holds at most
	fetchBytes int32
	markers    bool // are entries, too
}

// ErrNotAsked is the trouble of a partition that Begin could not ask.
var ErrNotAsked = errors.New("its leader did not answer when the search began")

// Run is one round. It fails only if ctx ends before its turn, or the topic may not be read.
func (s *Scanner) Run(ctx context.Context, l Leaders, q Query) (Page, error) {
	return (&round{Query: q, scanner: s, leaders: l}).run(ctx)
}

// ErrNoRecord says that a partition has nothing at an offset.
var ErrNoRecord = errors.New("no record")

// One is what a partition has at an offset. Where it has nothing, the error says why, and wraps ErrNoRecord.
func (s *Scanner) One(ctx context.Context, l Leaders, at Place, clip Clip, d Decoders) (Entry, error) {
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
	case len(page.Troubles) > 0:
		return Entry{}, fmt.Errorf("partition %d: %w", partition, page.Troubles[0].Err)
	case page.Deleted > 0:
		return Entry{}, fmt.Errorf("%w at offset %d any more: it lies before the log start, and was deleted", ErrNoRecord, offset)
	}
	return Entry{}, fmt.Errorf("%w at offset %d any more: compaction has removed it", ErrNoRecord, offset)
}

func (r *round) run(ctx context.Context) (Page, error) {
	if err := r.scanner.rounds.enter(ctx); err != nil {
		return Page{}, err
	}
	defer r.scanner.rounds.leave()
	r.prepare()
	began, hasMoved := r.scanner.clock.Now(), false
	for len(r.page.Entries) < r.Limit {
		isLate := hasMoved && r.scanner.clock.Since(began) >= r.Time
		next := r.first(isLate)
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
	spell := r.beginSpell(ctx)
	defer spell.end()
	spell.decodeRest(r.page.Entries, r.Clip)
	return r.finish(), nil
}

func (r *round) prepare() {
	n := max(1, len(r.Cursor))
	r.each = min(r.Limit, max(1, foundMax/n))
	r.fetchBytes = int32(min(max(roundBytes/n, fetchBytesMin), fetchBytesMax))
	if r.markers {
		r.fetchBytes = fetchBytesMax // a marker behind the record may tell its outcome
	}
	window := int64(r.each)
	if r.Filter.IsSet() {
		window = int64(r.fetchBytes) / 1024
	}
	for _, s := range r.Cursor {
		next := &reader{round: r, unread: s, window: window}
		if s.isUnknown() {
			next.err = ErrNotAsked
		}
		r.readers = append(r.readers, next)
	}
}

// first is the partition whose next match may come before those of the others; nil: none has anything to do.
func (r *round) first(onlyFound bool) (best *reader) {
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

// advance lets a partition take a step.
func (r *round) advance(ctx context.Context, p *reader) error {
	isFirst := !p.hasRead
	p.err = p.step(ctx)
	if errors.Is(p.err, kerr.TopicAuthorizationFailed) {
		return p.err
	}
	if isFirst && len(p.found) > 0 && r.held() > foundMax { // its time is enough to know when its turn comes
		p.unread, p.reached, p.found = p.left(), p.found[0].Time, nil
	}
	return nil
}

func (r *round) held() (n int) {
	for _, p := range r.readers {
		n += len(p.found)
	}
	return n
}

func (r *round) finish() Page {
	for _, p := range r.readers {
		if left := p.left(); !left.isEmpty() || left.isUnknown() {
			r.page.Left = append(r.page.Left, left)
		}
		if p.err != nil {
			r.page.Troubles = append(r.page.Troubles, Trouble{p.unread.Partition, p.err})
		}
	}
	r.page.Stuck = len(r.page.Left) > 0 && len(r.page.Troubles) == len(r.page.Left)
	return r.page
}
