package ordered

import (
	"iter"
	"slices"
	"sort"
)

// chunkMax is the largest chunk of a map. A change copies one chunk and
// the list of chunks: with 10,000 entries about 64 and 250 elements.
const chunkMax = 64

// Map is a sorted map that never changes: Set and Delete return another one
// and share what they did not touch. It is a list of sorted chunks, none empty.
// The zero value is not usable.
//
// Its operations are functions. Go compiles the methods of a generic type anew in every package
// that can reach the type, and most packages reach fifteen maps through the image of the metadata.
type Map[K, V any] struct {
	compare func(a, b K) int
	chunks  [][]entry[K, V]
	size    int
}

type entry[K, V any] struct {
	key   K
	value V
}

// New returns an empty map whose keys compare orders.
func New[K, V any](compare func(a, b K) int) Map[K, V] {
	return Map[K, V]{compare: compare}
}

// find returns the chunk that holds key, or would hold it, and the place in it.
func find[K, V any](o Map[K, V], key K) (chunk, at int, found bool) {
	// The last chunk whose first key is at or below key.
	chunk = sort.Search(len(o.chunks), func(i int) bool { return o.compare(o.chunks[i][0].key, key) > 0 }) - 1
	if chunk < 0 {
		return 0, 0, false
	}
	at, found = slices.BinarySearchFunc(o.chunks[chunk], key, func(e entry[K, V], k K) int { return o.compare(e.key, k) })
	return chunk, at, found
}

// Len is the number of keys.
func (o Map[K, V]) Len() int { return o.size }

// Get returns the value of a key.
func Get[K, V any](o Map[K, V], key K) (v V, ok bool) {
	chunk, at, found := find(o, key)
	if !found {
		return v, false
	}
	return o.chunks[chunk][at].value, true
}

// Set returns the map with another value for key.
func Set[K, V any](o Map[K, V], key K, value V) Map[K, V] {
	chunk, at, found := find(o, key)
	e := entry[K, V]{key, value}
	if len(o.chunks) == 0 {
		return Map[K, V]{o.compare, [][]entry[K, V]{{e}}, 1}
	}
	old := o.chunks[chunk]
	if found {
		c := slices.Clone(old)
		c[at] = e
		chunks := slices.Clone(o.chunks)
		chunks[chunk] = c
		return Map[K, V]{o.compare, chunks, o.size}
	}
	c := make([]entry[K, V], 0, len(old)+1)
	c = append(append(append(c, old[:at]...), e), old[at:]...)
	chunks := make([][]entry[K, V], 0, len(o.chunks)+1)
	chunks = append(chunks, o.chunks[:chunk]...)
	if len(c) > chunkMax {
		half := len(c) / 2
		chunks = append(chunks, c[:half:half], c[half:])
	} else {
		chunks = append(chunks, c)
	}
	chunks = append(chunks, o.chunks[chunk+1:]...)
	return Map[K, V]{o.compare, chunks, o.size + 1}
}

// Delete returns the map without key.
func Delete[K, V any](o Map[K, V], key K) Map[K, V] {
	chunk, at, found := find(o, key)
	if !found {
		return o
	}
	chunks := make([][]entry[K, V], 0, len(o.chunks))
	chunks = append(chunks, o.chunks[:chunk]...)
	if len(o.chunks[chunk]) > 1 {
		chunks = append(chunks, slices.Delete(slices.Clone(o.chunks[chunk]), at, at+1))
	}
	chunks = append(chunks, o.chunks[chunk+1:]...)
	return Map[K, V]{o.compare, chunks, o.size - 1}
}

// Change sets a key, or deletes it where Gone is true.
type Change[K, V any] struct {
	Key   K
	Value V
	Gone  bool
}

// chunkFill is how full a merge leaves the chunks, so that a few more keys do not
// split every one of them.
const chunkFill = chunkMax * 3 / 4

// With returns the map after the changes, each to another key. It sorts changes.
// A few are made one by one; many, as when a snapshot is loaded or a broker with
// thousands of partitions restarts, in one pass over everything: one by one they
// would copy the list of chunks each time.
func With[K, V any](o Map[K, V], changes []Change[K, V]) Map[K, V] {
	if len(changes) <= 1+len(o.chunks)/8 {
		for _, c := range changes {
			if c.Gone {
				o = Delete(o, c.Key)
			} else {
				o = Set(o, c.Key, c.Value)
			}
		}
		return o
	}
	slices.SortFunc(changes, func(a, b Change[K, V]) int { return o.compare(a.Key, b.Key) })
	out := Map[K, V]{compare: o.compare}
	for _, chunk := range o.chunks {
		for _, e := range chunk {
			for len(changes) > 0 && o.compare(changes[0].Key, e.key) < 0 {
				pushChange(&out, changes[0])
				changes = changes[1:]
			}
			if len(changes) > 0 && o.compare(changes[0].Key, e.key) == 0 {
				pushChange(&out, changes[0])
				changes = changes[1:]
				continue
			}
			push(&out, e)
		}
	}
	for _, c := range changes {
		pushChange(&out, c)
	}
	return out
}

func pushChange[K, V any](o *Map[K, V], c Change[K, V]) {
	if !c.Gone {
		push(o, entry[K, V]{c.Key, c.Value})
	}
}

// push adds the largest key to a map that nobody else has yet.
func push[K, V any](o *Map[K, V], e entry[K, V]) {
	last := len(o.chunks) - 1
	if last < 0 || len(o.chunks[last]) == chunkFill {
		o.chunks = append(o.chunks, make([]entry[K, V], 0, chunkFill))
		last++
	}
	o.chunks[last] = append(o.chunks[last], e)
	o.size++
}

// All goes over the map in the order of its keys.
func All[K, V any](o Map[K, V]) iter.Seq2[K, V] { return Cursor[K, V]{chunks: o.chunks}.rest }

// From goes over the keys at and above first, in their order.
func From[K, V any](o Map[K, V], first K) iter.Seq2[K, V] { return Seek(o, first).rest }

// Cursor is a place in a map. It is From for those who cannot afford its allocations.
type Cursor[K, V any] struct {
	chunks [][]entry[K, V]
	at     int // in the first chunk
}

// Seek returns the place of the first key at or above the given one.
func Seek[K, V any](o Map[K, V], key K) Cursor[K, V] {
	chunk, at, _ := find(o, key)
	return Cursor[K, V]{chunks: o.chunks[chunk:], at: at}
}

// Next returns the key at the place and goes on; ok is false at the end of the map.
func (c *Cursor[K, V]) Next() (key K, value V, ok bool) {
	if len(c.chunks) > 0 && c.at == len(c.chunks[0]) {
		c.chunks, c.at = c.chunks[1:], 0
	}
	if len(c.chunks) == 0 {
		return key, value, false
	}
	e := &c.chunks[0][c.at]
	c.at++
	return e.key, e.value, true
}

func (c Cursor[K, V]) rest(yield func(K, V) bool) {
	for key, value, ok := c.Next(); ok && yield(key, value); key, value, ok = c.Next() {
	}
}

// Below returns the last key below the given one; ok is false when there is none.
func Below[K, V any](o Map[K, V], key K) (last K, ok bool) {
	chunk, at, _ := find(o, key)
	if at == 0 {
		if chunk == 0 {
			return last, false
		}
		chunk--
		at = len(o.chunks[chunk])
	}
	return o.chunks[chunk][at-1].key, true
}

// Values goes over the values in the order of their keys.
func Values[K, V any](o Map[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, c := range o.chunks {
			for _, e := range c {
				if !yield(e.value) {
					return
				}
			}
		}
	}
}
