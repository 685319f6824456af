package clienthistory

import (
	"container/list"
	"strings"
)

// maxBytes limits the history of one partition of __consumer_offsets or __transaction_state.
const maxBytes = 512 << 10

// entryBytes is an upper bound on the memory of an entry, apart from its strings and events.
const entryBytes = 512

// recent maps names to values, and evicts the least recently changed ones above maxBytes. The zero value is empty.
type recent[V any] struct {
	byName map[string]*list.Element
	order  list.List // of *entry[V], most recently changed first
	bytes  int
}

type entry[V any] struct {
	name  string
	value V
	bytes int
}

// get returns the value of a name, or nil.
func (r *recent[V]) get(name string) *V {
	if at := r.byName[name]; at != nil {
		return &at.Value.(*entry[V]).value
	}
	return nil
}

// update calls `change` with the value of a name, which it creates if necessary. `change` returns how many bytes the
// value refers to.
func (r *recent[V]) update(name string, change func(*V) int) {
	if r.byName == nil {
		r.byName = map[string]*list.Element{}
	}
	if r.byName[name] == nil {
		name = strings.Clone(name)
		r.byName[name] = r.order.PushFront(&entry[V]{name: name})
	}
	r.order.MoveToFront(r.byName[name])
	e := r.order.Front().Value.(*entry[V])
	r.bytes -= e.bytes
	e.bytes = entryBytes + len(name) + change(&e.value)
	r.bytes += e.bytes
	for r.bytes > maxBytes {
		r.remove(r.order.Back().Value.(*entry[V]).name)
	}
}

func (r *recent[V]) remove(name string) {
	if at := r.byName[name]; at != nil {
		r.bytes -= r.order.Remove(at).(*entry[V]).bytes
		delete(r.byName, name)
	}
}

func (r *recent[V]) all(yield func(string, *V) bool) {
	for at := r.order.Front(); at != nil; at = at.Next() {
		if e := at.Value.(*entry[V]); !yield(e.name, &e.value) {
			return
		}
	}
}
