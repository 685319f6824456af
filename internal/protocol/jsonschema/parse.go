package jsonschema

import (
	"fmt"
	"slices"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"holdfast/internal/protocol/schema"
)

type parsed struct {
	form, text string
	root       *node
}

// builder makes the nodes of a schema and its imports.
type builder struct {
	nodes      []*node
	built      map[*value]*node
	scopes     map[*value]*scope
	refs       []reference
	names, ids addresses // of all documents
	metas      map[draft]*library.Schema
	whole      digest // of all documents
	err        error  // the first one
}

// Parse checks a JSON Schema. It resolves references only within the source.
func Parse(s schema.Source) (schema.Parsed, error) {
	size := len(s.Text)
	for _, i := range s.Imports {
		size += len(i.Text)
	}
	if size > schema.BytesMax || len(s.Imports) > schema.ReferencesMax {
		return nil, fmt.Errorf("the schema has %d bytes in all and %d references; the limits are %d and %d",
			size, len(s.Imports), schema.BytesMax, schema.ReferencesMax)
	}
	d := decoder{isLax: s.IsLax}
	top, err := d.decode("", s.Text)
	if err != nil {
		return nil, err
	}
	p := &parsed{form: top.form(), text: d.text}
	b := builder{
		built: map[*value]*node{}, scopes: map[*value]*scope{}, metas: map[draft]*library.Schema{},
		names: addresses{}, ids: addresses{}, whole: digest{}.with(p.form),
	}
	d.isLax = true // imports are registered already
	imports := make([]*value, len(s.Imports))
	for at, i := range s.Imports {
		if imports[at], err = d.decode(i.Name, i.Text); err != nil {
			return nil, fmt.Errorf("reference %s: %w", quote(i.Name), err)
		}
		b.whole = b.whole.with(i.Name).with(imports[at].form())
	}
	p.root = b.buildDocument(top, nowhere, s.IsLax)
	for at := 0; at < len(imports) && b.err == nil; at++ {
		b.buildImport(s.Imports[at].Name, imports[at], b.scopes[top].base)
	}
	for at := 0; at < len(b.refs) && b.err == nil; at++ { // linking may find more
		b.link(b.refs[at])
	}
	if b.err != nil {
		return nil, b.err
	}
	if err := checkCircles(b.nodes); err != nil {
		if !s.IsLax {
			return nil, err
		}
		p.root = &node{place: top.place, kinds: allKinds}
		p.root.rule("$ref", allKinds).mark(string(b.whole[:]))
	}
	return p, nil
}

func (b *builder) fail(at *value, format string, args ...any) {
	if b.err == nil {
		b.err = fmt.Errorf("at %s: %s", quote(at.place.String()), fmt.Sprintf(format, args...))
	}
}

// Form is JSON with sorted keys, and with one spelling for each string and number.
func (p *parsed) Form() []byte { return []byte(p.form) }

// Text is what the user wrote, without white space.
func (p *parsed) Text() string { return p.text }

// Reads notes nothing only if every value that is valid for the writer is valid for p, or if the steps run out.
func (p *parsed) Reads(writer schema.Parsed, c *schema.Comparison) {
	w, ok := writer.(*parsed)
	if !ok {
		c.Note(schema.Finding{Kind: typeMismatch, Path: "#", Text: "the reader is a JSON Schema, and the writer is not"})
		return
	}
	found := newChecker(c).covers(p.root, w.root)
	if c.Err() != nil {
		return
	}
	var noted []schema.Finding
	for _, f := range found {
		if worded := f.worded(); !slices.Contains(noted, worded) {
			noted = append(noted, worded)
			c.Note(worded)
		}
	}
}
