package avsc

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

// The kinds of incompatibility that the check reports. All except the last have the same name in Apache Avro.
const (
	typeMismatch   = "TYPE_MISMATCH"
	nameMismatch   = "NAME_MISMATCH"
	sizeMismatch   = "FIXED_SIZE_MISMATCH"
	missingSymbols = "MISSING_ENUM_SYMBOLS"
	missingBranch  = "MISSING_UNION_BRANCH"
	missingDefault = "READER_FIELD_MISSING_DEFAULT_VALUE"
	ambiguousAlias = "AMBIGUOUS_FIELD_ALIAS"
)

// stepsPerPair is the number of steps charged for queueing a pair of types, so that the step limit also bounds
// memory.
const stepsPerPair = 10

type pair struct{ reader, writer *Type }

// resolver checks whether a reader schema can read a writer schema, and compares each pair of named types once. It
// uses a queue instead of recursion, because two recursive record types can produce a very long chain of pairs.
type resolver struct {
	comparison *schema.Comparison
	queue      []pair
	isQueued   map[pair]bool
	at         location // at is the location in the reader schema that is being compared.
	isStopped  bool     // isStopped is true once the step limit or the maximum number of findings is reached.
}

// Reads applies Avro's schema resolution rules, and records in c each reason why this schema cannot read data
// written with `writer`.
func (p *parsed) Reads(writer schema.Parsed, c *schema.Comparison) {
	r := resolver{comparison: c, isQueued: map[pair]bool{}}
	w, ok := writer.(*parsed)
	if !ok {
		r.notef(typeMismatch, "the reader is an Avro schema, and the writer is not")
		return
	}
	r.resolve(p.root, w.root)
}

// resolve compares two root types, and leaves every pair of named types that it has matched in the queue.
func (r *resolver) resolve(reader, writer *Type) {
	r.compare(reader, writer)
	for i := 0; i < len(r.queue) && !r.isStopped; i++ {
		r.compareDefinitions(r.queue[i].reader, r.queue[i].writer)
	}
}

func (r *resolver) spend(steps int) bool {
	for ; steps > 0 && !r.isStopped; steps-- {
		r.isStopped = !r.comparison.Step()
	}
	return !r.isStopped
}

func (r *resolver) notef(kind, format string, args ...any) {
	if r.isStopped {
		return // The comparison was cut short, so this finding could be wrong.
	}
	before := len(r.comparison.Findings)
	r.comparison.Note(schema.Finding{Kind: kind, Path: cmp.Or(r.at.String(), "/"), Text: fmt.Sprintf(format, args...)})
	r.isStopped = len(r.comparison.Findings) == before
}

func (r *resolver) compare(reader, writer *Type) {
	switch {
	case !r.spend(1):
	case writer.Kind == Union:
		for _, branch := range writer.Branches {
			r.compare(reader, branch)
		}
	case reader.Kind == Union:
		if branch := r.pickBranch(reader, writer); branch != nil {
			r.compare(branch, writer)
		} else {
			r.notef(missingBranch, "the writer can write %s, and the reader's union has no branch for it: add one", writer.describe())
		}
	case r.match(reader, writer) == noMatch:
		r.noteMismatch(reader, writer)
	case reader.Element != nil:
		r.compare(reader.Element, writer.Element)
	case reader.isNamed() && !r.isQueued[pair{reader, writer}] && r.spend(stepsPerPair):
		r.isQueued[pair{reader, writer}] = true
		r.queue = append(r.queue, pair{reader, writer})
	}
}

func (r *resolver) noteMismatch(reader, writer *Type) {
	if reader.Kind == writer.Kind {
		r.notef(nameMismatch, "the writer's %s is called %q in the reader: keep the name, or give the reader's type the alias %q",
			writer.describe(), reader.name, writer.name.spell(reader.name.space))
		return
	}
	r.notef(typeMismatch, "the writer can write %s, which the reader cannot read as %s: keep the type, or give the reader a union of both",
		writer.describe(), reader.describe())
}

// match rates how well a reader type corresponds to a writer type by kind and name, ignoring their contents. A
// higher value is a better match.
type match uint8

const (
	noMatch    match = iota
	looseMatch       // looseMatch is a type promotion, such as int to long, or the same short name in another namespace.
	aliasMatch
	exactMatch
)

// promotions maps a writer's kind to the other kinds that a reader may read it as (Avro's type promotion).
var promotions = map[Kind][]Kind{Int: {Long, Float, Double}, Long: {Float, Double}, Float: {Double}, String: {Bytes}, Bytes: {String}}

func (r *resolver) match(reader, writer *Type) match {
	switch {
	case slices.Contains(promotions[writer.Kind], reader.Kind):
		return looseMatch
	case reader.Kind != writer.Kind:
		return noMatch
	case reader.name == writer.name:
		return exactMatch
	case r.spend(len(reader.aliases)) && slices.Contains(reader.aliases, writer.name):
		return aliasMatch
	case reader.name.short == writer.name.short:
		return looseMatch
	}
	return noMatch
}

// pickBranch returns the first of the union's branches that best match the writer's type, or nil if none matches.
// An Avro reader does not try another branch if this branch fails.
func (r *resolver) pickBranch(union, writer *Type) (picked *Type) {
	best := noMatch
	for i := 0; i < len(union.Branches) && best != exactMatch && r.spend(1); i++ {
		if m := r.match(union.Branches[i], writer); m > best {
			best, picked = m, union.Branches[i]
		}
	}
	return picked
}

func (r *resolver) compareDefinitions(reader, writer *Type) {
	r.at = location{owner: reader.name}
	switch {
	case reader.Kind == Record:
		for i := 0; i < len(reader.Fields) && !r.isStopped; i++ {
			r.compareField(reader.Fields[i], writer)
		}
	case reader.Kind == Enum:
		r.compareSymbols(reader, writer)
	case reader.Size != writer.Size:
		r.notef(sizeMismatch, "the writer's fixed has %s, and the reader's has %d: keep the size",
			units.Plural(writer.Size, "byte"), reader.Size)
	}
}

// position returns the index of the record field or enum symbol named `word` in t, and whether it exists.
func (r *resolver) position(t *Type, word string) (int, bool) {
	r.spend(1 + len(word)/bytesPerStep)
	at, has := t.positions[word]
	return at, has
}

func (r *resolver) compareSymbols(reader, writer *Type) {
	if reader.enumDefault != nil {
		if _, has := r.position(reader, *reader.enumDefault); has {
			return
		}
	}
	for _, symbol := range writer.Symbols {
		if _, has := r.position(reader, symbol); !has {
			r.notef(missingSymbols, "the writer can write the symbol %.80q, which the reader lacks: "+
				"add it, or give the reader's enum a default", symbol)
		}
	}
}

func (r *resolver) compareField(f *Field, writer *Type) {
	r.at.field = f.Name
	at, isWritten := r.position(writer, f.Name)
	for _, alias := range f.aliases {
		other, has := r.position(writer, alias)
		if has && isWritten && other != at {
			r.notef(ambiguousAlias, "the reader's field matches both %q and %q of the writer: remove an alias",
				writer.Fields[at].Name, alias)
			return
		}
		if has {
			at, isWritten = other, true
		}
	}
	switch {
	case isWritten:
		r.compare(f.Type, writer.Fields[at].Type)
	case !f.hasDefault:
		r.notef(missingDefault, "the reader has the field %q, which the writer lacks: give it a default", f.Name)
	case f.defaultFit != usable:
		r.notef(missingDefault, "the reader has the field %q, which the writer lacks, and its default does not fit its type: "+
			"correct the default", f.Name)
	}
}
