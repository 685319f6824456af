package jsonschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"holdfast/internal/protocol/schema"
)

const (
	// validatorNodesMax limits the subschemas of a Validator, because the library's compile time is quadratic in them.
	validatorNodesMax = 5000
	// A validation may apply validationStepsMin subschemas, plus validationStepsPerByte for each byte of the document.
	// Without a limit, nested unions could take exponential time.
	validationStepsMin, validationStepsPerByte = 200_000, 2
)

var errManySteps = errors.New("validating it takes too many steps; simplify the unions of the schema")

// Validator validates JSON documents against a schema. It does not check "format", nor a "pattern" that Go cannot
// compile. It is not safe for concurrent use.
type Validator struct {
	root      *library.Schema
	stepsLeft int
}

// Violation says where and why a document is not valid.
type Violation struct {
	Path []string // Path lists the property names and array indexes that lead to the invalid value.
	Text string
}

func (v *Violation) Error() string { return v.Text }

// NewValidator compiles a schema that a registry has accepted. A $ref is resolved as by Parse, and is never fetched.
func NewValidator(s schema.Source) (*Validator, error) {
	b := newBuilder()
	s.IsLax = true
	if _, err := b.parse(s); err != nil {
		return nil, err
	}
	if len(b.nodes) > validatorNodesMax {
		return nil, fmt.Errorf("it has more than %d subschemas, which is too many to validate records", validatorNodesMax)
	}
	c := library.NewCompiler()
	c.UseLoader(nil)
	c.DefaultDraft(library.Draft7)
	c.UseRegexpEngine(compileOrMatchAll)
	for _, document := range b.documents {
		if err := c.AddResource(b.addressOf(document.place), b.export(document)); err != nil {
			return nil, err
		}
	}
	root, err := c.Compile(b.addressOf(b.documents[0].place))
	if err != nil {
		return nil, err
	}
	v := &Validator{root: root}
	// The library cannot be interrupted, but it checks a subschema's format before it descends. So every subschema
	// gets a format that counts the steps.
	counter := &library.Format{Name: "step", Validate: v.step}
	for _, n := range b.nodes {
		if compiled, err := c.Compile(b.addressOf(n.place)); err == nil { // The root does not use a subschema that fails here.
			compiled.Format = counter
		}
	}
	return v, nil
}

// compileOrMatchAll compiles a pattern. A pattern that Go lacks the syntax for, such as a look-ahead, matches everything.
func compileOrMatchAll(pattern string) (library.Regexp, error) {
	if compiled, err := regexp.Compile(pattern); err == nil {
		return compiled, nil
	}
	return regexp.Compile("")
}

// addressOf returns the URL under which the library finds the value at a place.
func (b *builder) addressOf(p *place) string {
	if p.parent == nil {
		return fmt.Sprintf("registry:///%d#", slices.IndexFunc(b.documents, func(v *value) bool { return v.place == p }))
	}
	return b.addressOf(p.parent) + "/" + url.PathEscape(pointerEscaper.Replace(p.name))
}

// export converts a value for the library. Each $ref becomes the address of its target, and each $schema the address
// of a draft, so that the library has nothing to look up.
func (b *builder) export(v *value) any {
	switch {
	case b.targets[v] != nil:
		return b.addressOf(b.targets[v].place)
	case v.is(arrayKind):
		items := make([]any, len(v.members))
		for at, m := range v.members {
			items[at] = b.export(m)
		}
		return items
	case v.is(objectKind):
		members := make(map[string]any, len(v.members))
		for _, m := range v.members {
			members[m.name] = b.export(m)
		}
		if s := b.scopes[v]; s != nil && v.get("$schema").isString() {
			members["$schema"] = drafts[s.draft].String()
		}
		return members
	case v.is(numberKinds):
		digits, _ := v.number().FloatPrec()
		return json.Number(v.number().FloatString(digits))
	}
	return outline(v, 0)
}

func (v *Validator) step(any) error {
	if v.stepsLeft--; v.stepsLeft < 0 {
		panic(errManySteps)
	}
	return nil
}

// Validate returns a *Violation if the schema does not allow the document, and another error if the document could
// not be validated.
func (v *Validator) Validate(document []byte) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	v.stepsLeft = validationStepsMin + validationStepsPerByte*len(document)
	instance, err := library.UnmarshalJSON(bytes.NewReader(document))
	if err != nil {
		return err
	}
	err = v.root.Validate(instance)
	invalid, ok := errors.AsType[*library.ValidationError](err)
	if !ok {
		return err
	}
	cause := deepestCause(invalid)
	text := (&library.ValidationError{ErrorKind: cause.ErrorKind}).Error()
	return &Violation{Path: cause.InstanceLocation, Text: clip(strings.TrimPrefix(text, "at '': "))}
}

// deepestCause returns the cause that lies deepest in the document. Among the branches of a union, that is usually
// the branch that the author meant.
func deepestCause(e *library.ValidationError) *library.ValidationError {
	if len(e.Causes) == 0 {
		return e
	}
	causes := make([]*library.ValidationError, len(e.Causes))
	for at, cause := range e.Causes {
		causes[at] = deepestCause(cause)
	}
	return slices.MinFunc(causes, func(a, b *library.ValidationError) int {
		return cmp.Or(cmp.Compare(len(b.InstanceLocation), len(a.InstanceLocation)),
			slices.Compare(a.InstanceLocation, b.InstanceLocation), cmp.Compare(typeRank(a), typeRank(b)))
	})
}

// typeRank sorts a wrong type after other causes, because a union reports a wrong type for each unrelated branch.
func typeRank(e *library.ValidationError) int {
	if slices.Equal(e.ErrorKind.KeywordPath(), []string{"type"}) {
		return 1
	}
	return 0
}
