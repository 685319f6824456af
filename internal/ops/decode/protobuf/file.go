package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/internal/protocol/protofile"
	"holdfast/internal/protocol/schema"
)

// Source returns the text of an imported .proto file, or an error that wraps fs.ErrNotExist.
type Source func(name string) (string, error)

// File is a compiled .proto file with its imports. It is safe for concurrent use.
type File struct {
	root  protoreflect.FileDescriptor
	files *protoregistry.Files
	types *dynamicpb.Types
}

// Compile compiles a .proto file and its imports. `text` is either source text or a base64-encoded descriptor.
func Compile(name, text string, imports Source) (*File, error) {
	linked, err := protofile.Link(name, text, protofile.Imports(imports))
	if err != nil {
		return nil, err
	}
	return &File{root: linked.Root, files: linked.Files, types: dynamicpb.NewTypes(linked.Files)}, nil
}

// registeredName is the file name of a schema from a registry, which has no name of its own.
const registeredName = "(schema)"

// CompileSource compiles a schema from a registry, which may import only its references and the built-in files.
func CompileSource(s schema.Source) (*File, error) {
	texts := map[string]string{}
	for _, imported := range s.Imports {
		texts[imported.Name] = imported.Text
	}
	return Compile(registeredName, s.Text, func(name string) (string, error) {
		if text, ok := texts[name]; ok {
			return text, nil
		}
		return "", fmt.Errorf("not among the references: %w", fs.ErrNotExist)
	})
}

// Named returns the message type with the given full name, or with that name in the file's package. An empty name
// selects the file's only top-level message.
func (f *File) Named(name string) (Message, error) {
	found, err := f.find(name)
	if err != nil {
		return Message{}, err
	}
	return Message{file: f, descriptor: standardOf(found)}, nil
}

func (f *File) find(name string) (protoreflect.MessageDescriptor, error) {
	top := f.root.Messages()
	if name == "" && top.Len() == 1 {
		return top.Get(0), nil
	}
	for _, full := range []string{strings.TrimPrefix(name, "."), string(f.root.Package()) + "." + name} {
		// The error is ignored; found is nil if there is no match. A package's dashes are linked as underscores.
		found, _ := f.files.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(full, "-", "_")))
		if descriptor, ok := found.(protoreflect.MessageDescriptor); ok {
			return descriptor, nil
		}
	}
	var have []string
	for i := range top.Len() {
		have = append(have, string(top.Get(i).FullName()))
	}
	file := strings.Replace(f.root.Path(), registeredName, "the schema", 1)
	if name == "" {
		return nil, fmt.Errorf("name one of the messages of %s: %v", file, have)
	}
	return nil, fmt.Errorf("%s has no message %s; it has %v. Name a nested message as Outer.Inner", file, name, have)
}

// Indexes identifies a message type by its position in the .proto file, with one index per nesting level.
type Indexes []int

var errIndexes = errors.New("the message indexes behind the schema id are malformed")

// CutIndexes parses the message indexes that follow a schema id, and returns them with the remaining data. A count
// of zero selects the first message.
func CutIndexes(data []byte) (Indexes, []byte, error) { return cutIndexes(data, binary.Varint) }

// CutUnsignedIndexes is like CutIndexes, for varints without zigzag encoding.
func CutUnsignedIndexes(data []byte) (Indexes, []byte, error) {
	return cutIndexes(data, func(b []byte) (int64, int) {
		n, size := binary.Uvarint(b)
		return int64(n), size
	})
}

// NoIndexes is like CutIndexes, for data without message indexes. It selects the first message and consumes
// nothing.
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

// At returns the message type that the indexes select.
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

// nth returns the message type at index i, counting the synthetic map entry types as descriptors do. Serializers
// never write a map entry, so if the index selects one, the serializer must have counted only the declared
// messages, and nth does the same.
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
