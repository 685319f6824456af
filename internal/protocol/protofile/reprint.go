package protofile

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/protocol/schema"
)

// Confluent's Go client sends a "reprint" of its schema: all maps and groups are moved before the nested messages,
// and extensions after them. The client's records still use the message indexes of the original schema.

// placement selects where the maps and groups of a message are assumed to be: where they were declared, or before
// the nested messages.
type placement int

const (
	asDeclared placement = iota
	mapsFirst
)

// ReprintForm returns the canonical form that the schema would have after Confluent's Go client has reordered it,
// followed by the GroupIndexes of the reordered schema.
func ReprintForm(s schema.Source) ([]byte, error) {
	p, err := parseSource(s)
	if err != nil {
		return nil, err
	}
	if p.isVerbatim {
		return p.form, nil
	}
	form, err := formOf(p.Linked, mapsFirst)
	return appendGroups(form, p.Root, mapsFirst), err
}

// HasShiftedMessage reports whether a map is declared before a nested message, which shifts that message's index.
// Only such a schema, or a schema with GroupIndexes, can be a client's reordered copy of another schema.
func HasShiftedMessage(s schema.Parsed) bool {
	p, ok := s.(*parsed)
	return ok && slices.ContainsFunc(slices.Collect(all(p.Root.Messages())), hasShiftedMessage)
}

func hasShiftedMessage(m protoreflect.MessageDescriptor) bool {
	isAfterMap := false
	for nested := range all(m.Messages()) {
		if isAfterMap && !nested.IsMapEntry() || hasShiftedMessage(nested) {
			return true
		}
		isAfterMap = nested.IsMapEntry()
	}
	return false
}
