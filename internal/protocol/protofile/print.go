package protofile

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"holdfast/internal/protocol/schema"
)

type spelling int

const (
	shortNames spelling = iota
	fullNames
)

func printText(l Linked, names spelling, bytesMax int) (_ string, err error) {
	defer recoverAs(&err, "the schema cannot be printed")
	var order layout
	extensions := groupExtensions(l.Root)
	for m := range all(l.Root.Messages()) {
		order.extend(nil, pathExtensions, extensions[m.Index()])
		order.message(m, order.place(nil, pathMessages, m.Index()))
	}
	file := protodesc.ToFileDescriptorProto(l.Root)
	file.SourceCodeInfo = &descriptorpb.SourceCodeInfo{Location: order}
	ordered, err := protodesc.NewFile(file, l.Files)
	if err != nil {
		return "", err
	}
	out := boundedText{bytesMax: bytesMax}
	printer := protoprint.Printer{Compact: true, ForceFullyQualifiedNames: names == fullNames}
	if err := printer.PrintProtoFile(ordered, &out); err != nil {
		return "", err
	}
	// Remove the leading dot that the printer puts before an extension name inside an option value, where a dot is
	// invalid.
	if names == fullNames {
		out.text = regexp.MustCompile(`\[\.([\w.]+\]:)`).ReplaceAll(out.text, []byte("[$1"))
	}
	return l.dashed.restore(string(out.text)), nil
}

// These are the field numbers of message_type and extension in FileDescriptorProto, and of field, nested_type and
// extension in DescriptorProto.
const pathMessages, pathExtensions, pathFields, pathNested, pathNestedExtensions = 4, 7, 2, 3, 6

// layout assigns artificial line numbers to fields and nested messages, because the printer sorts by line.
// Otherwise the printer would put all maps before the nested messages. That would change the indexes by which
// records refer to nested messages, because map entry messages count in these indexes.
type layout []*descriptorpb.SourceCodeInfo_Location

func (l *layout) message(m protoreflect.MessageDescriptor, path []int32) {
	next, extensions := 0, groupExtensions(m)
	placeNested := func(end int) {
		for ; next < end; next++ {
			l.extend(path, pathNestedExtensions, extensions[next])
			l.message(m.Messages().Get(next), l.place(path, pathNested, next))
		}
	}
	for field := range all(m.Fields()) {
		if declaresMessage(field) {
			placeNested(field.Message().Index())
		}
		l.place(path, pathFields, field.Index())
	}
	placeNested(m.Messages().Len())
}

// extend gives a group extension its own `extend` block, and does nothing if `group` is nil. Otherwise the printer
// would merge all extensions of one message and print them last.
func (l *layout) extend(parent []int32, kind int32, group protoreflect.FieldDescriptor) {
	if group != nil {
		path := l.place(parent, kind, group.Index())
		*l = append(*l, &descriptorpb.SourceCodeInfo_Location{Path: path[:len(path)-1], Span: (*l)[len(*l)-1].Span})
	}
}

func (l *layout) place(parent []int32, kind int32, index int) (path []int32) {
	path = slices.Concat(parent, []int32{kind, int32(index)})
	*l = append(*l, &descriptorpb.SourceCodeInfo_Location{Path: path, Span: []int32{int32(len(*l) + 1), 0, 1}})
	return path
}

var errLongPrint = fmt.Errorf("as text, the schema and its references have more than %d bytes; leave out what is not used", schema.BytesMax)

type boundedText struct {
	text     []byte
	bytesMax int
}

func (b *boundedText) Write(p []byte) (int, error) {
	if len(b.text)+len(p) > b.bytesMax {
		return 0, errLongPrint
	}
	b.text = append(b.text, p...)
	return len(p), nil
}
