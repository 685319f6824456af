package streamstopology

import "holdfast/internal/protocol/operation"

// Query names a streams group.
type Query struct {
	Group string `json:"group"`
}

// Stored is a topology in the form that Decode takes. It is empty if there is no such streams group.
type Stored struct {
	Topology []byte `json:"topology"`
}

// Operation asks a group's coordinator for its topology. StreamsGroupDescribe is not enough for Resolve, because it omits
// the copartition groups, and does not say which partition counts are fixed.
var Operation = operation.Define[Query, Stored]("group.topology")
