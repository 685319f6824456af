package quota

import (
	"fmt"
	"math"
)

// Kind is a quota type, such as the producer byte rate. The numeric values are stored on disk and must not change.
type Kind uint8

// These are the quota types.
const (
	ProducedBytes Kind = iota + 1 // bytes per second
	ConsumedBytes                 // bytes per second
	RequestTime                   // percent of one CPU
	Mutations                     // partitions created or deleted per second
	Connections                   // new connections per second
	kinds
)

// KindsMax is greater than every valid Kind.
const KindsMax = kinds

// kindNames holds the name of each quota type in Kafka's protocol.
var kindNames = [kinds]string{ProducedBytes: "producer_byte_rate", ConsumedBytes: "consumer_byte_rate",
	RequestTime: "request_percentage", Mutations: "controller_mutation_rate", Connections: "connection_creation_rate"}

// Kinds returns all quota types.
func Kinds() []Kind { return []Kind{ProducedBytes, ConsumedBytes, RequestTime, Mutations, Connections} }

// KindOf returns the quota type with the given protocol name, such as producer_byte_rate. `ok` is false if the name
// is unknown.
func KindOf(name string) (k Kind, ok bool) {
	for _, k := range Kinds() {
		if kindNames[k] == name {
			return k, true
		}
	}
	return 0, false
}

// String returns the quota type's name in Kafka's protocol.
func (k Kind) String() string {
	if k.IsValid() {
		return kindNames[k]
	}
	return fmt.Sprintf("quota %d", uint8(k))
}

// IsValid reports whether k is a known quota type.
func (k Kind) IsValid() bool { return k > 0 && k < kinds }

// AppliesTo reports whether the quota type can be set for the entity. The connection rate applies only to IP
// entities, and all other types only to users and client ids.
func (k Kind) AppliesTo(e Entity) bool { return (k == Connections) == (e.IP.Scope != Absent) }

// Check returns the reason why the value is invalid for this quota type, or "" if the value is valid.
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
