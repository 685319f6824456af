package protofile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// form writes the canonical form of a Protobuf schema, one declaration per line. Schema ids are derived from these
// bytes, so the output must never change. For that reason no Protobuf library formats any of it, and kinds, labels
// and options are written as their numbers in descriptor.proto.
//
// Messages keep their order, because records identify their message by index. A message that follows a map also has
// its index written, because the map's entry message counts in that index. Everything else is sorted, because
// printers reorder it. For example, the Java printer puts oneofs after the other fields.
type form struct {
	out    []byte
	types  *dynamicpb.Types
	maps   placement
	values int // values is the weighted count of option values written so far.
	err    error
}

func formOf(l Linked, maps placement) (_ []byte, err error) {
	defer recoverAs(&err, "its options cannot be read")
	f := form{types: dynamicpb.NewTypes(l.Files), maps: maps}
	f.file(l.Root, l.declaredPackage())
	f.add("\n")
	return f.out, f.err
}

func (f *form) add(format string, args ...any) { f.out = fmt.Appendf(f.out, format, args...) }

func (f *form) file(file protoreflect.FileDescriptor, declaredPackage protoreflect.FullName) {
	switch file.Syntax() {
	case protoreflect.Proto2:
		f.add("proto2")
	case protoreflect.Proto3:
		f.add("proto3")
	default:
		f.add("edition %d", protodesc.ToFileDescriptorProto(file).GetEdition())
	}
	f.add(" package=%s", declaredPackage)
	f.options(file.Options())
	for _, imported := range sortedBy(file.Imports(), protoreflect.FileImport.Path) {
		f.add("\nimport %s public=%t", lengthPrefixed(imported.Path()), imported.IsPublic)
	}
	f.scope(file)
	for _, service := range sortedBy(file.Services(), protoreflect.ServiceDescriptor.Name) {
		f.add("\nservice %s", service.Name())
		f.options(service.Options())
		for _, m := range sortedBy(service.Methods(), protoreflect.MethodDescriptor.Name) {
			f.add("\nrpc %s %s stream=%t", m.Name(), m.Input().FullName(), m.IsStreamingClient())
			f.add(" %s stream=%t", m.Output().FullName(), m.IsStreamingServer())
			f.options(m.Options())
		}
	}
}

func (f *form) scope(s scope) {
	declared, implied := messagesOf(s)
	firstMap := slices.IndexFunc(implied, protoreflect.MessageDescriptor.IsMapEntry)
	for i, m := range declared {
		f.add("\nmessage %s", m.Name())
		switch {
		case firstMap < 0:
		case f.maps == mapsFirst:
			f.add(" index=%d", len(implied)+i)
		case implied[firstMap].Index() < m.Index():
			f.add(" index=%d", m.Index())
		}
		f.messageBody(m)
	}
	slices.SortFunc(implied, func(a, b protoreflect.MessageDescriptor) int { return cmp.Compare(a.Name(), b.Name()) })
	for _, m := range implied {
		f.add("\nmessage %s", m.Name())
		f.messageBody(m)
	}
	for _, e := range sortedBy(s.Enums(), protoreflect.EnumDescriptor.Name) {
		f.enum(e)
	}
	for _, extension := range sortedBy(s.Extensions(), protoreflect.FieldDescriptor.Name) {
		f.field(extension)
	}
}

func (f *form) messageBody(m protoreflect.MessageDescriptor) {
	f.options(m.Options())
	for _, field := range sortedBy(m.Fields(), protoreflect.FieldDescriptor.Number) {
		f.field(field)
	}
	for _, oneof := range sortedBy(m.Oneofs(), protoreflect.OneofDescriptor.Name) {
		if !oneof.IsSynthetic() {
			f.add("\noneof %s", oneof.Name())
			f.options(oneof.Options())
		}
	}
	var extensions, reserved []span
	for r := range all(m.ExtensionRanges()) {
		extensions = append(extensions, span{first: int64(r[0]), last: int64(r[1]) - 1, index: len(extensions)})
	}
	slices.SortFunc(extensions, span.compare)
	for _, s := range extensions {
		f.add("\nextensions %d to %d", s.first, s.last)
		f.options(m.ExtensionRangeOptions(s.index))
	}
	for r := range all(m.ReservedRanges()) {
		reserved = append(reserved, span{first: int64(r[0]), last: int64(r[1]) - 1})
	}
	f.reserved(reserved, m.ReservedNames())
	f.scope(m)
	f.add("\nend")
}

func (f *form) field(field protoreflect.FieldDescriptor) {
	f.add("\nfield %d %s label=%d kind=%d", field.Number(), field.Name(), field.Cardinality(), field.Kind())
	if name := typeName(field); name != "" {
		f.add(" type=%s", name)
	}
	switch {
	case field.IsExtension():
		f.add(" extends=%s", field.ContainingMessage().FullName())
	case oneofOf(field) != nil:
		f.add(" oneof=%s", oneofOf(field).Name())
	case field.ContainingOneof() != nil:
		f.add(" optional")
	}
	if !field.IsExtension() && field.JSONName() != defaultJSONName(field.Name()) {
		f.add(" json=%s", lengthPrefixed(field.JSONName()))
	}
	if field.HasDefault() {
		f.add(" default=%s", scalar(field.Default()))
	}
	// Options of map entry fields are skipped, because some compilers copy a map's features into its entry.
	if !field.ContainingMessage().IsMapEntry() {
		f.options(field.Options())
	}
}

func defaultJSONName(name protoreflect.Name) string {
	words := strings.Split(string(name), "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

func (f *form) enum(e protoreflect.EnumDescriptor) {
	f.add("\nenum %s default=%d", e.Name(), e.Values().Get(0).Number())
	f.options(e.Options())
	for _, value := range sortedBy(e.Values(), protoreflect.EnumValueDescriptor.Number) {
		f.add("\nvalue %d %s", value.Number(), value.Name())
		f.options(value.Options())
	}
	var reserved []span
	for r := range all(e.ReservedRanges()) {
		reserved = append(reserved, span{first: int64(r[0]), last: int64(r[1])})
	}
	f.reserved(reserved, e.ReservedNames())
	f.add("\nend")
}

// span is an inclusive range of field or enum numbers.
type span struct {
	first, last int64
	index       int // index is the position of an extension range in its message's declaration.
}

func (s span) compare(other span) int { return cmp.Compare(s.first, other.first) }

func (f *form) reserved(spans []span, names protoreflect.Names) {
	slices.SortFunc(spans, span.compare)
	for i := 0; i < len(spans); i++ {
		first := spans[i].first
		for i+1 < len(spans) && spans[i+1].first == spans[i].last+1 {
			i++
		}
		f.add("\nreserved %d to %d", first, spans[i].last)
	}
	for _, name := range slices.Sorted(all(names)) {
		f.add("\nreserved %s", lengthPrefixed(string(name)))
	}
}
