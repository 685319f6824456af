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

// Rank says whether a broker is demoted, so that writes do not wait for it, and whether the controller or an
// operator decided that. The numeric values are stored on disk.
type Rank uint8

// These are the demotion states of a broker.
const (
	Regular        Rank = 0
	DemotedAsSlow  Rank = 1
	DemotedByHand  Rank = 2
	PromotedByHand Rank = 3 // PromotedByHand is like Regular, but the controller does not demote the broker for PromotionGrace.
	// DemotedAsCutOff marks a broker that most other brokers cannot reach. It requires LevelReach.
	DemotedAsCutOff Rank = 4
)

// PromotionGrace is how long the controller refrains from demoting a broker after an operator has promoted it.
const PromotionGrace = time.Hour

// IsDemoted reports whether the rank is a demotion. A demoted broker is a leader or ISR member only where the
// partition cannot do without it.
func (r Rank) IsDemoted() bool { return r.IsAutomatic() || r == DemotedByHand }

// IsAutomatic reports whether the rank is a demotion that the controller starts and ends by itself.
func (r Rank) IsAutomatic() bool { return r == DemotedAsSlow || r == DemotedAsCutOff }

// String returns a human-readable name of the rank.
func (r Rank) String() string {
	return [...]string{"regular", "demoted as slow", "demoted by hand", "promoted by hand", "demoted as cut off"}[min(r, DemotedAsCutOff)]
}

// Delays holds the measured disk and network latencies that made a broker count as slow.
type Delays struct {
	Disk   time.Duration `json:"Disk"`
	Link   time.Duration `json:"Link"`
	Others time.Duration `json:"Others"` // Others is the median of disk plus network latency on the other brokers.
}

// Demotion is the metadata record of a broker's demotion state. It is separate from the registration, which every
// restart replaces. The record remains after a promotion, to remember Probation. At most one broker is demoted at a
// time.
type Demotion struct {
	Broker kafka.BrokerID
	Rank   Rank
	Since  kafka.Timestamp // Since is when the broker got this rank. A record with rank Regular and Since 0 removes the entry.
	// Probation is how long the demoted broker must be fast before it is promoted. After a promotion it keeps the
	// last value.
	Probation time.Duration
	Delays    Delays
	// Departing lists other brokers that have a full disk or are about to stop. Leaders do not count these brokers
	// when they decide whether to shrink the ISR to exclude the demoted broker.
	Departing []kafka.BrokerID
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
	return appendBrokers(dst, d.Departing)
}

func decodeDemotion(_ uint8, r *bin.Reader) *Demotion {
	d := &Demotion{Broker: kafka.BrokerID(bounded(r, math.MaxInt32)), Rank: Rank(bounded(r, uint32(DemotedAsCutOff))),
		Since: kafka.Timestamp(r.Int64())}
	for _, t := range []*time.Duration{&d.Probation, &d.Delays.Disk, &d.Delays.Link, &d.Delays.Others} {
		*t = time.Duration(r.Int64())
	}
	d.Departing = decodeBrokers(r)
	return d
}

// String describes the record on one line.
func (d *Demotion) String() string {
	return fmt.Sprintf("broker %d is %s since %d, probation %v, delays %v, going %v", d.Broker, d.Rank, d.Since, d.Probation,
		d.Delays, d.Departing)
}

// IsWithin reports whether the broker got its rank less than `age` ago. It uses the absolute time difference, so
// that setting the clock back cannot keep the result true for long.
func (d Demotion) IsWithin(age time.Duration, now kafka.Timestamp) bool {
	return int64(max(now-d.Since, d.Since-now)) < age.Milliseconds()
}

// IsProtected reports whether an operator promoted the broker so recently that the controller may not demote it.
func (d Demotion) IsProtected(now kafka.Timestamp) bool {
	return d.Rank == PromotedByHand && d.IsWithin(PromotionGrace, now)
}

// DemotionOf returns the broker's demotion state. A broker without a record has the rank Regular.
func (i *Image) DemotionOf(id kafka.BrokerID) Demotion {
	if d, has := ordered.Get(i.demotions, id); has {
		return *d
	}
	return Demotion{Broker: id}
}

// Demoted returns the record of the demoted broker, or nil if no broker is demoted.
func (i *Image) Demoted() *Demotion { return i.demoted }

// IsDemoted reports whether the given broker is demoted.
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
