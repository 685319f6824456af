package protofile

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"holdfast/internal/protocol/schema"
)

// rootName stands for the schema in errors.
const rootName = "(schema)"

type parsed struct {
	Linked
	form       []byte
	text       string
	isVerbatim bool
}

func (p *parsed) Form() []byte { return p.form }
func (p *parsed) Text() string { return p.text }

// Parse reads .proto text, or a FileDescriptorProto in base64.
func Parse(s schema.Source) (schema.Parsed, error) {
	p, err := parseSource(s)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Serialize returns the schema as a FileDescriptorProto in base64, with full type names and with values for its options.
func Serialize(s schema.Source) (string, error) {
	p, err := parseSource(s)
	if err != nil {
		return "", err
	}
	file := protodesc.ToFileDescriptorProto(p.Root)
	file.Name = new("default") // what Confluent's clients call a file that is no import
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
	if err != nil {
		return "", fmt.Errorf("the schema cannot be serialized: %w", err)
	}
	return base64.StdEncoding.EncodeToString(raw), nil
}

func parseSource(s schema.Source) (*parsed, error) {
	if strings.TrimSpace(s.Text) == "" {
		return nil, errors.New("the schema is empty; send the text of a .proto file, or its descriptor in base64")
	}
	refs, err := referencesOf(s)
	if err != nil {
		return nil, err
	}
	p, err := parseStrictly(s.Text, refs)
	if err == nil && p.needsPrint {
		p, err = p.printed(refs)
	}
	if err == nil || !s.IsLax {
		return p, err
	}
	linked, err := link(rootName, s.Text, lax, refs.text)
	if err != nil {
		return nil, err
	}
	// Some of it was not understood, so only the same bytes are known to be the same schema.
	return &parsed{Linked: linked, form: []byte("verbatim\n" + s.Text), text: s.Text, isVerbatim: true}, nil
}

func parseStrictly(text string, refs references) (*parsed, error) {
	linked, err := link(rootName, text, strict, refs.text)
	if err != nil {
		return nil, err
	}
	form, err := formOf(linked, asDeclared)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", rootName, err)
	}
	return &parsed{Linked: linked, form: form, text: text}, nil
}

// printed is the same schema with a text that protoc takes. Short names read better, but an inner type can hide what they mean.
func (p *parsed) printed(refs references) (*parsed, error) {
	var failure error
	for _, names := range []spelling{shortNames, fullNames} {
		text, err := printText(p.Linked, names, schema.BytesMax-refs.bytes)
		if err != nil {
			return nil, err
		}
		switch again, err := parseStrictly(text, refs); {
		case err != nil:
			failure = fmt.Errorf("the schema is not valid when it is printed as a .proto file: %w", err)
		case again.needsPrint || !bytes.Equal(again.form, p.form) || !bytes.Equal(GroupIndexes(again), GroupIndexes(p)):
			failure = errors.New("the schema cannot be printed as a .proto file without a loss; register a text that protoc takes")
		default:
			return again, nil
		}
	}
	return nil, failure
}

// references are the files that a schema may import, besides the built-in ones.
type references struct {
	texts map[string]string
	bytes int
}

func referencesOf(s schema.Source) (references, error) {
	if len(s.Imports) > schema.ReferencesMax {
		return references{}, fmt.Errorf("the schema has more than %d references; join some of the files", schema.ReferencesMax)
	}
	refs := references{texts: map[string]string{}}
	for _, imported := range s.Imports {
		refs.bytes += len(imported.Text)
		if other, ok := refs.texts[imported.Name]; ok && other != imported.Text && !s.IsLax {
			return references{}, fmt.Errorf("the references lead to two versions of %q; let all files refer to the same one", imported.Name)
		}
		if !IsBuiltIn(imported.Name) {
			refs.texts[imported.Name] = imported.Text
		}
	}
	if len(s.Text)+refs.bytes > schema.BytesMax {
		return references{}, fmt.Errorf("the schema and its references have more than %d bytes; leave out what is not used",
			schema.BytesMax)
	}
	return refs, nil
}

func (r references) text(name string) (string, error) {
	if text, ok := r.texts[name]; ok {
		return text, nil
	}
	return "", fmt.Errorf("%w among the references; register it, and add a reference with this name", fs.ErrNotExist)
}
