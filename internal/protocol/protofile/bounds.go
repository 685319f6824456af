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
	// filesMax bounds the files that one file imports, directly or not.
	filesMax = 1000
	// nameMax bounds a name. The full name of a message or an enum is copied into everything inside it.
	nameMax = 512
	// partsMax bounds the punctuation of a text and the values of a descriptor: each is a byte or two, and hundreds in memory.
	partsMax = 200_000
	// membersMax bounds the fields of a message and the values of an enum, which the libraries search one by one.
	membersMax = 10_000
	// searchesMax bounds how often linking may look for a name in a file.
	searchesMax = 20_000_000
	// membersPerSearch is how many members are passed in the time of one such search.
	membersPerSearch = 10
	// namesBytesMax bounds the full names of a file together, each taken to be as long as the longest.
	namesBytesMax = 16 << 20
	// faultsMax bounds the faults that lax linking passes over: to place one, the linker reads its whole line.
	faultsMax = 100
	// indexedMax bounds the parts that are indexed to link imports: for each file, the linker indexes all its imports anew.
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

// weightAt is what a part counts for. The libraries copy the path to a part, and print it once for each level around it.
func weightAt(depth int) int { return 1 + depth*depth/32 }

// checkText counts brackets and other punctuation, outside of comments and strings.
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

// countValues counts the fields in an encoded message. It stops at what Unmarshal refuses.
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

// extent is what the time to link a file depends on.
type extent struct {
	parts   int
	names   int // that must be found in some file
	words   int // in options; each may name a member
	members int // of the largest message or enum
}

// checkDeclarations holds a file to the bounds, and measures it.
func checkDeclarations(file *descriptorpb.FileDescriptorProto) (e extent, err error) {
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

// eachPart visits a part of a FileDescriptorProto and all that is inside it, but for the values of custom options.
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
