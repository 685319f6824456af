package compaction

import (
	"math/bits"

	"github.com/dchest/siphash"

	"holdfast/internal/protocol/kafka"
)

// Secret is the key of the hash function for record keys. A new Secret is drawn at random for each use, so that a
// producer cannot construct two record keys with the same hash.
type Secret struct {
	K0, K1 uint64
	// ForceCollisions injects a fault for tests: all record keys hash to one of four values.
	ForceCollisions bool
}

// KeyBytes is the memory, in bytes, that compaction budgets for each distinct record key. It is the sum of:
//   - 1 hash table slot for the compaction round, and 1 for the Verifier that checks the round's output;
//   - 1/4 slot for the Verifier's table of tombstones;
//   - 1/2 slot for the old array that a table still holds while the table doubles in size;
//   - 2 bytes in each of three offset bitmaps (offsetSet).
const KeyBytes = slotBytes*11/4 + 3*2

const slotBytes = 24

// slot holds the 128-bit hash of a record key and an offset. A zero slot is free.
type slot struct {
	lo, hi uint64
	end    kafka.Offset // the offset plus one, so that 0 means free
}

// keyTable is an open-addressing hash table that maps record keys to offsets. The table starts small and grows up
// to a fixed size.
type keyTable struct {
	secret     Secret
	slots      []slot
	n, maxKeys int
	// hints is a Bloom filter with 8 bits per slot, in which each key sets one bit. The filter fits into the CPU
	// cache and avoids nine out of ten searches for absent keys.
	hints []byte
	// loaded only keeps the compiler from leaving out the reads of `load`.
	loaded uint64
}

const slotsFirst = 256

// home returns the index of the slot at which the search for a hash starts.
func (t *keyTable) home(lo uint64) int {
	at, _ := bits.Mul64(lo, uint64(len(t.slots)))
	return int(at)
}

// find returns the slot index of a key hash, or the index at which to insert the hash. The table must already have
// slots. Keys are ordered by home slot, so a search for an absent key in a full table takes 5 steps instead of 50.
func (t *keyTable) find(lo, hi uint64) (at int, found bool) {
	at = t.home(lo)
	for steps := 0; ; steps++ {
		s := &t.slots[at]
		if s.end == 0 || s.lo == lo && s.hi == hi {
			return at, s.end != 0
		}
		away := at - t.home(s.lo)
		if away < 0 {
			away += len(t.slots)
		}
		if away < steps {
			return at, false
		}
		at = t.after(at)
	}
}

// load brings the slots at which the searches for these hashes start into the CPU's cache.
func (t *keyTable) load(hashes []slot) {
	if len(t.slots) == 0 {
		return
	}
	for i := range hashes {
		at := t.home(hashes[i].lo)
		t.loaded += t.slots[at].lo + uint64(t.slots[t.after(at)].end)
	}
}

func (t *keyTable) after(at int) int {
	if at+1 == len(t.slots) {
		return 0
	}
	return at + 1
}

func (t *keyTable) hint(hi uint64) (hints *byte, bit byte) {
	at, _ := bits.Mul64(hi, uint64(len(t.hints))*8)
	return &t.hints[at/8], 1 << (at % 8)
}

// lacks reports whether the Bloom filter proves that a key is absent. The result is never true for a stored key,
// and is true for most absent keys.
func (t *keyTable) lacks(hi uint64) bool {
	hints, bit := t.hint(hi)
	return *hints&bit == 0
}

// insert stores a new key at the slot index `at`, and shifts the keys that follow up by one slot.
func (t *keyTable) insert(at int, s slot) {
	hints, bit := t.hint(s.hi)
	*hints |= bit
	for t.n++; s.end != 0; at = t.after(at) {
		s, t.slots[at] = t.slots[at], s
	}
}

func (t *keyTable) hash(key []byte) (lo, hi uint64) {
	lo, hi = siphash.Hash128(t.secret.K0, t.secret.K1, key)
	if t.secret.ForceCollisions {
		return lo >> 62 << 62, 0
	}
	return lo, hi
}

// get returns the offset stored for a key, or NoOffset if the key is not in the table.
func (t *keyTable) get(key []byte) kafka.Offset {
	if t.n == 0 {
		return kafka.NoOffset
	}
	lo, hi := t.hash(key)
	if t.lacks(hi) {
		return kafka.NoOffset
	}
	at, found := t.find(lo, hi)
	if !found {
		return kafka.NoOffset
	}
	return t.slots[at].end - 1
}

// raise stores the offset for a key unless the key already has a higher offset, and returns the previous offset.
// The result `room` is false if the key is new and the table is full.
func (t *keyTable) raise(key []byte, offset kafka.Offset) (before kafka.Offset, room bool) {
	lo, hi := t.hash(key)
	return t.raiseHash(lo, hi, offset)
}

func (t *keyTable) raiseHash(lo, hi uint64, offset kafka.Offset) (before kafka.Offset, room bool) {
	if t.n*2 >= len(t.slots) {
		t.grow()
	}
	if t.n >= t.maxKeys && t.lacks(hi) {
		return kafka.NoOffset, false
	}
	at, found := t.find(lo, hi)
	switch {
	case found:
		before = t.slots[at].end - 1
		t.slots[at].end = max(before, offset) + 1
		return before, true
	case t.n >= t.maxKeys:
		return kafka.NoOffset, false
	}
	t.insert(at, slot{lo, hi, offset + 1})
	return kafka.NoOffset, true
}

// reset removes all keys and keeps the allocated memory.
func (t *keyTable) reset() {
	clear(t.slots)
	clear(t.hints)
	t.n = 0
}

// grow doubles the table, up to its final size. At the final size, a tenth of the slots stay free.
func (t *keyTable) grow() {
	size := t.maxKeys + t.maxKeys/9 + 1
	for size/2 > max(len(t.slots), slotsFirst) {
		size /= 2
	}
	if size != len(t.slots) {
		t.rehash(size, 0)
	}
}

// rehash moves the keys into a new array of `size` slots. Keys whose hash has any bit of the mask `without` set are
// dropped.
func (t *keyTable) rehash(size int, without uint64) {
	old := t.slots
	t.slots, t.hints, t.n = make([]slot, size), make([]byte, size), 0
	for _, s := range old {
		if s.end != 0 && s.hi&without == 0 {
			at, _ := t.find(s.lo, s.hi)
			t.insert(at, s)
		}
	}
}
