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

// MoveCause says why the planner has begun the reassignment of a partition. The numbers are on disk.
type MoveCause uint8

// The causes, the most urgent first.
const (
	NoMove      MoveCause = 0 // none is under way, or it is an operator's
	MoveReplace MoveCause = 1 // a broker is dead
	MoveDrain   MoveCause = 2
	MoveSpread  MoveCause = 3 // back into the racks that a replacement had to do without
	MoveBalance MoveCause = 4
)

// String is the word that users see.
func (c MoveCause) String() string {
	return [...]string{"operator", "replace", "drain", "racks", "balance"}[min(c, MoveBalance)]
}

// Stage is what an operator wants of a broker. The numbers are on disk.
type Stage uint8

// The stages.
const (
	Staying  Stage = 0
	Draining Stage = 1 // it is to hold no replicas
	Leaving  Stage = 2 // nor a vote, and is removed once it has stopped
)

// String is the word that users see.
func (s Stage) String() string { return [...]string{"staying", "draining", "leaving"}[min(s, Leaving)] }

// Departure stands beside a broker's registration, which each of its starts replaces.
type Departure struct {
	Broker kafka.BrokerID
	Stage  Stage
	// Retired are the data directories that were decommissioned under this id, at most FormerMax. They do not register again.
	Retired []kafka.DirectoryID
}

// Balancing begins or ends a balance of the cluster.
type Balancing struct {
	On bool
}

// Kind implements Record.
func (*Departure) Kind() Kind { return KindDeparture }

// Kind implements Record.
func (*Balancing) Kind() Kind { return KindBalancing }

func (*Departure) version() uint8 { return 1 }
func (*Balancing) version() uint8 { return 1 }

func (d *Departure) body(dst []byte) []byte {
	dst = bin.AppendUvarint(dst, uint32(d.Broker))
	dst = bin.AppendUvarint(dst, uint32(d.Stage))
	return appendDirectories(dst, d.Retired)
}

func (b *Balancing) body(dst []byte) []byte { return bin.AppendBool(dst, b.On) }

func decodeDeparture(r *bin.Reader) *Departure {
	return &Departure{Broker: kafka.BrokerID(bounded(r, math.MaxInt32)), Stage: Stage(bounded(r, uint32(Leaving))),
		Retired: decodeDirectories(r)}
}

// String is one line.
func (d *Departure) String() string {
	return fmt.Sprintf("broker %d is %s, retired directories %v", d.Broker, d.Stage, d.Retired)
}

// DepartureOf is what is wanted of a broker. Most are Staying.
func (i *Image) DepartureOf(id kafka.BrokerID) Departure {
	if d, marked := ordered.Get(i.departures, id); marked {
		return *d
	}
	return Departure{Broker: id}
}

// Departures goes over those that say something, in the order of their brokers.
func (i *Image) Departures() iter.Seq[*Departure] { return ordered.Values(i.departures) }

// IsBalancing reports whether a balance was asked for and has not ended.
func (i *Image) IsBalancing() bool { return i.balancing }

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

// isSameWishes compares what operators want in two images.
func isSameWishes(from, to *Image) bool {
	for d := range from.Departures() {
		if other := to.DepartureOf(d.Broker); other.Stage != d.Stage || !slices.Equal(other.Retired, d.Retired) {
			return false
		}
	}
	return from.balancing == to.balancing && from.departures.Len() == to.departures.Len()
}

// Target are the replicas that the partition has once its reassignment is done.
func (p *PartitionRecord) Target() []kafka.BrokerID {
	if len(p.Removing) == 0 {
		return p.Replicas
	}
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id kafka.BrokerID) bool { return slices.Contains(p.Removing, id) })
}
