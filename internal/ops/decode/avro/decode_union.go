package avro

import (
	"bytes"
	"encoding/binary"
	"slices"

	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/protocol/avsc"
)

// Checking the unions of one value may take checkStepsMin steps of the encoder, plus checkStepsPerByte for each byte
// of the value. After that, every branch that would need a check is named.
const checkStepsMin, checkStepsPerByte = 20_000, 16

// union writes the value of a union. It adds the name of the branch, as in {"long":1}, unless the encoder finds that
// branch from the value alone.
func (r *reader) union(n *node) {
	at, ok := r.choice(len(n.children), "a union has no branch")
	if !ok {
		return
	}
	start := r.w.Len()
	if r.value(n.children[at]); r.w.Failed() {
		return
	}
	text := r.w.Since(start)
	if (n.overlaps[at] || n.looksNamed(text)) && !r.encodesAs(n, text, at) {
		r.w.Wrap(start, n.labels[at])
	}
}

// looksNamed reports whether JSON is an object whose first key is the name of one of the union's branches.
func (n *node) looksNamed(text []byte) bool {
	return text[0] == '{' && slices.ContainsFunc(n.labels, func(label string) bool { return bytes.HasPrefix(text[1:], []byte(label)) })
}

// encodesAs reports whether the encoder takes all of the JSON as a value of the union's branch `at`.
func (r *reader) encodesAs(n *node, text []byte, at int64) bool {
	if r.stepsLeft -= len(text) / 16; r.stepsLeft < 0 {
		return false
	}
	v, err := jsonin.Parse(text)
	if err != nil {
		return false
	}
	e := encoder{stepsLeft: r.stepsLeft}
	defer func() { r.stepsLeft = e.stepsLeft }()
	if isNamed, err := e.namedBranch(n, v); isNamed && err == nil || isAmbiguous(err) || e.unnamedBranch(n, v) != nil {
		return false
	}
	chosen, _ := binary.Varint(e.out)
	return chosen == at
}

// findOverlaps notes which branches of a union have values that another branch might accept. The other branches,
// such as both of ["null", "string"], are decoded without a check.
func (n *node) findOverlaps() {
	const comparedMax = 256 // Comparing all pairs takes quadratic time.
	for _, branch := range n.children {
		n.overlaps = append(n.overlaps, len(n.children) > comparedMax ||
			slices.ContainsFunc(n.children, func(other *node) bool { return other != branch && other.mayAccept(branch) }))
	}
}

// mayAccept returns false if n accepts the JSON of no value of another branch of the same union.
func (n *node) mayAccept(other *node) bool {
	if n.kind == avsc.Record && other.kind == avsc.Record {
		return !slices.ContainsFunc(other.source.Fields, func(f *avsc.Field) bool {
			_, has := n.source.Position(f.Name)
			return !has
		})
	}
	isDistinct := func(k avsc.Kind) bool { return k == avsc.Null || k == avsc.Boolean || k == avsc.Array }
	return !isDistinct(n.kind) && !isDistinct(other.kind) && n.isObject() == other.isObject()
}

func (n *node) isObject() bool {
	return n.kind == avsc.Record || n.kind == avsc.Map || n.logical.meaning == duration && n.size == 12
}
