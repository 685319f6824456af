package ordered

import (
	"iter"
	"slices"
	"sort"
)

const (
	// nodeMax is the most entries or children of a node. A change copies one node of each level: four with a million keys.
	nodeMax = 64
	// nodeFill is how full a split leaves the nodes at most, so that a few more keys do not split every one of them.
	nodeFill = nodeMax * 3 / 4
)

// Map is a sorted map that never changes: Set and Delete return another one
// and share what they did not touch. It is a B+ tree. Nodes that have shrunk are not joined, but none is empty.
// The zero value can only be read.
//
// Its operations are functions. Go compiles the methods of a generic type anew in every package
// that can reach the type, and most packages reach fifteen maps through the image of the metadata.
type Map[K, V any] struct {
	compare func(a, b K) int
	root    *node[K, V] // nil: the map is empty
	size    int
}

// node has either entries or children.
type node[K, V any] struct {
	first    K // its smallest key
	entries  []entry[K, V]
	children []node[K, V]
}

type entry[K, V any] struct {
	key   K
	value V
}

// New returns an empty map whose keys compare orders.
func New[K, V any](compare func(a, b K) int) Map[K, V] {
	return Map[K, V]{compare: compare}
}

// childFor is the last child that begins at or below key, or the first.
func childFor[K, V any](o Map[K, V], n *node[K, V], key K) int {
	return sort.Search(len(n.children)-1, func(i int) bool { return o.compare(n.children[i+1].first, key) > 0 })
}

// place is where the entries have key, or would have it.
func place[K, V any](o Map[K, V], entries []entry[K, V], key K) (at int, found bool) {
	return slices.BinarySearchFunc(entries, key, func(e entry[K, V], k K) int { return o.compare(e.key, k) })
}

// Len is the number of keys.
func (o Map[K, V]) Len() int { return o.size }

// Get returns the value of a key.
func Get[K, V any](o Map[K, V], key K) (v V, ok bool) {
	n := o.root
	if n == nil {
		return v, false
	}
	for n.children != nil {
		n = &n.children[childFor(o, n, key)]
	}
	at, found := place(o, n.entries, key)
	if !found {
		return v, false
	}
	return n.entries[at].value, true
}

// Set returns the map with another value for key.
func Set[K, V any](o Map[K, V], key K, value V) Map[K, V] {
	return With(o, []Change[K, V]{{Key: key, Value: value}})
}

// Delete returns the map without key.
func Delete[K, V any](o Map[K, V], key K) Map[K, V] {
	if _, found := Get(o, key); !found {
		return o
	}
	return With(o, []Change[K, V]{{Key: key, Gone: true}})
}

// Change sets a key, or deletes it where Gone is true.
type Change[K, V any] struct {
	Key   K
	Value V
	Gone  bool
}

// With returns the map after the changes, each to another key. It sorts changes, and copies each node that they touch once.
func With[K, V any](o Map[K, V], changes []Change[K, V]) Map[K, V] {
	if len(changes) == 0 {
		return o
	}
	slices.SortFunc(changes, func(a, b Change[K, V]) int { return o.compare(a.Key, b.Key) })
	var root node[K, V]
	if o.root != nil {
		root = *o.root
	}
	level := merge(&o, nil, root, changes)
	for len(level) > 1 {
		level = appendParents(nil, level)
	}
	for len(level) == 1 && len(level[0].children) == 1 {
		level = level[0].children
	}
	o.root = nil
	if len(level) == 1 {
		o.root = &level[0]
	}
	return o
}

// merge appends the nodes that take the place of n after the sorted changes, and counts the keys in o.
func merge[K, V any](o *Map[K, V], out []node[K, V], n node[K, V], changes []Change[K, V]) []node[K, V] {
	if n.children == nil {
		entries := mergeEntries(*o, n.entries, changes)
		o.size += len(entries) - len(n.entries)
		for _, part := range split(entries) {
			out = append(out, node[K, V]{first: part[0].key, entries: part})
		}
		return out
	}
	children, done := make([]node[K, V], 0, len(n.children)), 0
	for len(changes) > 0 {
		at, own := childFor(*o, &n, changes[0].Key), len(changes)
		if at+1 < len(n.children) {
			own = sort.Search(own, func(i int) bool { return o.compare(changes[i].Key, n.children[at+1].first) >= 0 })
		}
		children = append(children, n.children[done:at]...)
		children = merge(o, children, n.children[at], changes[:own])
		changes, done = changes[own:], at+1
	}
	return appendParents(out, append(children, n.children[done:]...))
}

func mergeEntries[K, V any](o Map[K, V], old []entry[K, V], changes []Change[K, V]) []entry[K, V] {
	out := make([]entry[K, V], 0, len(old)+len(changes))
	for _, c := range changes {
		at, found := place(o, old, c.Key)
		out, old = append(out, old[:at]...), old[at:]
		if found {
			old = old[1:]
		}
		if !c.Gone {
			out = append(out, entry[K, V]{c.Key, c.Value})
		}
	}
	return append(out, old...)
}

func appendParents[K, V any](out, children []node[K, V]) []node[K, V] {
	for _, part := range split(children) {
		out = append(out, node[K, V]{first: part[0].first, children: part})
	}
	return out
}

