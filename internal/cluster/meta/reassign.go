package meta

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// ReassignCause says why the automatic planner started a partition's reassignment. The numeric values are stored on
// disk.
type ReassignCause uint8

// These are the causes of a planned reassignment, the most urgent first.
const (
	NotPlanned      ReassignCause = 0 // NotPlanned means that no reassignment is in progress, or that an operator started it.
	ReassignReplace ReassignCause = 1 // ReassignReplace replaces a replica on a dead broker.
	ReassignDrain   ReassignCause = 2
	ReassignSpread  ReassignCause = 3 // ReassignSpread restores the rack diversity that an earlier replacement could not keep.
	ReassignBalance ReassignCause = 4
	// ReassignContinuous is a move that continuous balancing chose. It requires LevelLoad.
	ReassignContinuous ReassignCause = 5
)

// String returns the name of the cause as shown to users.
func (c ReassignCause) String() string {
	return [...]string{"operator", "replace", "drain", "racks", "balance", "continuous"}[min(c, ReassignContinuous)]
}

// Stage says whether an operator wants a broker to stay, be drained or be decommissioned. The numeric values are
// stored on disk.
type Stage uint8

// These are the stages of removing a broker.
const (
	Staying  Stage = 0
	Draining Stage = 1 // Draining means that all replicas are to be moved off the broker.
	// Leaving is like Draining, but the broker also loses its quorum vote and is unregistered once it has stopped.
	Leaving Stage = 2
)

// String returns the name of the stage as shown to users.
func (s Stage) String() string { return [...]string{"staying", "draining", "leaving"}[min(s, Leaving)] }

// Departure is the metadata record of a broker's drain or decommission. It is separate from the registration, which
// every restart replaces.
type Departure struct {
	Broker kafka.BrokerID
	Stage  Stage
	// Retired lists the data directories that were decommissioned under this broker id, at most FormerMax. They may
	// not register again.
	Retired []kafka.DirectoryID
	// Retains is true if the leaving broker last reported that it has the files of removed replicas, which may be the
	// only good copies. It requires LevelFailover, and is encoded as record version 2.
	Retains bool
}

// Balancing is the metadata record that starts or stops the rebalancing of replicas across brokers.
type Balancing struct {
	On bool
}

// Kind implements Record.
func (*Departure) Kind() Kind { return KindDeparture }

// Kind implements Record.
func (*Balancing) Kind() Kind { return KindBalancing }

// A record of version 2 has the fields of version 1, and means that Retains is true.
func (d *Departure) version() uint8 {
	if d.Retains {
		return 2
	}
	return 1
}

func (*Balancing) version() uint8 { return 1 }

func (d *Departure) body(dst []byte) []byte {
	dst = bin.AppendUvarint(dst, uint32(d.Broker))
	dst = bin.AppendUvarint(dst, uint32(d.Stage))
	return appendDirectories(dst, d.Retired)
}

func (b *Balancing) body(dst []byte) []byte { return bin.AppendBool(dst, b.On) }

func decodeBalancing(_ uint8, r *bin.Reader) *Balancing {
	return &Balancing{On: flag(r)}
}

func decodeDeparture(version uint8, r *bin.Reader) *Departure {
	return &Departure{Broker: kafka.BrokerID(bounded(r, math.MaxInt32)), Stage: Stage(bounded(r, uint32(Leaving))),
		Retired: decodeDirectories(r), Retains: version > 1}
}

// String describes the record on one line.
func (d *Departure) String() string {
	line := fmt.Sprintf("broker %d is %s, retired directories %v", d.Broker, d.Stage, d.Retired)
	if d.Retains {
		line += ", retains removed replicas"
	}
	return line
}

// DepartureOf returns the broker's drain or decommission state. A broker without a record has the stage Staying.
func (i *Image) DepartureOf(id kafka.BrokerID) Departure {
	if d, marked := ordered.Get(i.departures, id); marked {
		return *d
	}
	return Departure{Broker: id}
}

// Departures iterates, in broker id order, over the brokers that are draining, leaving or have decommissioned
// directories.
func (i *Image) Departures() iter.Seq[*Departure] { return ordered.Values(i.departures) }

// IsBalancing reports whether a rebalancing of replicas was requested and has not ended.
func (i *Image) IsBalancing() bool { return i.balancing }

func (a *applier) applyBalancing(r *Balancing) error {
	a.next.balancing = r.On
	return nil
}

func (a *applier) applyDeparture(r *Departure) error {
	switch {
	case r.Stage != Staying && a.next.Broker(r.Broker) == nil:
		return fmt.Errorf("broker %d: %w", r.Broker, errUnknown)
	case r.Stage == Staying && len(r.Retired) == 0:
		a.next.departures = ordered.Delete(a.next.departures, r.Broker)
	default:
		a.next.departures = ordered.Set(a.next.departures, r.Broker, r)
	}
	return nil
}

// isSameDepartures reports whether two images have the same drains, decommissions, rebalancing request and
// spending of continuous balancing.
func isSameDepartures(from, to *Image) bool {
	for d := range from.Departures() {
		other := to.DepartureOf(d.Broker)
		if other.Stage != d.Stage || other.Retains != d.Retains || !slices.Equal(other.Retired, d.Retired) {
			return false
		}
	}
	return from.balancing == to.balancing && from.departures.Len() == to.departures.Len() &&
		slices.Equal(from.balanceSpent, to.balanceSpent)
}

// Target returns the replicas that the partition will have when its reassignment is complete.
func (p *PartitionRecord) Target() []kafka.BrokerID {
	if len(p.Removing) == 0 {
		return p.Replicas
	}
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id kafka.BrokerID) bool { return slices.Contains(p.Removing, id) })
}
