package protobuf

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// nestingMax bounds the brackets of a file, since the parser's results are walked by recursion.
const nestingMax = 100

// parse reads the text of a file, or its descriptor in base64.
//
// It is lenient where registries are: custom options are not resolved, and a map may be spelled out as a message with
// the option map_entry, which protoc refuses.
func parse(name, text string) (*descriptorpb.FileDescriptorProto, error) {
	if raw, err := base64.StdEncoding.DecodeString(text); err == nil {
		file := &descriptorpb.FileDescriptorProto{}
		if err := (proto.UnmarshalOptions{RecursionLimit: nestingMax}).Unmarshal(raw, file); err != nil {
			return nil, fmt.Errorf("%s is neither the text of a .proto file nor a descriptor: %w", name, err)
		}
		file.Name = &name
		return file, prune(file)
	}
	if nesting(text) > nestingMax {
		return nil, fmt.Errorf("%s has more than %d levels of nesting", name, nestingMax)
	}
	errs := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, strings.NewReader(text), errs)
	if err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(tree, false, errs)
	if err != nil {
		return nil, err
	}
	if err := prune(result.FileDescriptorProto()); err != nil {
		return nil, err
	}
	if _, err := options.InterpretUnlinkedOptions(result); err != nil {
		return nil, err
	}
	return result.FileDescriptorProto(), nil
}

// nameMax bounds the full name of a message or an enum, which is copied into everything inside it.
const nameMax = 512

// prune drops what no record depends on, and refuses long names.
func prune(file *descriptorpb.FileDescriptorProto) error {
	file.Service, file.SourceCodeInfo = nil, nil
	if len(file.GetPackage())+longestName(file.MessageType, file.EnumType) > nameMax {
		return fmt.Errorf("%s has a name of more than %d bytes", file.GetName(), nameMax)
	}
	return nil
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

// nesting is how deep the brackets go, outside of comments and strings.
func nesting(text string) (deepest int) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '{' || c == '[' || c == '<':
			depth++
			deepest = max(deepest, depth)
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
	}
	return deepest
}
