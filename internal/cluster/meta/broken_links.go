package meta

import (
	"fmt"
	"math"
	"slices"

	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// BrokenPeerLinksMax is the maximum number of broker pairs in one record, enough for all pairs of 200 brokers.
const BrokenPeerLinksMax = 20_000

// BrokenPeerLinks is the metadata record that lists all pairs of live brokers that cannot reach each other. Each
// record replaces the previous one.
type BrokenPeerLinks struct {
	Pairs reach.Broken
}

// Kind implements Record.
func (*BrokenPeerLinks) Kind() Kind { return KindBrokenLinks }

func (*BrokenPeerLinks) version() uint8 { return 1 }

func (b *BrokenPeerLinks) body(dst []byte) []byte {
	dst = bin.AppendUvarint(dst, uint32(len(b.Pairs)))
	for _, p := range b.Pairs {
		dst = bin.AppendUvarint(bin.AppendUvarint(dst, uint32(p.Low)), uint32(p.High))
	}
	return dst
}

func decodeBrokenLinks(_ uint8, r *bin.Reader) *BrokenPeerLinks {
	b, n := &BrokenPeerLinks{}, count(r, BrokenPeerLinksMax, 2)
	if !r.Charge(n, 8) {
		return b
	}
	for i := range n {
		p := reach.Pair{Low: kafka.BrokerID(bounded(r, math.MaxInt32)), High: kafka.BrokerID(bounded(r, math.MaxInt32))}
		if r.OK() && (p.Low >= p.High || i > 0 && b.Pairs[i-1].Compare(p) >= 0) {
			r.Fail(fmt.Errorf("the link between %s is out of order: %w", p, errValue))
		}
		b.Pairs = append(b.Pairs, p)
	}
	return b
}

// String describes the record on one line.
func (b *BrokenPeerLinks) String() string { return fmt.Sprintf("broken links %v", b.Pairs) }

// BrokenPeerLinks returns the pairs of brokers that the controller has recorded as unable to reach each other. A
// pair may include a broker that has since been fenced or removed.
func (i *Image) BrokenPeerLinks() reach.Broken { return i.brokenLinks }

func (a *applier) applyBrokenLinks(r *BrokenPeerLinks) error {
	before := a.next.brokenLinks
	a.next.brokenLinks = r.Pairs
	for _, b := range a.next.Brokers() {
		if !isSameReach(before, r.Pairs, b.ID) {
			a.brokers = append(a.brokers, b.ID)
		}
	}
	return nil
}

// isSameReach reports whether the broker has the same broken peer links in `from` and `to`.
func isSameReach(from, to reach.Broken, id kafka.BrokerID) bool {
	return slices.Equal(from.Of(id), to.Of(id))
}
