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

// builder builds the nodes of a JSON Schema and of its imports.
type builder struct {
	nodes        []*node
	built        map[*value]*node
	scopes       map[*value]*scope
	documents    []*value // documents holds the schema, followed by its imports.
	refs         []reference
	targets      map[*value]*node // targets maps each $ref that was resolved to its subschema.
	names, ids   addresses        // names and ids index all documents, by reference name and by $id.
	metas        map[draft]*library.Schema
	sourceDigest digest // sourceDigest is a digest of the schema and all of its imports.
	err          error  // err is the first error that occurred.
}

// Parse parses and validates a JSON Schema. A $ref is resolved only within the schema and its imports, and is never
// fetched.
func Parse(s schema.Source) (schema.Parsed, error) {
	b := newBuilder()
	p, err := b.parse(s)
	if err != nil {
		return nil, err
	}
	return p, nil
}

func newBuilder() *builder {
	return &builder{
		built: map[*value]*node{}, scopes: map[*value]*scope{}, targets: map[*value]*node{}, metas: map[draft]*library.Schema{},
		names: addresses{}, ids: addresses{},
	}
}

func (b *builder) parse(s schema.Source) (*parsed, error) {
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
	b.sourceDigest = digest{}.with(p.form)
	d.isLax = true // Imports are parsed leniently, because they are already registered.
	imports := make([]*value, len(s.Imports))
	for at, i := range s.Imports {
		if imports[at], err = d.decode(i.Name, i.Text); err != nil {
			return nil, fmt.Errorf("reference %s: %w", quote(i.Name), err)
		}
		b.sourceDigest = b.sourceDigest.with(i.Name).with(imports[at].form())
	}
	b.documents = append([]*value{top}, imports...)
	p.root = b.buildDocument(top, defaultBase, s.IsLax)
	for at := 0; at < len(imports) && b.err == nil; at++ {
		b.buildImport(s.Imports[at].Name, imports[at], b.scopes[top].base)
	}
	for at := 0; at < len(b.refs) && b.err == nil; at++ { // Resolving a reference can append more references to b.refs.
		b.link(b.refs[at])
	}
	if b.err != nil {
		return nil, b.err
	}
	if err := checkCycles(b.nodes); err != nil {
		if !s.IsLax {
			return nil, err
		}
		p.root = &node{place: top.place, kinds: allKinds}
		p.root.rule("$ref", allKinds).mark(string(b.sourceDigest[:]))
	}
	return p, nil
}

func (b *builder) fail(at *value, format string, args ...any) {
	if b.err == nil {
		b.err = fmt.Errorf("at %s: %s", quote(at.place.String()), fmt.Sprintf(format, args...))
	}
}

// Form returns the schema's canonical form: JSON with sorted keys and normalized strings and numbers.
func (p *parsed) Form() []byte { return []byte(p.form) }

// Text returns the schema as the user wrote it, with insignificant white space removed.
func (p *parsed) Text() string { return p.text }

// Reads records in c why this schema may reject values that are valid for `writer`. It records nothing only if
// every such value is provably accepted, or if the step limit is exceeded.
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
		if worded := f.format(); !slices.Contains(noted, worded) {
			noted = append(noted, worded)
			c.Note(worded)
		}
	}
}
