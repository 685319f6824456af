package protofile

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/protocol/schema"
)

// The kinds of incompatibility that the check reports.
const (
	formatMismatch    = "FORMAT_MISMATCH"
	packageMismatch   = "PACKAGE_MISMATCH"
	messageMissing    = "MESSAGE_MISSING"
	typeMismatch      = "TYPE_MISMATCH"
	repeatedMismatch  = "REPEATED_MISMATCH"
	requiredMissing   = "REQUIRED_FIELD_MISSING"
	defaultMismatch   = "DEFAULT_MISMATCH"
	enumValueMissing  = "ENUM_VALUE_MISSING"
	oneofConflict     = "ONEOF_CONFLICT"
	oneofFieldMissing = "ONEOF_FIELD_MISSING"
)

// Reads records in c why this schema cannot read data written with `writer`. The schemas are compatible if, for
// every message in the writer's file, the reader has a message of the same name that parses every valid record, and
// receives every value of each field number that both have. An integer may be cast to another width or sign, as
// Protobuf defines.
//
// Two changes are rejected although the bytes would parse, because their meaning would be lost: renaming the
// message or enum type of a field, and removing one of the writer's cases from a oneof.
func (p *parsed) Reads(writer schema.Parsed, c *schema.Comparison) {
	r := compatCheck{Comparison: c, seen: map[pair]bool{}}
	w, ok := writer.(*parsed)
	if !ok {
		r.note(formatMismatch, "", "the reader is Protobuf and the writer is not; use another subject")
		return
	}
	if p.declaredPackage() != w.declaredPackage() {
		r.note(packageMismatch, w.declaredPackage(), "the reader's package is %q and the writer's %q, which renames every type; "+
			"keep the package", p.declaredPackage(), w.declaredPackage())
		return
	}
	r.reader, r.writer = r.sideOf(p.Linked), r.sideOf(w.Linked)
	r.matchMessages(w.Root)
	for i := 0; i < len(r.queue) && r.Step(); i++ {
		r.message(r.queue[i].reader, r.queue[i].writer)
	}
}

// compatCheck holds the state of one compatibility check. It uses a queue instead of recursion, because messages
// can refer to each other in cycles and long chains.
type compatCheck struct {
	*schema.Comparison
	reader, writer side
	queue          []pair
	seen           map[pair]bool
}

type pair struct {
	reader, writer protoreflect.MessageDescriptor
}

// side is one of the two schemas in a compatibility check: the reader's or the writer's.
type side struct {
	Linked
	// extensions holds the extension fields, keyed by the message that they extend.
	extensions map[protoreflect.FullName][]protoreflect.FieldDescriptor
}

func (r *compatCheck) sideOf(l Linked) side {
	s := side{Linked: l, extensions: map[protoreflect.FullName][]protoreflect.FieldDescriptor{}}
	for file := range l.Files.RangeFiles {
		r.collectExtensions(file, s)
	}
	return s
}

func (r *compatCheck) collectExtensions(from scope, into side) {
	for i := 0; i < from.Extensions().Len() && r.Step(); i++ {
		extension := from.Extensions().Get(i)
		name := extension.ContainingMessage().FullName()
		into.extensions[name] = append(into.extensions[name], extension)
	}
	for i := 0; i < from.Messages().Len() && r.Step(); i++ {
		r.collectExtensions(from.Messages().Get(i), into)
	}
}

// fieldList holds the fields and extensions of a message, sorted by field number.
type fieldList []protoreflect.FieldDescriptor

func (s side) fields(m protoreflect.MessageDescriptor) fieldList {
	fields := append(slices.Collect(all(m.Fields())), s.extensions[m.FullName()]...)
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	return fields
}

func (l fieldList) byNumber(number protoreflect.FieldNumber) protoreflect.FieldDescriptor {
	compare := func(f protoreflect.FieldDescriptor, n protoreflect.FieldNumber) int {
		return cmp.Compare(f.Number(), n)
	}
	if i, ok := slices.BinarySearchFunc(l, number, compare); ok {
		return l[i]
	}
	return nil
}

func (r *compatCheck) note(kind string, path protoreflect.FullName, format string, args ...any) {
	r.Note(schema.Finding{Kind: kind, Path: string(path), Text: fmt.Sprintf(format, args...)})
}

func (r *compatCheck) enqueue(p pair) {
	if !r.seen[p] {
		r.seen[p] = true
		r.queue = append(r.queue, p)
	}
}

func (r *compatCheck) matchMessages(writer scope) {
	declared, implied := messagesOf(writer)
	for _, m := range declared {
		if !r.Step() {
			return
		}
		found, _ := r.reader.Files.FindDescriptorByName(m.FullName()) // The result is nil if the reader lacks the name.
		if reader, ok := found.(protoreflect.MessageDescriptor); ok {
			r.enqueue(pair{reader: reader, writer: m})
			r.matchMessages(m)
		} else {
			r.note(messageMissing, m.FullName(), "a record of the writer can be the message %s, which the reader lacks; "+
				"declare it in both, even if no field uses it", m.Name())
		}
	}
	for _, m := range implied {
		r.matchMessages(m)
	}
}

func (r *compatCheck) message(reader, writer protoreflect.MessageDescriptor) {
	read, written := r.reader.fields(reader), r.writer.fields(writer)
	for _, field := range read {
		if !r.Step() {
			return
		}
		other := written.byNumber(field.Number())
		if field.Cardinality() == protoreflect.Required && (other == nil || other.Cardinality() != protoreflect.Required) {
			r.note(requiredMissing, field.FullName(), "the reader requires field %d, which the writer may leave out; "+
				"make a new field optional, and keep a required one required", field.Number())
		}
		if other != nil {
			r.field(field, other)
		}
	}
	kept := r.oneofs(reader, written)
	for _, field := range written {
		if !r.Step() {
			return
		}
		if oneof := oneofOf(field); oneof != nil && kept[oneof.Name()] && read.byNumber(field.Number()) == nil {
			r.note(oneofFieldMissing, field.FullName(), "the reader lacks field %d of the writer's oneof %s, and would take the oneof "+
				"for unset; declare the field in both", field.Number(), oneof.Name())
		}
	}
}

// oneofs checks that the writer can set at most one field of each oneof of the reader. It returns the names of
// these oneofs, in both the reader's and the writer's schema.
func (r *compatCheck) oneofs(reader protoreflect.MessageDescriptor, written fieldList) map[protoreflect.Name]bool {
	names := map[protoreflect.Name]bool{}
	for oneof := range all(reader.Oneofs()) {
		if oneof.IsSynthetic() {
			continue
		}
		names[oneof.Name()] = true
		var first protoreflect.FieldDescriptor
		for field := range all(oneof.Fields()) {
			other := written.byNumber(field.Number())
			if other == nil {
				continue
			}
			if oneofOf(other) != nil {
				names[oneofOf(other).Name()] = true
			}
			if first == nil {
				first = other
			} else if oneofOf(other) == nil || oneofOf(other) != oneofOf(first) {
				r.note(oneofConflict, field.FullName(), "the writer can set both %s and %s, but the reader's oneof %s keeps only one; "+
					"leave the fields where they were, and give new ones new numbers", first.Name(), other.Name(), oneof.Name())
			}
		}
	}
	return names
}
