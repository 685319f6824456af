package schema

import "errors"

// The size limits for one schema together with all the schemas that it references.
const (
	BytesMax      = 1 << 20
	ReferencesMax = 100
	DepthMax      = 100
)

// Source is the input to the Avro, Protobuf and JSON Schema parsers: a schema's text and its imports.
type Source struct {
	Text string
	// Imports are the schemas that Text references, directly or indirectly. Each import comes after the imports
	// that it references. A name appears twice only if it has two different texts.
	Imports []Import
	// IsLax makes the parser tolerate errors that do not prevent decoding records. It is for schemas that some
	// registry has already accepted.
	IsLax bool
}

// Import is the text of a referenced schema, with the name by which the referencing schema imports it.
type Import struct{ Name, Text string }

// Parsed is a parsed, valid schema in any of the supported formats. It is immutable.
type Parsed interface {
	// Form returns the canonical form, which is equal for equivalent schemas. It excludes the contents of imports.
	// Schema ids are derived from it, so it must never change.
	Form() []byte
	// Text returns the text that the registry stores and sends to clients. Parsing this text again gives the same
	// Form.
	Text() string
	// Reads records in c each reason why this schema cannot read all data that `writer` allows. Both schemas should
	// have the same format.
	Reads(writer Parsed, c *Comparison)
}

// Finding is one reason why a reader schema cannot read data that a writer schema allows.
type Finding struct {
	Kind string `json:"kind"` // Kind is a code such as TYPE_MISMATCH.
	Path string `json:"path"` // Path locates the problem, using the schema's own names.
	// Text describes the problem and a possible fix. It calls the two schemas "the reader" and "the writer".
	Text string `json:"text"`
}

const (
	stepsMax    = 2_000_000
	findingsMax = 20
)

// ErrTooComplex means that a compatibility check exceeded its step limit. The schemas may or may not be compatible.
var ErrTooComplex = errors.New("the schemas are too complex to be compared in 2,000,000 steps")

// Comparison limits the work of one compatibility check, and collects its findings. The zero value is ready to use.
type Comparison struct {
	// IsLenient allows optional properties to be added to or removed from a JSON Schema object that permits
	// additional properties.
	IsLenient bool
	Findings  []Finding
	steps     int
}

// Step counts a small, constant amount of work. It returns false once the step limit is exceeded, and the caller
// must then stop.
func (c *Comparison) Step() bool {
	c.steps++
	return c.steps <= stepsMax
}

// Note records a finding. Findings beyond the first findingsMax are discarded.
func (c *Comparison) Note(f Finding) {
	if len(c.Findings) < findingsMax {
		c.Findings = append(c.Findings, f)
	}
}

// Err returns ErrTooComplex if the step limit was exceeded, and nil otherwise.
func (c *Comparison) Err() error {
	if c.steps > stepsMax {
		return ErrTooComplex
	}
	return nil
}
