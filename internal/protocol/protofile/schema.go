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

// rootName is the file name that error messages use for the schema being parsed.
const rootName = "(schema)"

type parsed struct {
	Linked
	form       []byte
	text       string
	isVerbatim bool
}

func (p *parsed) Form() []byte { return p.form }
func (p *parsed) Text() string { return p.text }

// Parse parses and validates a Protobuf schema, given as .proto text or as a base64-encoded FileDescriptorProto.
func Parse(s schema.Source) (schema.Parsed, error) {
	p, err := parseSource(s)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Serialize returns the schema as a base64-encoded FileDescriptorProto, with full type names and interpreted
// options.
func Serialize(s schema.Source) (string, error) {
	p, err := parseSource(s)
	if err != nil {
		return "", err
	}
	file := protodesc.ToFileDescriptorProto(p.Root)
	file.Name = new("default") // Confluent's clients use this file name for a schema that is not an import.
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
	// Parts of the schema were not understood, so its canonical form is its exact text. Only an identical text
	// counts as the same schema.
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

// printed returns the same schema with newly printed text that protoc accepts. It tries short type names first,
// which are more readable, and falls back to full names, because a nested type can shadow a short name.
func (p *parsed) printed(refs references) (*parsed, error) {
	var failure error
	for _, names := range []spelling{shortNames, fullNames} {
		if names == shortNames && p.importsDashedPackage() {
			continue // A short name may begin in the middle of a package, where its dashes would not be restored.
		}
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

// references holds the files that a schema may import in addition to the built-in files.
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
