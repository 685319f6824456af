package jsonschema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/protocol/schema"
)

// The kinds of incompatibility that the checker reports.
const (
	typeMismatch    = "TYPE_MISMATCH"
	valueMissing    = "ENUM_VALUE_MISSING"
	boundNarrowed   = "BOUND_NARROWED"
	patternChanged  = "PATTERN_CHANGED"
	constraintAdded = "CONSTRAINT_ADDED"
	requiredAdded   = "REQUIRED_PROPERTY_ADDED"
	propertyAdded   = "PROPERTY_ADDED_TO_OPEN_OBJECT"
	propertyMissing = "PROPERTY_MISSING_IN_CLOSED_OBJECT"
	objectClosed    = "OBJECT_CLOSED"
	branchMissing   = "BRANCH_MISSING"
	branchesOverlap = "BRANCHES_OVERLAP"
	keywordChanged  = "KEYWORD_CHANGED"
)

const (
	findingsMax   = 20
	shownBytesMax = 200
)

// finding is one reason why a compatibility proof failed. Its message is formatted lazily, because most findings
// come from union branches that were tried and discarded.
type finding struct {
	kind   string
	reader *node
	text   string
	args   []any
}

// findings lists the reasons why a compatibility proof failed. It is nil if the proof succeeded.
type findings []*finding

// unproved is a failure without a message. It is returned where the result is never shown to the user.
var unproved = findings{{}}

func find(kind string, reader *node, text string, args ...any) findings {
	return findings{{kind, reader, text, args}}
}

func (f findings) and(more findings) findings {
	if f == nil {
		return more
	}
	for _, m := range more {
		if len(f) < findingsMax && !slices.Contains(f, m) {
			f = append(slices.Clip(f), m) // Copy before appending, because cached proofs share these slices.
		}
	}
	return f
}

func (f *finding) format() schema.Finding {
	args := make([]any, len(f.args))
	for at, arg := range f.args {
		switch arg := arg.(type) {
		case string:
			args[at] = quote(arg)
		case *place:
			args[at] = quote(arg.String())
		default:
			args[at] = arg
		}
	}
	return schema.Finding{Kind: f.kind, Path: f.reader.place.String(), Text: fmt.Sprintf(f.text, args...)}
}

func (k kinds) String() string {
	return map[kinds]string{
		nullKind: "null", booleanKind: "booleans", integerKind: "integers", fractionKind: "numbers with a fraction",
		numberKinds: "numbers", stringKind: "strings", arrayKind: "arrays", objectKind: "objects",
	}[k]
}

func (v *value) String() string {
	switch {
	case v.is(numberKinds):
		digits, _ := v.number().FloatPrec()
		return clip(v.number().FloatString(digits))
	case v.isString():
		return quote(v.text)
	case v.is(arrayKind | objectKind):
		return quote(v.form())
	}
	return v.text
}

func (v variant) String() string {
	if v.value != nil {
		return v.value.String()
	}
	for _, n := range slices.Backward(v.parts) {
		if n.place != nil {
			return fmt.Sprintf("the %s of its %s", v.kinds, quote(n.place.String()))
		}
	}
	return v.kinds.String()
}

func clip(s string) string {
	if len(s) > shownBytesMax {
		s = s[:shownBytesMax] + "..."
	}
	return strings.ToValidUTF8(s, "?")
}

func quote(s string) string { return strconv.Quote(clip(s)) }
