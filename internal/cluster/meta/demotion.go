package meta

import (
	"bytes"
	"fmt"
	"math"
	"time"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Rank says whether writes wait for a broker, and who has decided that. The numbers are on disk.
type Rank uint8

// The ranks.
const (
	Regular        Rank = 0
	DemotedAsSlow  Rank = 1
	DemotedByHand  Rank = 2
	PromotedByHand Rank = 3 // like Regular, and the controller leaves it alone for PromotionLasts
	// DemotedAsCutOff is for a broker that most others cannot reach, from LevelReach on.
	DemotedAsCutOff Rank = 4
)

// PromotionLasts is how long the controller does not demote a broker that an operator has promoted.
const PromotionLasts = time.Hour

// IsDemoted reports whether the broker leads, and is in an ISR, only where it is needed.
func (r Rank) IsDemoted() bool { return r.IsAutomatic() || r == DemotedByHand }

// IsAutomatic reports whether it is a demotion that the controller has begun, and ends.
func (r Rank) IsAutomatic() bool { return r == DemotedAsSlow || r == DemotedAsCutOff }

// String is for people.
func (r Rank) String() string {
	return [...]string{"regular", "demoted as slow", "demoted by hand", "promoted by hand", "demoted as cut off"}[min(r, DemotedAsCutOff)]
}

// Delays are why a broker counts as slow.
type Delays struct {
	Disk, Link time.Duration
	Others     time.Duration // the median of both together, on the other brokers
}

// Demotion stands beside a broker's registration, which each of its starts replaces. It stays when the broker is back, for
// its Probation. At most one broker is demoted.
type Demotion struct {
	Broker kafka.BrokerID
	Rank   Rank
	Since  kafka.Timestamp // it has this rank; 0 with Regular removes the record
	// Probation is how long the broker has to be fast again, or had to the last time.
	Probation time.Duration
	Delays    Delays
	// Going are other brokers that are full or wait to stop. No leader counts on them when it leaves this one out.
	Going []kafka.BrokerID
}

// Kind implements Record.
func (*Demotion) Kind() Kind { return KindDemotion }

func (*Demotion) version() uint8 { return 1 }

func (d *Demotion) body(dst []byte) []byte {
	dst = bin.AppendUvarint(dst, uint32(d.Broker))
	dst = bin.AppendUvarint(dst, uint32(d.Rank))
	dst = bin.AppendInt64(dst, int64(d.Since))
	for _, t := range []time.Duration{d.Probation, d.Delays.Disk, d.Delays.Link, d.Delays.Others} {
		dst = bin.AppendInt64(dst, int64(t))
	}
	return appendBrokers(dst, d.Going)
}

func decodeDemotion(r *bin.Reader) *Demotion {
	d := &Demotion{Broker: kafka.BrokerID(bounded(r, math.MaxInt32)), Rank: Rank(bounded(r, uint32(DemotedAsCutOff))),
		Since: kafka.Timestamp(r.Int64())}
	for _, t := range []*time.Duration{&d.Probation, &d.Delays.Disk, &d.Delays.Link, &d.Delays.Others} {
		*t = time.Duration(r.Int64())
	}
	d.Going = decodeBrokers(r)
	return d
}

// String is one line.
func (d *Demotion) String() string {
	return fmt.Sprintf("broker %d is %s since %d, probation %v, delays %v, going %v", d.Broker, d.Rank, d.Since, d.Probation,
		d.Delays, d.Going)
}

// IsWithin reports whether the rank is younger than some time. A clock that was set back makes it no younger for long.
func (d Demotion) IsWithin(age time.Duration, now kafka.Timestamp) bool {
	return int64(max(now-d.Since, d.Since-now)) < age.Milliseconds()
}

// IsProtected reports whether an operator's promotion still counts.
func (d Demotion) IsProtected(now kafka.Timestamp) bool {
	return d.Rank == PromotedByHand && d.IsWithin(PromotionLasts, now)
}

// DemotionOf is the rank of a broker. Most are Regular.
func (i *Image) DemotionOf(id kafka.BrokerID) Demotion {
	if d, has := ordered.Get(i.demotions, id); has {
		return *d
	}
	return Demotion{Broker: id}
}

// Demoted is the record of the broker that is; nil: none is.
func (i *Image) Demoted() *Demotion { return i.demoted }

// IsDemoted reports whether that is this broker.
func (i *Image) IsDemoted(id kafka.BrokerID) bool { return i.demoted != nil && i.demoted.Broker == id }

func (a *applier) applyDemotion(r *Demotion) error {
	if a.next.Broker(r.Broker) == nil {
		return fmt.Errorf("broker %d: %w", r.Broker, errUnknown)
	}
	a.forgetDemotion(r.Broker)
	if r.Rank.IsDemoted() {
		if other := a.next.demoted; other != nil {
			return fmt.Errorf("demotion of broker %d beside that of %d: %w", r.Broker, other.Broker, errDuplicate)
		}
		a.next.demoted = r
	}
	if r.Rank != Regular || r.Since != 0 {
		a.next.demotions = ordered.Set(a.next.demotions, r.Broker, r)
	}
	a.brokers = append(a.brokers, r.Broker)
	return nil
}

func (a *applier) forgetDemotion(id kafka.BrokerID) {
	a.next.demotions = ordered.Delete(a.next.demotions, id)
	if a.next.IsDemoted(id) {
		a.next.demoted = nil
	}
}

func isSameDemotion(from, to *Image, id kafka.BrokerID) bool {
	x, y := from.DemotionOf(id), to.DemotionOf(id)
	return bytes.Equal(x.body(nil), y.body(nil))
}
