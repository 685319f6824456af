package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/protocol/protofile"
	"holdfast/internal/protocol/schema"
)

// Source returns the text of an imported file, or an error with fs.ErrNotExist.
type Source func(name string) (string, error)

// File is a compiled file with its imports. It is safe for concurrent use.
type File struct {
	root  protoreflect.FileDescriptor
	files *protoregistry.Files
	types *dynamicpb.Types
}

// Compile reads a file, as text or as a descriptor in base64, and what it imports.
func Compile(name, text string, imports Source) (*File, error) {
	linked, err := protofile.Link(name, text, protofile.Imports(imports))
	if err != nil {
		return nil, err
	}
	return &File{root: linked.Root, files: linked.Files, types: dynamicpb.NewTypes(linked.Files)}, nil
}

// Named finds a message by its full name, or by its name in the file's package. Without a name, it is the file's only one.
func (f *File) Named(name string) (Message, error) {
	top := f.root.Messages()
	if name == "" && top.Len() == 1 {
		return Message{file: f, descriptor: standardOf(top.Get(0))}, nil
	}
	for _, full := range []string{strings.TrimPrefix(name, "."), string(f.root.Package()) + "." + name} {
		found, _ := f.files.FindDescriptorByName(protoreflect.FullName(full)) // nil where there is none
		if descriptor, ok := found.(protoreflect.MessageDescriptor); ok {
			return Message{file: f, descriptor: standardOf(descriptor)}, nil
		}
	}
	var have []string
	for i := range top.Len() {
		have = append(have, string(top.Get(i).FullName()))
	}
	if name == "" {
		return Message{}, fmt.Errorf("name one of the messages of %s: %v", f.root.Path(), have)
	}
	return Message{}, fmt.Errorf("%s has no message %s; it has %v", f.root.Path(), name, have)
}

// Indexes name a message by its position in the file, and in the messages around it.
type Indexes []int

var errIndexes = errors.New("the message indexes behind the schema id are malformed")

// CutIndexes reads the indexes that follow a schema id. A count of zero stands for the first message.
func CutIndexes(data []byte) (Indexes, []byte, error) { return cutIndexes(data, binary.Varint) }

// CutUnsignedIndexes is CutIndexes for numbers without the zigzag encoding.
func CutUnsignedIndexes(data []byte) (Indexes, []byte, error) {
	return cutIndexes(data, func(b []byte) (int64, int) {
		n, size := binary.Uvarint(b)
		return int64(n), size
	})
}

// NoIndexes is CutIndexes for data that has none, and so is the first message.
func NoIndexes(data []byte) (Indexes, []byte, error) { return Indexes{0}, data, nil }

func cutIndexes(data []byte, varint func([]byte) (int64, int)) (Indexes, []byte, error) {
	count, size := varint(data)
	if size <= 0 || count < 0 || count > schema.DepthMax {
		return nil, nil, errIndexes
	}
	data = data[size:]
	indexes := make(Indexes, max(count, 1))
	for i := range count {
		index, size := varint(data)
		if size <= 0 || index < 0 || index != int64(int32(index)) {
			return nil, nil, errIndexes
		}
		indexes[i], data = int(index), data[size:]
	}
	return indexes, data, nil
}

// At finds the message at a position.
func (f *File) At(indexes Indexes) (Message, error) {
	var found protoreflect.MessageDescriptor
	among := f.root.Messages()
	for _, i := range indexes {
		if found = nth(among, i); found == nil {
			break
		}
		among = found.Messages()
	}
	if found == nil {
		return Message{}, fmt.Errorf("the schema has no message at the indexes %v", indexes)
	}
	return Message{file: f, descriptor: standardOf(found)}, nil
}

// nth counts as descriptors do, with the entries of maps. Nobody writes such an entry: then the writer has counted in the text.
func nth(among protoreflect.MessageDescriptors, i int) protoreflect.MessageDescriptor {
	if i >= among.Len() {
		return nil
	}
	if !among.Get(i).IsMapEntry() {
		return among.Get(i)
	}
	declared := make([]protoreflect.MessageDescriptor, among.Len())
	for j := range declared {
		declared[j] = among.Get(j)
	}
	if declared = slices.DeleteFunc(declared, protoreflect.MessageDescriptor.IsMapEntry); i < len(declared) {
		return declared[i]
	}
	return nil
}
