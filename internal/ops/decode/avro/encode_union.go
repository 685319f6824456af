package avro

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/protocol/avsc"
)

// union writes a value that either names its branch, as in {"string": "x"}, or fits one branch better than all others.
func (e *encoder) union(n *node, v *jsonin.Value) error {
	e.stepsLeft -= len(n.children) / 8
	isNamed, namedErr := e.namedBranch(n, v)
	if isNamed && namedErr == nil || isAmbiguous(namedErr) {
		return namedErr
	}
	if err := e.unnamedBranch(n, v); err != nil {
		if !e.isChoosing && !e.isOverLimit() && !isAmbiguous(err) {
			err = cmp.Or(n.findOutsideBranch(v), err)
		}
		return cmp.Or(namedErr, err)
	}
	return nil
}

// findOutsideBranch returns an error if v names a branch and has another key beside it. That results from an edit
// whose path leaves out the branch.
func (n *node) findOutsideBranch(v *jsonin.Value) error {
	for _, branch := range n.children {
		name := branch.branchName()
		hasField := func(other *node) bool {
			_, has := other.source.Position(name)
			return has && other.kind == avsc.Record
		}
		if !branch.isObject() || v.Get(name) == nil || slices.ContainsFunc(n.children, hasField) {
			continue
		}
		for _, m := range v.Members {
			if m.Name != name {
				return m.Errorf("it is outside the union's branch %[1]q, which must be the only key; "+
					"to edit a field of the branch, put [%[1]q] before it in the path", name)
			}
		}
	}
	return nil
}

// namedBranch writes v if v is an object whose only key is the name of a branch. On an error it writes nothing.
func (e *encoder) namedBranch(n *node, v *jsonin.Value) (isNamed bool, err error) {
	if e.isDefault || v.Kind != jsonin.Object || len(v.Members) != 1 {
		return false, nil
	}
	at := slices.IndexFunc(n.children, func(branch *node) bool { return branch.branchName() == v.Members[0].Name })
	if at < 0 {
		return false, nil
	}
	start, changes := len(e.out), e.changes
	e.long(int64(at))
	if err = e.value(n.children[at], v.Members[0]); err != nil {
		e.out, e.changes = e.out[:start], changes
	}
	return true, err
}

// ambiguousError refuses a value that fits several branches equally well. An enclosing union must not take it as a
// reason to choose another branch.
type ambiguousError struct{ error }

func (e ambiguousError) Unwrap() error { return e.error }

func isAmbiguous(err error) bool {
	_, is := errors.AsType[ambiguousError](err)
	return is
}

// unnamedBranch writes v in the branch with the lowest rank among those that fit, and refuses a tie. A field's
// default takes the first branch that fits, as Avro specifies.
func (e *encoder) unnamedBranch(n *node, v *jsonin.Value) error {
	start, changes, candidates := len(e.out), e.changes, n.candidates(v)
	defer func(was bool) { e.isChoosing = was }(e.isChoosing)
	e.isChoosing = e.isChoosing || len(candidates) > 1
	var best struct {
		branches      []*node
		data          []byte
		rank, changes int
	}
	var deepest *jsonin.Error
	for _, at := range candidates {
		e.out, e.changes = e.out[:start], changes
		e.long(int64(at))
		branch := n.children[at]
		err := e.value(branch, v)
		refusal, isRefused := errors.AsType[*jsonin.Error](err)
		switch rank := branch.rank(e.changes == changes); {
		case e.isOverLimit():
			return errOverLimit
		case len(candidates) == 1 || err == nil && e.isDefault || isAmbiguous(err):
			return err
		case isRefused:
			e.stepsLeft -= len(refusal.Field) / 4 // Building the path of a deep field is work too.
			if deepest == nil || len(refusal.Field) > len(deepest.Field) {
				deepest = refusal
			}
		case err != nil:
			return err
		case best.branches == nil || rank < best.rank:
			best.branches, best.data, best.rank, best.changes = []*node{branch}, slices.Clone(e.out[start:]), rank, e.changes
		case rank == best.rank:
			best.branches = append(best.branches, branch)
		}
	}
	switch {
	case len(best.branches) == 1:
		e.out, e.changes = append(e.out[:start], best.data...), best.changes
		return nil
	case len(best.branches) > 1:
		return ambiguousError{v.Errorf("it fits several branches of the union (%s); name one, as in {%q: ...}",
			branchNames(best.branches), best.branches[0].branchName())}
	case deepest != nil && len(v.Members) > 0:
		return deepest
	}
	return v.Expected("a value of the union [" + branchNames(n.children) + "]")
}

// candidates returns the indexes of the union's branches that may fit v.
func (n *node) candidates(v *jsonin.Value) (indexes []int) {
	for at, branch := range n.children {
		if (branch.kind == avsc.Null) == (v.Kind == jsonin.Null) {
			indexes = append(indexes, at)
		}
	}
	return indexes
}

// rank orders the branches that fit a value. An exact fit, which is decoded to the same JSON again, comes first.
// Bytes and floats follow the other types, because a word can be valid base64, and an integer is a valid float.
func (n *node) rank(isExact bool) (rank int) {
	if !isExact {
		rank = 2
	}
	isBytes := (n.kind == avsc.Bytes || n.kind == avsc.Fixed) && n.logical.meaning == plain
	if isBytes || n.kind == avsc.Float || n.kind == avsc.Double {
		rank++
	}
	return rank
}

// branchName returns the name by which Avro's JSON encoding identifies the type in a union.
func (n *node) branchName() string { return cmp.Or(n.source.Name(), n.kind.String()) }

func branchNames(branches []*node) string {
	var names []string
	for _, branch := range branches[:min(len(branches), 10)] {
		names = append(names, branch.branchName())
	}
	return strings.Join(names, ", ")
}
