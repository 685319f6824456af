package compaction

import (
	"math/bits"

	"github.com/dchest/siphash"

	"holdfast/internal/protocol/kafka"
)

// Secret is the key of a hash. It is drawn at random for each use, so that nobody can make two
// record keys that count as one.
type Secret struct {
	K0, K1 uint64
	// Blurred is a planted fault: all keys fall into four classes.
	Blurred bool
}

// KeyBytes is the most memory that a round and its receipt need for one key. Each has a table, and
// the receipt a smaller one for tombstones. While a table grows, its old half still exists. Three sets
// of offsets take 2 bytes each.
const KeyBytes = slotBytes*11/4 + 3*2

const slotBytes = 24

// slot holds the 128-bit hash of a key and an offset. The zero slot is free.
type slot struct {
	lo, hi uint64
	end    kafka.Offset // the offset plus one
}

// keyTable maps keys to offsets, with open addressing. It starts small, and grows to a fixed size.
type keyTable struct {
	secret  Secret
	slots   []slot
	n, most int
	// hints has 8 bits for each slot, of which each key sets one. They fit into the processor's cache, and spare
	// nine of ten searches for a key that is not there.
	hints []byte
}

const slotsFirst = 256

// home is where the search for a hash begins.
func (t *keyTable) home(lo uint64) int {
	at, _ := bits.Mul64(lo, uint64(len(t.slots)))
	return int(at)
}

// find returns the place of a key, or the one where it belongs. The table has slots. Keys lie in the order of
// their homes: in a full table, the search for one that is not there takes 5 steps and not 50.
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

// lacks is true only of keys that are not there, and of most of them.
func (t *keyTable) lacks(hi uint64) bool {
	hints, bit := t.hint(hi)
	return *hints&bit == 0
}

// insert puts a new key at its place, and moves the following ones up.
func (t *keyTable) insert(at int, s slot) {
	hints, bit := t.hint(s.hi)
	*hints |= bit
	for t.n++; s.end != 0; at = t.after(at) {
		s, t.slots[at] = t.slots[at], s
	}
}

func (t *keyTable) hash(key []byte) (lo, hi uint64) {
	lo, hi = siphash.Hash128(t.secret.K0, t.secret.K1, key)
	if t.secret.Blurred {
		return lo >> 62 << 62, 0
	}
	return lo, hi
}

// get returns the offset of a key, NoOffset where it has none.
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

// raise gives a key an offset, unless it has a higher one, and returns the one that it had. room is
// false where the key is new and the table is full.
func (t *keyTable) raise(key []byte, offset kafka.Offset) (before kafka.Offset, room bool) {
	lo, hi := t.hash(key)
	return t.raiseHash(lo, hi, offset)
}

func (t *keyTable) raiseHash(lo, hi uint64, offset kafka.Offset) (before kafka.Offset, room bool) {
	if t.n*2 >= len(t.slots) {
		t.grow()
	}
	if t.n >= t.most && t.lacks(hi) {
		return kafka.NoOffset, false
	}
	at, found := t.find(lo, hi)
	switch {
	case found:
		before = t.slots[at].end - 1
		t.slots[at].end = max(before, offset) + 1
		return before, true
	case t.n >= t.most:
		return kafka.NoOffset, false
	}
	t.insert(at, slot{lo, hi, offset + 1})
	return kafka.NoOffset, true
}

// forget empties the table.
func (t *keyTable) forget() {
	clear(t.slots)
	clear(t.hints)
	t.n = 0
}

// grow doubles the table. At its final size, a tenth of it stays free.
func (t *keyTable) grow() {
	size := t.most + t.most/9 + 1
	for size/2 > max(len(t.slots), slotsFirst) {
		size /= 2
	}
	if size != len(t.slots) {
		t.refill(size, 0)
	}
}

// refill moves the keys to so many new slots, but for those whose hash has one of some bits.
func (t *keyTable) refill(size int, without uint64) {
	old := t.slots
	t.slots, t.hints, t.n = make([]slot, size), make([]byte, size), 0
	for _, s := range old {
		if s.end != 0 && s.hi&without == 0 {
			at, _ := t.find(s.lo, s.hi)
			t.insert(at, s)
		}
	}
}
