package avro

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/protocol/avsc"
)

// union writes a value whose JSON does not name its branch. It takes the first branch that is decoded to the same
// JSON again, or else the first that fits. If none fits, the value may name its branch, as in {"string": "x"}.
func (e *encoder) union(n *node, v *jsonin.Value) error {
	start, changes := len(e.out), e.changes
	e.stepsLeft -= len(n.children) / 8
	candidates := n.candidates(v, e.isDefault)
	defer func(was bool) { e.isChoosing = was }(e.isChoosing)
	e.isChoosing = e.isChoosing || len(candidates) > 1
	var firstFit []byte
	var deepest *jsonin.Error
	for _, at := range candidates {
		e.out, e.changes = e.out[:start], changes
		e.long(int64(at))
		err := e.value(n.children[at], v)
		refusal, isRefused := errors.AsType[*jsonin.Error](err)
		if isRefused {
			e.stepsLeft -= len(refusal.Field) / 4 // Building the path of a deep field is work too.
		}
		switch {
		case e.isOverLimit():
			return errOverLimit
		case err == nil && (e.changes == changes || e.isDefault || len(candidates) == 1):
			return nil
		case err == nil && firstFit == nil:
			firstFit = slices.Clone(e.out[start:])
		case isRefused && (deepest == nil || len(refusal.Field) > len(deepest.Field)):
			deepest = refusal
		}
	}
	if e.out, e.changes = append(e.out[:start], firstFit...), changes+1; firstFit != nil {
		return nil
	}
	if v.Kind == jsonin.Object && len(v.Members) == 1 {
		isNamed := func(branch *node) bool { return branch.branchName() == v.Members[0].Name }
		if at := slices.IndexFunc(n.children, isNamed); at >= 0 {
			e.long(int64(at))
			return e.value(n.children[at], v.Members[0])
		}
	}
	if deepest != nil && (len(candidates) == 1 || len(v.Members) > 0) {
		return deepest
	}
	var names []string
	for _, branch := range n.children[:min(len(n.children), 10)] {
		names = append(names, branch.branchName())
	}
	return v.Expected("a value of the union [" + strings.Join(names, ", ") + "]")
}

// candidates returns the indexes of the union's branches that may fit v, in the order in which they are tried. Bytes
// and floats come last, because a word can be valid base64, and an integer is a valid float.
func (n *node) candidates(v *jsonin.Value, isDefault bool) []int {
	var first, last []int
	for at, branch := range n.children {
		isBytes := (branch.kind == avsc.Bytes || branch.kind == avsc.Fixed) && branch.logical.meaning == plain
		switch {
		case (branch.kind == avsc.Null) != (v.Kind == jsonin.Null):
		case !isDefault && (isBytes || branch.kind == avsc.Float || branch.kind == avsc.Double):
			last = append(last, at)
		default:
			first = append(first, at)
		}
	}
	return append(first, last...)
}

// branchName returns the name by which Avro's JSON encoding identifies the type in a union.
func (n *node) branchName() string { return cmp.Or(n.source.Name(), n.kind.String()) }
