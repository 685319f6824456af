package risk

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"holdfast/internal/protocol/kafka"
)

// Kind is how a broker fails. Each kind includes those before it.
type Kind int

// The kinds.
const (
	Stop     Kind = iota // its process ends without warning, or it is cut off
	PowerCut             // what was not synced is gone, too
	DiskLoss             // everything is gone
)

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) {
	return []byte([...]string{"stop", "power-cut", "disk-loss"}[k]), nil
}

// Failure is any Count of some brokers failing at one moment. With a Count of 0 it has happened.
type Failure struct {
	Kind  Kind             `json:"kind"`
	Count int              `json:"count"`
	Of    []kafka.BrokerID `json:"of"`
	// Later: only after the others of them have fallen out of sync.
	Later      bool                   `json:"after_others_fell_behind,omitempty"`
	Partitions []kafka.PartitionIndex `json:"partitions"`
}

// String is a clause that can follow "if", unless the failure has happened.
func (f Failure) String() string {
	if f.Count == 0 {
		return "they are stopped now"
	}
	who := brokers(f.Of, "and")
	switch {
	case f.Count == len(f.Of):
	case f.Count == 1:
		who = brokers(f.Of, "or")
	default:
		who = fmt.Sprintf("any %d of %s", f.Count, who)
	}
	verbs := [...][2]string{{"stops", "stop"}, {"loses power", "lose power"}, {"loses its disk", "lose their disks"}}[f.Kind]
	text := who + " " + verbs[min(f.Count, 2)-1]
	if f.Later {
		text += " while no other replica is in sync"
	}
	return text
}

// happensTo reports whether the failure is complete when these brokers fail.
func (f Failure) happensTo(failing []kafka.BrokerID) bool {
	hit := 0
	for _, id := range f.Of {
		if slices.Contains(failing, id) {
			hit++
		}
	}
	return hit >= f.Count
}

func (f Failure) equals(g Failure) bool {
	return f.Kind == g.Kind && f.Count == g.Count && f.Later == g.Later && slices.Equal(f.Of, g.Of)
}

// key is the same for failures that are equal.
func (f Failure) key() string {
	key := strconv.AppendBool([]byte{byte(f.Kind)}, f.Later)
	key = binary.AppendVarint(key, int64(f.Count))
	for _, id := range f.Of {
		key = binary.AppendVarint(key, int64(id))
	}
	return string(key)
}

// acking is what an acknowledgement of a topic waits for.
type acking struct {
	// forgets is the mildest failure in which a replica forgets what it has confirmed.
	forgets Kind
	// leaderAlone: acks=1 is answered before the followers have the record.
	leaderAlone bool
}

// strict is how a topic with default settings acknowledges.
var strict = acking{forgets: DiskLoss}

// holders are the replicas that are sure to have every committed record. Only they can be elected.
func holders(p Partition) []kafka.BrokerID { return sorted(slices.Concat(p.ISR, p.ELR)) }

// losses are the smallest failures that lose an acknowledged record of the partition.
func losses(p Partition, a acking) []Failure {
	all := holders(p)
	switch {
	case len(all) == 0:
		return nil
	case a.leaderAlone && len(all) > 1 && p.Leader != kafka.NoBroker: // another one is elected, and the old leader cuts its log
		return []Failure{{Kind: Stop, Count: 1, Of: []kafka.BrokerID{p.Leader}}}
	}
	list := []Failure{{Kind: a.forgets, Count: len(all), Of: all}}
	if p.MinISR < len(all) {
		list = append(list, Failure{Kind: a.forgets, Count: p.MinISR, Of: all, Later: true})
	}
	return list
}

// tooFewInSync is the failure that leaves the partition below its min ISR.
func (m members) tooFewInSync(p Partition) Failure {
	live := m.running(p.ISR)
	if !slices.Contains(live, p.Leader) || len(live) < p.MinISR {
		return happened()
	}
	return Failure{Count: len(live) - p.MinISR + 1, Of: live}
}

// happened is the failure of a partition whose writes are stopped.
func happened() Failure { return Failure{Of: []kafka.BrokerID{}} }

// needsController reports whether the leader takes no writes without one. It goes on only if nobody could replace it.
func needsController(p Partition) bool { return len(p.ISR)+len(p.ELR) > 1 }

func sorted(ids []kafka.BrokerID) []kafka.BrokerID {
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
