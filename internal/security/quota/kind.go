package quota

import (
	"fmt"
	"math"
)

// Kind is what is limited. The numbers are on disk.
type Kind uint8

// The kinds.
const (
	ProducedBytes Kind = iota + 1 // a second
	ConsumedBytes                 // a second
	RequestTime                   // percent of one processor
	Mutations                     // partitions that are created or deleted, a second
	Connections                   // that are made, a second
	kinds
)

// KindsMax is above every kind.
const KindsMax = kinds

// kindNames are those of Kafka's protocol.
var kindNames = [kinds]string{ProducedBytes: "producer_byte_rate", ConsumedBytes: "consumer_byte_rate",
	RequestTime: "request_percentage", Mutations: "controller_mutation_rate", Connections: "connection_creation_rate"}

// Kinds lists all kinds.
func Kinds() []Kind { return []Kind{ProducedBytes, ConsumedBytes, RequestTime, Mutations, Connections} }

// KindOf finds a kind by its name; ok is false where there is none.
func KindOf(name string) (k Kind, ok bool) {
	for _, k := range Kinds() {
		if kindNames[k] == name {
			return k, true
		}
	}
	return 0, false
}

// String is the name in Kafka's protocol.
func (k Kind) String() string {
	if k.IsValid() {
		return kindNames[k]
	}
	return fmt.Sprintf("quota %d", uint8(k))
}

// IsValid reports whether there is such a kind.
func (k Kind) IsValid() bool { return k > 0 && k < kinds }

// Suits reports whether an entity can have the quota: connections are counted by address, and
// everything else by who speaks.
func (k Kind) Suits(e Entity) bool { return (k == Connections) == (e.IP.Scope != Absent) }

// Check says what is wrong with a value, empty for a good one.
func (k Kind) Check(value float64) string {
	whole, most := k == ProducedBytes || k == ConsumedBytes || k == Connections, math.MaxFloat64
	switch k {
	case ProducedBytes, ConsumedBytes:
		most = 1 << 62
	case Connections:
		most = math.MaxInt32
	}
	switch {
	case !(value > 0):
		return "it has to be above 0"
	case value > most:
		return fmt.Sprintf("it can be %.0f at most; without a quota there is no limit", min(most, 1<<62))
	case whole && value != math.Trunc(value):
		return "it has to be a whole number"
	}
	return ""
}
