package resend

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// entryVersion is that of docs/internals/format/resend-ledger.md.
const entryVersion = 1

// entry is the value of a record in the ledger. Its key is the group.
type entry struct {
	Version int      `json:"version"`
	Claim   *lot     `json:"claim,omitempty"`
	Outcome *outcome `json:"outcome,omitempty"`
}

// lot is letters of one partition that are sent together.
type lot struct {
	Seen      int64     `json:"seen"` // its writer had read the ledger below this offset
	Producer  int64     `json:"producer_id"`
	Epoch     int16     `json:"producer_epoch"`
	TopicID   []byte    `json:"topic_id"` // of the dead letter topic
	Ends      []int64   `json:"ends"`     // of its partitions, when the run began
	Partition int32     `json:"partition"`
	Parcels   []*parcel `json:"parcels"`

	at int64 // the offset of its claim
}

// parcel is the letters of a lot that go to one partition.
type parcel struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Offsets   []int64 `json:"offsets"`      // of the letters, ascending
	Prints    []byte  `json:"fingerprints"` // one behind the other

	lot   *lot
	state state
	role  role
	err   error // why this run could not finish it
}

type state uint8

const (
	open state = iota // it may or may not be stored
	sent
	returned // its letters may be claimed again
)

// role is what a parcel is to the run that has read it.
type role uint8

const (
	foreign   role = iota
	own            // the run has claimed it
	inherited      // it was open when the run began
)

// outcome names parcels by their index in a lot.
type outcome struct {
	Claim    int64 `json:"claim"`
	Sent     []int `json:"sent,omitempty"`
	Returned []int `json:"returned,omitempty"`
}

func parseEntry(value []byte) (e entry, err error) {
	if err := json.Unmarshal(value, &e); err != nil {
		return e, err
	}
	switch {
	case e.Version != entryVersion:
		return e, fmt.Errorf("it has version %d, and this program reads %d", e.Version, entryVersion)
	case (e.Claim == nil) == (e.Outcome == nil):
		return e, errors.New("it is neither a claim nor an outcome")
	case e.Claim != nil && slices.ContainsFunc(e.Claim.Parcels, isMalformed):
		return e, errors.New("a parcel is malformed")
	}
	return e, nil
}

func isMalformed(p *parcel) bool {
	return p == nil || p.Partition < 0 || len(p.Offsets) == 0 || !slices.IsSorted(p.Offsets) ||
		len(p.Prints) != len(p.Offsets)*len(fingerprint{})
}

// extent is what a dead letter topic had when a run began.
type extent struct {
	id           [16]byte
	starts, ends []int64
}

// hasLettersOf reports whether a lot may cover a letter that is still there.
func (x extent) hasLettersOf(l *lot) bool {
	if !slices.Equal(l.TopicID, x.id[:]) {
		return false
	}
	for p, end := range l.Ends {
		if p < len(x.starts) && end > x.starts[p] {
			return true
		}
	}
	return false
}

// ledger is what the entries of one group say.
type ledger struct {
	extent
	next     int64 // the first offset that was not read
	last     *lot  // the last claim that counts
	open     map[int64]*lot
	parcelOf map[fingerprint]*parcel // the last one
	earlier  map[fingerprint]*parcel // the last one before that which was sent; few have one
}

func newLedger(x extent) *ledger {
	return &ledger{extent: x, open: map[int64]*lot{}, parcelOf: map[fingerprint]*parcel{}, earlier: map[fingerprint]*parcel{}}
}

// claim reports whether the claim at an offset counts.
func (g *ledger) claim(at int64, l *lot) bool {
	if g.last != nil && l.Seen <= g.last.at {
		return false
	}
	g.last, l.at = l, at
	if !g.hasLettersOf(l) {
		return true
	}
	g.open[at] = l
	for _, p := range l.Parcels {
		p.lot = l
		for one := range slices.Chunk(p.Prints, len(fingerprint{})) {
			if before := g.parcelOf[fingerprint(one)]; before != nil && before.state == sent {
				g.earlier[fingerprint(one)] = before
			}
			g.parcelOf[fingerprint(one)] = p
		}
	}
	return true
}

func (g *ledger) settle(o *outcome) {
	l := g.open[o.Claim]
	if l == nil {
		return
	}
	for i, p := range l.Parcels {
		switch {
		case slices.Contains(o.Sent, i):
			p.state = sent
		case slices.Contains(o.Returned, i) && p.state == open:
			p.state = returned
		}
	}
	if !slices.ContainsFunc(l.Parcels, func(p *parcel) bool { return p.state == open }) {
		delete(g.open, o.Claim)
	}
}

// covering is the parcel, open or sent, that has this letter or its twin; nil: there is none. A letter that was written after
// that run began is no twin: the group may have been reset, and the job have failed again.
func (g *ledger) covering(l *letter) *parcel {
	for _, p := range []*parcel{g.earlier[l.print], g.parcelOf[l.print]} {
		if p != nil && p.state != returned && int(l.partition) < len(p.lot.Ends) && l.offset < p.lot.Ends[l.partition] {
			return p
		}
	}
	return nil
}

func (p *parcel) has(l *letter) bool {
	return p.lot.Partition == l.partition && slices.Contains(p.Offsets, l.offset)
}