// split cuts a list into equal parts that fit a node. They are copies: a part of the list would keep all of it from being freed.
func split[E any](list []E) (parts [][]E) {
	if len(list) > 0 && len(list) <= nodeMax {
		return [][]E{list}
	}
	for left := (len(list) + nodeFill - 1) / nodeFill; left > 0; left-- {
		n := len(list) / left
		parts, list = append(parts, slices.Clone(list[:n])), list[n:]
	}
	return parts
}

// All goes over the map in the order of its keys.
func All[K, V any](o Map[K, V]) iter.Seq2[K, V] {
	return Cursor[K, V]{of: o, entries: firstEntries(o.root)}.rest
}

// From goes over the keys at and above first, in their order.
func From[K, V any](o Map[K, V], first K) iter.Seq2[K, V] { return Seek(o, first).rest }

// Cursor is a place in a map. It is From for those who cannot afford its allocations.
type Cursor[K, V any] struct {
	of      Map[K, V]
	entries []entry[K, V] // of one node; nil: the end of the map
	at      int
}

// Seek returns the place of the first key at or above the given one.
func Seek[K, V any](o Map[K, V], key K) Cursor[K, V] {
	entries, _ := descend(o, key)
	at, _ := place(o, entries, key)
	return Cursor[K, V]{of: o, entries: entries, at: at}
}

// SeekFunc returns the place of the first key for which isReached is true. It must be true for all later keys too.
func SeekFunc[K, V any](o Map[K, V], isReached func(K) bool) Cursor[K, V] {
	n := o.root
	if n == nil {
		return Cursor[K, V]{}
	}
	for n.children != nil {
		n = &n.children[sort.Search(len(n.children)-1, func(i int) bool { return isReached(n.children[i+1].first) })]
	}
	return Cursor[K, V]{of: o, entries: n.entries, at: sort.Search(len(n.entries), func(i int) bool { return isReached(n.entries[i].key) })}
}

// descend returns the entries where key belongs, and the node whose keys follow theirs; nil: none does.
func descend[K, V any](o Map[K, V], key K) (entries []entry[K, V], next *node[K, V]) {
	n := o.root
	if n == nil {
		return nil, nil
	}
	for n.children != nil {
		at := childFor(o, n, key)
		if at+1 < len(n.children) {
			next = &n.children[at+1]
		}
		n = &n.children[at]
	}
	return n.entries, next
}

// firstEntries are those with the smallest keys below n, which may be nil.
func firstEntries[K, V any](n *node[K, V]) []entry[K, V] {
	if n == nil {
		return nil
	}
	for n.children != nil {
		n = &n.children[0]
	}
	return n.entries
}

// Next returns the key at the place and goes on; ok is false at the end of the map.
func (c *Cursor[K, V]) Next() (key K, value V, ok bool) {
	if c.entries != nil && c.at == len(c.entries) {
		_, next := descend(c.of, c.entries[0].key)
		c.entries, c.at = firstEntries(next), 0
	}
	if c.entries == nil {
		return key, value, false
	}
	e := &c.entries[c.at]
	c.at++
	return e.key, e.value, true
}

func (c Cursor[K, V]) rest(yield func(K, V) bool) {
	for key, value, ok := c.Next(); ok && yield(key, value); key, value, ok = c.Next() {
	}
}

// Below returns the last key below the given one; ok is false when there is none.
func Below[K, V any](o Map[K, V], key K) (last K, ok bool) {
	n := o.root
	if n == nil || o.compare(n.first, key) >= 0 {
		return last, false
	}
	for n.children != nil {
		at := childFor(o, n, key)
		if o.compare(n.children[at].first, key) == 0 {
			at--
		}
		n = &n.children[at]
	}
	at, _ := place(o, n.entries, key)
	return n.entries[at-1].key, true
}

// Values goes over the values in the order of their keys.
func Values[K, V any](o Map[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		if o.root != nil {
			yieldValues(o.root, yield)
		}
	}
}

func yieldValues[K, V any](n *node[K, V], yield func(V) bool) bool {
	for i := range n.children {
		if !yieldValues(&n.children[i], yield) {
			return false
		}
	}
	for _, e := range n.entries {
		if !yield(e.value) {
			return false
		}
	}
	return true
}

// NotIn lists the values of o that other does not have under their keys. What the two maps share costs nothing.
func NotIn[K any, V comparable](o, other Map[K, V]) []V {
	return appendNotIn(nil, o.root, other)
}

func appendNotIn[K any, V comparable](out []V, n *node[K, V], other Map[K, V]) []V {
	if n == nil || shares(other, n) {
		return out
	}
	for i := range n.children {
		out = appendNotIn(out, &n.children[i], other)
	}
	for _, e := range n.entries {
		if v, ok := Get(other, e.key); !ok || v != e.value {
			out = append(out, e.value)
		}
	}
	return out
}

// shares reports whether a node of another map is in o, too.
func shares[K, V any](o Map[K, V], n *node[K, V]) bool {
	own := o.root
	for ; own != nil && own.children != nil; own = &own.children[childFor(o, own, n.first)] {
		if isSameList(own.children, n.children) {
			return true
		}
	}
	return own != nil && isSameList(own.entries, n.entries)
}

func isSameList[E any](a, b []E) bool { return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] }
