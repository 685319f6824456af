package schema

import "errors"

// The bounds of one schema, together with all that it refers to.
const (
	BytesMax      = 1 << 20
	ReferencesMax = 100
	DepthMax      = 100
)

// Source is what a format parses.
type Source struct {
	Text string
	// Imports are the schemas that it refers to, directly or not. Each comes behind those that it refers to. A name that stands
	// twice has two different texts.
	Imports []Import
	// IsLax is for a schema that some registry has taken already: what does not hinder reading records is let through.
	IsLax bool
}

// Import is a schema under the name by which another one knows it.
type Import struct{ Name, Text string }

// Parsed is a valid schema of any format. It is immutable.
type Parsed interface {
	// Form is equal for two schemas that are the same. It leaves the imports' contents out. Ids are made of it, so it never changes.
	Form() []byte
	// Text is how the schema is stored and answered. Parsed again, it has the same Form.
	Text() string
	// Reads notes in c why this schema cannot read all that a writer of the same format allows.
	Reads(writer Parsed, c *Comparison)
}

// Finding is one reason why a reader cannot read what a writer allows.
type Finding struct {
	Kind string `json:"kind"` // a code, such as TYPE_MISMATCH
	Path string `json:"path"` // where, in the names of the schema
	Text string `json:"text"` // what is wrong and what would help, with the words "the reader" and "the writer"
}

const (
	stepsMax    = 2_000_000
	findingsMax = 20
)

// ErrTooComplex says that a comparison was given up. That is no verdict.
var ErrTooComplex = errors.New("the schemas are too complex to be compared in 2,000,000 steps")

// Comparison bounds the work of comparing schemas, and collects what is found. The zero value is ready.
type Comparison struct {
	// IsLenient lets an open object of JSON Schema get and lose optional properties.
	IsLenient bool
	Findings  []Finding
	steps     int
}

// Step counts a small, constant amount of work. Once it is false, the caller returns.
func (c *Comparison) Step() bool {
	c.steps++
	return c.steps <= stepsMax
}

// Note keeps the first findings.
func (c *Comparison) Note(f Finding) {
	if len(c.Findings) < findingsMax {
		c.Findings = append(c.Findings, f)
	}
}

// Err is ErrTooComplex if the steps ran out.
func (c *Comparison) Err() error {
	if c.steps > stepsMax {
		return ErrTooComplex
	}
	return nil
}
