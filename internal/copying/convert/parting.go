package convert

import "holdfast/internal/protocol/kafka"

// A search looks at so many offsets first, and then at twice as many each time.
const (
	spanFirst = 64
	spanLast  = 8192
)

// Parting searches backwards for the offset from which a source has other records than its promoted copy. An old site
// may return shorter and take writes, so its end tells nothing. Below a record that both sides have, they have one history.
type Parting struct {
	from, to  kafka.Offset // the window
	next      kafka.Offset // in it
	match     kafka.Offset // the last equal record in front of the window's first difference
	differs   bool         // in this window
	at, first kafka.Offset
	start     kafka.Offset // of the source, once it was met
	// above are the first records behind the match, as far as it has looked; inWindow those of this window.
	above, inWindow firsts
	// isAtFloor: the log of one side starts in the window.
	isAtFloor, isDone bool
}

// firsts are the offsets of one record on each side.
type firsts struct{ here, there kafka.Offset }

// NewParting begins below an offset.
func NewParting(top kafka.Offset) Parting {
	p := Parting{at: kafka.NoOffset, first: kafka.NoOffset, isDone: top <= 0, above: firsts{top, top}}
	p.look(top, spanFirst)
	return p
}

func (p *Parting) look(below, span kafka.Offset) {
	p.from, p.to = max(0, below-span), below
	p.next, p.match, p.differs, p.inWindow = p.from, kafka.NoOffset, false, p.above
}

// Next are the offsets to compare next.
func (p *Parting) Next() (from, to kafka.Offset) { return p.next, p.to }

// IsDone reports whether the search has ended.
func (p *Parting) IsDone() bool { return p.isDone }

// At is from where on the source's records are not known to be here, once it is done. It is NoOffset if none differs.
func (p *Parting) At() kafka.Offset { return p.at }

// First is the first record that is proven to differ, once it is done; NoOffset: none is.
func (p *Parting) First() kafka.Offset { return p.first }

// Matched is the offset behind the record that both sides have, once it is done; 0: it has found none.
func (p *Parting) Matched() kafka.Offset { return p.match + 1 }

// Uncertain are the offsets below First whose records could not be compared, once it is done.
func (p *Parting) Uncertain() Span {
	if p.match != kafka.NoOffset && p.above.there >= p.first {
		return Span{}
	}
	return Span{p.at, p.first}
}

// Shared says, once it is done, up to where each side has only records of the common history. It has found none without a
// record that both sides have.
func (p *Parting) Shared() (here, there kafka.Offset, found bool) {
	return p.above.here, p.above.there, p.match != kafka.NoOffset
}

// Take goes on with both sides of Next. It reports false if one of them has told nothing.
func (p *Parting) Take(here, there Side) bool {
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

// endWindow counts what could not be compared below a difference as missing: it may have been compacted or deleted here.
func (p *Parting) endWindow() {
	p.above = p.inWindow
	p.isDone = p.match != kafka.NoOffset || p.isAtFloor || p.from == 0
	switch {
	case !p.isDone:
		p.look(p.from, min(2*(p.to-p.from), spanLast))
	case p.at != kafka.NoOffset:
		p.at = max(p.match+1, p.start)
	}
}
