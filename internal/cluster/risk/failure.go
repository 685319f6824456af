package risk

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"holdfast/internal/protocol/kafka"
)

// Kind is the way in which a broker fails. Each kind includes the effects of the kinds before it.
type Kind int

// These are the values of Kind, from the mildest to the worst.
const (
	Stop     Kind = iota // The process crashes, or is cut off from the network.
	PowerCut             // Data that was not fsynced is lost too.
	DiskLoss             // All data on the broker is lost.
)

// MarshalText implements encoding.TextMarshaler.
func (k Kind) MarshalText() ([]byte, error) {
	return []byte([...]string{"stop", "power-cut", "disk-loss"}[k]), nil
}

// Failure describes the simultaneous failure of any `Count` of the brokers in `Of`. A Count of 0 means that writes
// are already stopped.
type Failure struct {
	Kind  Kind             `json:"kind"`
	Count int              `json:"count"`
	Of    []kafka.BrokerID `json:"of"`
	// Later is true if the failure loses records only after the other brokers in `Of` have dropped out of the ISR.
	Later      bool                   `json:"after_others_fell_behind,omitempty"`
	Partitions []kafka.PartitionIndex `json:"partitions"`
}

// String describes the failure in a clause that can follow "if", such as "broker 1 stops". With a Count of 0, it
// says that writes are already stopped.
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

// isCausedBy reports whether the brokers `failing` include enough of f.Of to make up this failure.
func (f Failure) isCausedBy(failing []kafka.BrokerID) bool {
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

// key returns a map key that is the same for equal failures.
func (f Failure) key() string {
	key := strconv.AppendBool([]byte{byte(f.Kind)}, f.Later)
	key = binary.AppendVarint(key, int64(f.Count))
	for _, id := range f.Of {
		key = binary.AppendVarint(key, int64(id))
	}
	return string(key)
}

// ackMode describes what a topic's acknowledgements wait for.
type ackMode struct {
	// lostOn is the mildest kind of failure in which a replica loses records that it has confirmed.
	lostOn Kind
	// leaderOnly is true if acks=1 is acknowledged before the followers have the record.
	leaderOnly bool
}

// defaultAckMode is how a topic with default settings acknowledges: after fsync on all in-sync replicas.
var defaultAckMode = ackMode{lostOn: DiskLoss}

// completeReplicas returns the ISR and the ELR, which are the replicas that are certain to have every committed
// record. Only these can be elected leader.
func completeReplicas(p Partition) []kafka.BrokerID { return sorted(slices.Concat(p.ISR, p.ELR)) }

// losses returns the smallest failures that would lose an acknowledged record of the partition.
func losses(p Partition, a ackMode) []Failure {
	all := completeReplicas(p)
	switch {
	case len(all) == 0:
		return nil
	// If the leader stops, another replica is elected and the old leader later truncates its log.
	case a.leaderOnly && len(all) > 1 && p.Leader != kafka.NoBroker:
		return []Failure{{Kind: Stop, Count: 1, Of: []kafka.BrokerID{p.Leader}}}
	}
	list := []Failure{{Kind: a.lostOn, Count: len(all), Of: all}}
	if p.MinISR < len(all) {
		list = append(list, Failure{Kind: a.lostOn, Count: p.MinISR, Of: all, Later: true})
	}
	return list
}

// tooFewInSync returns the smallest failure that would leave the partition below its min ISR.
func (m members) tooFewInSync(p Partition) Failure {
	live := slices.DeleteFunc(m.running(p.ISR), m.hasDiskFault)
	if !slices.Contains(live, p.Leader) {
		return alreadyStopped()
	}
	return ToStop(live, p.MinISR)
}

// ToStop returns the smallest failure that stops the writes which need `need` of the members `up`: the min ISR of the
// replicas in sync, or a majority of the voters.
func ToStop(up []kafka.BrokerID, need int) Failure {
	if len(up) < need {
		return alreadyStopped()
	}
	return Failure{Count: len(up) - need + 1, Of: up}
}

// Suffices reports whether the members `up` are enough for writes that need `need` of them.
func Suffices(up []kafka.BrokerID, need int) bool { return ToStop(up, need).Count > 0 }

// alreadyStopped returns the Failure that stands for writes being stopped already.
func alreadyStopped() Failure { return Failure{Of: []kafka.BrokerID{}} }

// needsController reports whether the partition's leader refuses writes while there is no active controller. A
// leader continues without a controller only if no other replica could be elected.
func needsController(p Partition) bool { return len(p.ISR)+len(p.ELR) > 1 }

func sorted(ids []kafka.BrokerID) []kafka.BrokerID {
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}
