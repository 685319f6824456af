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
// the receipt a smaller one for tombstones. While a table grows, its old half still exists.
const KeyBytes = slotBytes * 11 / 4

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
}

const slotsFirst = 256

// find returns the slot of a key, or the free one where it belongs. The table has slots.
func (t *keyTable) find(lo, hi uint64) *slot {
	at, _ := bits.Mul64(lo, uint64(len(t.slots)))
	for i := int(at); ; i++ {
		if i == len(t.slots) {
			i = 0
		}
		if s := &t.slots[i]; s.end == 0 || s.lo == lo && s.hi == hi {
			return s
		}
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
	return t.find(t.hash(key)).end - 1
}

// raise gives a key an offset, unless it has a higher one. It is false where the key is new and
// the table is full.
func (t *keyTable) raise(key []byte, offset kafka.Offset) bool {
	if t.n*2 >= len(t.slots) {
		t.grow()
	}
	lo, hi := t.hash(key)
	s := t.find(lo, hi)
	if s.end == 0 {
		if t.n >= t.most {
			return false
		}
		t.n++
	}
	*s = slot{lo, hi, max(s.end, offset+1)}
	return true
}

// grow doubles the table. At its final size, a tenth of it stays free.
func (t *keyTable) grow() {
	size := t.most + t.most/9 + 1
	for size/2 > max(len(t.slots), slotsFirst) {
		size /= 2
	}
	if size == len(t.slots) {
		return
	}
	old := t.slots
	t.slots = make([]slot, size)
	for _, s := range old {
		if s.end != 0 {
			*t.find(s.lo, s.hi) = s
		}
	}
}
