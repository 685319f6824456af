package protofile

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/protocol/schema"
)

// Confluent's client for Go sends a reprint of its schema, in which all maps and groups stand in front of the nested messages, and
// extensions behind them. Its records have the indexes of the original all the same.

// placement says where the maps and groups of a message are taken to stand.
type placement int

const (
	asDeclared placement = iota
	mapsFirst
)

// ReprintForm is the form of a schema's reprint, with its GroupIndexes behind it.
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

// HasShiftedMessage reports whether a map stands in front of a nested message. Only such a schema, or one with GroupIndexes,
// can be the reprint of another.
func HasShiftedMessage(s schema.Parsed) bool {
	p, ok := s.(*parsed)
	return ok && slices.ContainsFunc(slices.Collect(all(p.Root.Messages())), hasShiftedMessage)
}

func hasShiftedMessage(m protoreflect.MessageDescriptor) bool {
	isBehindMap := false
	for nested := range all(m.Messages()) {
		if isBehindMap && !nested.IsMapEntry() || hasShiftedMessage(nested) {
			return true
		}
		isBehindMap = nested.IsMapEntry()
	}
	return false
}
