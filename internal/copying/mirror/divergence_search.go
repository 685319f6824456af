package mirror

import "holdfast/internal/protocol/kafka"

// A DivergenceSearch examines spanFirst offsets first. Each further window is twice as large, up to spanLast
// offsets.
const (
	spanFirst = 64
	spanLast  = 8192
)

// DivergenceSearch searches backwards for the offset from which the source's records differ from those of a
// promoted mirror. The source's end offset proves nothing, because a source may come back with a truncated log and
// accept new writes. Below a record that both clusters have, the two logs are the same.
type DivergenceSearch struct {
	from, to  kafka.Offset // the window of offsets being compared
	next      kafka.Offset // next offset to compare within the window
	match     kafka.Offset // match is the offset of the last equal record before the window's first difference.
	differs   bool         // true if the current window has a difference
	at, first kafka.Offset
	start     kafka.Offset // the source's log start offset, once the search has reached it
	// above holds, for each cluster, the offset of the first record after the last equal record, according to the
	// finished windows. inWindow also takes the current window into account.
	above, inWindow offsetPair
	// isAtFloor is true if the log of either cluster starts inside the current window.
	isAtFloor, isDone bool
}

// offsetPair holds the offset of one local record (here) and of one record at the source (there).
type offsetPair struct{ here, there kafka.Offset }

// NewDivergenceSearch starts a search that goes backwards from the offset `top`, exclusive.
func NewDivergenceSearch(top kafka.Offset) DivergenceSearch {
	p := DivergenceSearch{at: kafka.NoOffset, first: kafka.NoOffset, isDone: top <= 0, above: offsetPair{top, top}}
	p.setWindow(top, spanFirst)
	return p
}

func (p *DivergenceSearch) setWindow(below, span kafka.Offset) {
	p.from, p.to = max(0, below-span), below
	p.next, p.match, p.differs, p.inWindow = p.from, kafka.NoOffset, false, p.above
}

// Next returns the offset range that the caller must read from both clusters and pass to Compare.
func (p *DivergenceSearch) Next() (from, to kafka.Offset) { return p.next, p.to }

// IsDone reports whether the search has ended.
func (p *DivergenceSearch) IsDone() bool { return p.isDone }

// At returns the offset from which the source's records are not known to exist in this cluster, or NoOffset if no
// record differs. The result is valid once the search is done.
func (p *DivergenceSearch) At() kafka.Offset { return p.at }

// First returns the offset of the first record that is proven to differ, or NoOffset if there is none. The result
// is valid once the search is done.
func (p *DivergenceSearch) First() kafka.Offset { return p.first }

// Matched returns the offset after the record that the search found in both clusters, or 0 if it found none. The
// result is valid once the search is done.
func (p *DivergenceSearch) Matched() kafka.Offset { return p.match + 1 }

// Uncertain returns the offsets below First whose records could not be compared. The result is valid once the
// search is done.
func (p *DivergenceSearch) Uncertain() Span {
	if p.match != kafka.NoOffset && p.above.there >= p.first {
		return Span{}
	}
	return Span{p.at, p.first}
}

// Shared returns the offsets below which the local log (here) and the source's log (there) contain only records of
// their common history. found is false if the search found no record that both clusters have. The result is valid
// once the search is done.
func (p *DivergenceSearch) Shared() (here, there kafka.Offset, found bool) {
	return p.above.here, p.above.there, p.match != kafka.NoOffset
}

// Compare advances the search with the digests that both clusters returned for the range from Next. It returns
// false if there was no progress because one cluster returned nothing.
func (p *DivergenceSearch) Compare(here, there DigestRange) bool {
	floor := max(here.From, there.From)
	if there.To == there.From && there.Ended {
		there.To = max(there.From, p.to)
	}
	if here.To == here.From && !here.Short {
		here.To = max(here.From, p.to)
	}
	reached := max(floor, min(here.To, there.To))
	if reached <= p.next {
		return false
	}
	for x, y := range Pairs(here, there) {
		switch {
		case p.differs, y == nil, x == nil && y.Offset < here.Cleaned:
		case x != nil && x.Sum == y.Sum:
			p.match, p.inWindow = x.Offset, p.above
			continue
		default:
			p.differs, p.at, p.first = true, y.Offset, y.Offset
		}
		if x != nil {
			p.inWindow.here = min(p.inWindow.here, x.Offset)
		}
		if y != nil {
			p.inWindow.there = min(p.inWindow.there, y.Offset)
		}
	}
	if there.From > p.next {
		p.start = there.From
	}
	p.isAtFloor = p.isAtFloor || floor > p.next
	if p.next = reached; reached >= p.to {
		p.endWindow()
	}
	return true
}

// endWindow finishes the search or moves on to the next lower window. Records below a difference that could not be
// compared count as missing locally, although this cluster may only have compacted or deleted them.
func (p *DivergenceSearch) endWindow() {
	p.above = p.inWindow
	p.isDone = p.match != kafka.NoOffset || p.isAtFloor || p.from == 0
	switch {
	case !p.isDone:
		p.setWindow(p.from, min(2*(p.to-p.from), spanLast))
	case p.at != kafka.NoOffset:
		p.at = max(p.match+1, p.start)
	}
}
