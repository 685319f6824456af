package protofile

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"holdfast/internal/protocol/schema"
)

const (
	// filesMax limits the number of files that a .proto file imports, directly or indirectly.
	filesMax = 1000
	// nameMax limits the length of a name in bytes. The limit matters because the full name of a message or enum is
	// copied into every declaration inside it.
	nameMax = 512
	// partsMax limits the punctuation marks in .proto text, and the values in a descriptor. Each takes one or two
	// bytes of input, but hundreds of bytes of memory once parsed.
	partsMax = 200_000
	// membersMax limits the fields of a message and the values of an enum, because the Protobuf libraries search
	// these lists linearly.
	membersMax = 10_000
	// searchesMax limits the estimated number of times that the linker looks up a name in a file.
	searchesMax = 20_000_000
	// membersPerSearch is the number of fields or enum values whose linear scan costs as much as one name lookup in
	// a file.
	membersPerSearch = 10
	// namesBytesMax limits the total size of all full names in a file. The estimate assumes that every name is as
	// long as the longest.
	namesBytesMax = 16 << 20
	// linkErrorsMax limits the errors that lax linking tolerates. Each error is costly, because the linker reads
	// the whole source line to compute the error's position.
	linkErrorsMax = 100
	// indexedMax limits the total number of descriptor elements that the linker indexes for imported files. The
	// linker indexes all imports of each file again.
	indexedMax = 500_000
)

var (
	errTooDeep      = fmt.Errorf("it has more than %d levels of nesting; declare the inner parts side by side", schema.DepthMax)
	errLongName     = fmt.Errorf("it has a name of more than %d bytes; shorten it", nameMax)
	errLongNames    = fmt.Errorf("its full names could have more than %d bytes together; shorten the longest", namesBytesMax)
	errManyParts    = fmt.Errorf("it has more than %d parts; split it", partsMax)
	errManyMembers  = fmt.Errorf("a message or an enum has more than %d members; split it", membersMax)
	errManySearches = fmt.Errorf("its names could take more than %d steps to find; use fewer imports or options", searchesMax)
)

// weightAt returns how much an element at the given nesting depth counts toward partsMax. Deep elements cost more,
// because the libraries copy the path to each element, and print the element once for each enclosing level.
func weightAt(depth int) int { return 1 + depth*depth/32 }

// checkText returns an error if .proto text is nested too deeply or has too many elements. It estimates both from
// the brackets and other punctuation outside comments and strings.
func checkText(text string) error {
	depth, parts := 0, 0
	for i := 0; i < len(text); i++ {
		if strings.IndexByte(`{[<(;,.:="'`, text[i]) >= 0 {
			parts += weightAt(depth)
		}
		switch c := text[i]; {
		case c == '{' || c == '[' || c == '<':
			depth++
		case c == '}' || c == ']' || c == '>':
			depth = max(depth-1, 0)
		case c == '"' || c == '\'':
			for i++; i < len(text) && text[i] != c && text[i] != '\n'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case strings.HasPrefix(text[i:], "//"):
			comment, _, _ := strings.Cut(text[i:], "\n")
			i += len(comment)
		case strings.HasPrefix(text[i:], "/*"):
			comment, _, _ := strings.Cut(text[i+2:], "*/")
			i += len("/*") + len(comment) + len("*")
		}
		if depth > schema.DepthMax {
			return errTooDeep
		}
	}
	if parts > partsMax {
		return errManyParts
	}
	return nil
}

// countValues counts the fields in an encoded message, including those of nested messages. It stops at data that
// Unmarshal would reject.
func countValues(of protoreflect.MessageDescriptor, data []byte, depth int) (count int) {
	for len(data) > 0 && depth <= schema.DepthMax {
		number, wire, size := protowire.ConsumeField(data)
		if size < 0 {
			break
		}
		if field := of.Fields().ByNumber(number); field != nil && field.Message() != nil && wire == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(data)
			body, _ := protowire.ConsumeBytes(data[tag:])
			count += countValues(field.Message(), body, depth+1)
		}
		count, data = count+1, data[size:]
	}
	return count
}

// fileStats holds the counts that determine how long a .proto file takes to link.
type fileStats struct {
	parts   int
	names   int // names counts the names that the linker must resolve.
	words   int // words counts the words in options. Each word may name a field or an enum value.
	members int // members is the number of fields or values of the largest message or enum.
}

// checkDeclarations checks a file descriptor against the size limits, and returns the counts from which its link
// time is estimated.
func checkDeclarations(file *descriptorpb.FileDescriptorProto) (e fileStats, err error) {
	longest := len(file.GetPackage()) + longestName(file.MessageType, file.EnumType)
	if longest > nameMax {
		return e, errLongName
	}
	eachPart(file.ProtoReflect(), func(part protoreflect.Message) {
		if named, ok := part.Interface().(interface{ GetName() string }); ok && part.Interface() != file && len(named.GetName()) > nameMax {
			err = errLongName
		}
		e.parts++
		switch p := part.Interface().(type) {
		case *descriptorpb.DescriptorProto:
			e.members = max(e.members, len(p.Field)+len(p.ExtensionRange))
		case *descriptorpb.EnumDescriptorProto:
			e.members = max(e.members, len(p.Value))
		case *descriptorpb.FieldDescriptorProto:
			if p.TypeName != nil || p.Extendee != nil {
				e.names++
			}
		case *descriptorpb.MethodDescriptorProto:
			e.names += 2
		case *descriptorpb.UninterpretedOption:
			e.words += len(p.Name) + strings.Count(p.GetAggregateValue(), " ")
			e.names += len(p.Name) + strings.Count(p.GetAggregateValue(), "[")
			if len(p.Name) > schema.DepthMax {
				err = errTooDeep
			}
		}
	})
	switch {
	case e.members > membersMax:
		return e, errManyMembers
	case e.parts*longest > namesBytesMax:
		return e, errLongNames
	}
	return e, err
}

func longestName(messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto) (longest int) {
	for _, m := range messages {
		longest = max(longest, len(".")+len(m.GetName())+longestName(m.NestedType, m.EnumType))
	}
	for _, e := range enums {
		longest = max(longest, len(".")+len(e.GetName()))
	}
	return longest
}

// eachPart calls `visit` for an element of a FileDescriptorProto and for all nested elements, except the values of
// custom options.
func eachPart(part protoreflect.Message, visit func(protoreflect.Message)) {
	visit(part)
	for field, value := range part.Range {
		switch {
		case field.Message() == nil || field.IsExtension():
		case field.IsList():
			for inner := range all(value.List()) {
				eachPart(inner.Message(), visit)
			}
		default:
			eachPart(value.Message(), visit)
		}
	}
}
