package partition

import (
	"context"
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// After a forced recovery, the log knows only a lower bound for the end of an evicted leader epoch; see SharedEnd. Consumers
// get evicted records of that epoch above the bound, and must not be sent back for having read them. The leader therefore
// searches the store. A stored record of an epoch proves that the epoch's leader had the same records up to there.

// epochSearchesMax limits how many searches a leader remembers, because clients choose the epochs.
const epochSearchesMax = 64

// epochSearches holds the running and finished searches of one leader epoch and one local start.
type epochSearches struct {
	leaderEpoch kafka.LeaderEpoch
	localStart  kafka.Offset
	of          map[kafka.LeaderEpoch]epochSearch
}

// epochSearch is a binary search for the first evicted record that has a later leader epoch than the one in question.
type epochSearch struct {
	// The offsets [low, high) remain to be searched. `next` is the first record from `high` on, or else the local start.
	low, high, next kafka.Offset
	// lowEpoch is the leader epoch of the batch that ends at `low`, or -1 if the search has not read that batch.
	lowEpoch kafka.LeaderEpoch
	// gapEnd is set if the present step has met a gap, which has no epoch. The step then reads on from there.
	gapEnd kafka.Offset
}

func (s *epochSearch) middle() kafka.Offset { return s.low + (s.high-s.low)/2 }

// narrow takes one step. h is the first batch with a record at or after the middle, or nil if no evicted record follows.
func (s *epochSearch) narrow(epoch kafka.LeaderEpoch, h *record.Header) {
	s.gapEnd = 0
	switch {
	case h == nil || h.BaseOffset >= s.high:
		s.high = s.middle()
	case h.IsGap():
		s.gapEnd = h.End()
	case h.LeaderEpoch > epoch:
		s.high, s.next = min(s.middle(), h.BaseOffset), h.BaseOffset
	default:
		s.low, s.lowEpoch = h.End(), h.LeaderEpoch
	}
}

// IsLowerBound reports whether an answer of EndOfEpoch lies among the evicted records, where the epoch may end later.
func (p *Partition) IsLowerBound(e EpochEnd) bool { return isAmongEvicted(e.End, p.Offsets()) }

func isAmongEvicted(end kafka.Offset, o Offsets) bool {
	return o.Leading && end != kafka.NoOffset && max(end, o.LogStart) < o.LocalStart
}

// EndOfEpochInStore is EndOfEpoch over both the log and the evicted records. It waits for the store, and returns
// KAFKA_STORAGE_ERROR if that fails or ctx ends. The next call then continues the search.
func (p *Partition) EndOfEpochInStore(ctx context.Context, epoch, believed kafka.LeaderEpoch) (EpochEnd, kafka.ErrorCode) {
	for {
		o := p.Offsets()
		known, code := p.EndOfEpoch(epoch, believed)
		if code != kafka.ErrNone {
			return EpochEnd{}, code
		}
		end, downloading, err := p.searchEpochEnd(epoch, known.End, o)
		switch {
		case err == nil && end > known.End:
			return EpochEnd{Epoch: epoch, End: end}, kafka.ErrNone
		case err == nil:
			return known, kafka.ErrNone
		case !errors.Is(err, errStillDownloading):
			return EpochEnd{}, kafka.ErrKafkaStorageError
		}
		select {
		case <-downloading:
		case <-ctx.Done():
			return EpochEnd{}, kafka.ErrKafkaStorageError
		}
	}
}

// checkDivergenceInStore corrects the divergence in `admitted` by the evicted records. It never waits. While the search needs
// a download, the result has Downloading set, and no divergence.
func (p *Partition) checkDivergenceInStore(r ConsumerRead, admitted ReadResult) ConsumerResult {
	result, epoch := ConsumerResult{ReadResult: admitted}, r.LastFetchedEpoch
	bound := p.SharedEnd(epoch, admitted.Diverging.End)
	end, downloading, err := p.searchEpochEnd(epoch, bound, admitted.Offsets)
	switch {
	case errors.Is(err, errStillDownloading):
		result.Diverging, result.More, result.Downloading = nil, true, downloading
	case err != nil:
		result.Diverging, result.Code = nil, kafka.ErrKafkaStorageError
	case end == bound:
	case end < r.From:
		result.Diverging = &EpochEnd{Epoch: epoch, End: end}
	default:
		result.Diverging, result.Code = nil, inConsumerRange(r.From, admitted.Offsets)
	}
	return result
}

// searchEpochEnd raises `bound`, a lower bound for the end of an epoch, as far as the evicted records prove. It never waits:
// with errStillDownloading, it returns a channel that is closed when another call may get further.
func (p *Partition) searchEpochEnd(epoch kafka.LeaderEpoch, bound kafka.Offset, o Offsets) (kafka.Offset, <-chan struct{}, error) {
	if !isAmongEvicted(bound, o) {
		return bound, nil, nil
	}
	s := p.resumeSearch(epoch, bound, o)
	defer func() { p.saveSearch(epoch, s, o) }()
	s.low = max(s.low, o.LogStart)
	for s.low < s.high {
		got := p.askStore(ConsumerRead{ReadRequest: ReadRequest{From: max(s.middle(), s.gapEnd), MaxBytes: 1, MinOne: true}}, o)
		switch {
		case got.Err != nil:
			return bound, nil, got.Err
		case len(got.Batches) > 0:
			h, _ := record.ParseHeader(got.Batches) // The store's reader has validated the headers.
			s.narrow(epoch, &h)
		case got.End >= o.LocalStart:
			s.narrow(epoch, nil)
		default:
			return bound, got.Downloading, errStillDownloading
		}
	}
	// The store does not have the epoch of a transaction marker, but the log's history may.
	if s.lowEpoch == epoch || p.log.EpochHistoryAt(s.next-1) == epoch {
		return max(bound, s.next), nil, nil
	}
	return bound, nil, nil
}

func (x *epochSearches) areFor(o Offsets) bool {
	return x != nil && x.leaderEpoch == o.Epoch && x.localStart == o.LocalStart
}

// resumeSearch returns the saved search for an epoch, or a new one from the offset `from` on.
func (p *Partition) resumeSearch(epoch kafka.LeaderEpoch, from kafka.Offset, o Offsets) epochSearch {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.searches.areFor(o) {
		if s, isSaved := p.mu.searches.of[epoch]; isSaved {
			return s
		}
	}
	return epochSearch{low: from, high: o.LocalStart, next: o.LocalStart, lowEpoch: kafka.NoLeaderEpoch}
}

func (p *Partition) saveSearch(epoch kafka.LeaderEpoch, s epochSearch, o Offsets) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mu.searches.areFor(o) || len(p.mu.searches.of) >= epochSearchesMax {
		p.mu.searches = &epochSearches{leaderEpoch: o.Epoch, localStart: o.LocalStart, of: map[kafka.LeaderEpoch]epochSearch{}}
	}
	p.mu.searches.of[epoch] = s
}
