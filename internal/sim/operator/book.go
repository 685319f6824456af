package operator

// Book lists what was written to one partition, in order, and which of it may be gone. What may
// be gone once stays so: a raised limit does not bring records back.
type Book struct {
	entries []entry
	newest  map[string]int // by key
	bytes   int64
	// Entries below cut may be gone. So may those whose key has a newer entry below compacted.
	cut, compacted int
	expired        int64 // what was written until then has been too old
}

type entry struct {
	at     int64 // milliseconds
	before int64 // bytes of all earlier entries and this one
	next   int   // the next entry of its key; 0: none
}

// Add notes a write and returns its index. It happened at or after the given time, and takes at
// most so many bytes. An empty key is none.
func (b *Book) Add(key string, at, bytes int64) int {
	index := len(b.entries)
	b.bytes += bytes
	b.entries = append(b.entries, entry{at: at, before: b.bytes})
	if key == "" {
		return index
	}
	if b.newest == nil {
		b.newest = map[string]int{}
	}
	if older, ok := b.newest[key]; ok {
		b.entries[older].next = index
	}
	b.newest[key] = index
	return index
}

// Pass notes that an allowance has been in force until now.
func (b *Book) Pass(now int64, a Allowance) {
	for b.cut < len(b.entries) && (now-b.entries[b.cut].at >= a.Age || b.bytes-b.entries[b.cut].before >= a.Bytes) {
		b.cut++
	}
	b.expired = max(b.expired, now-a.Age)
	if a.Compacts {
		b.compacted = len(b.entries)
	}
}

// Trim notes that an operator has asked to delete the entries below an index.
func (b *Book) Trim(below int) { b.cut = max(b.cut, below) }

// MayBeGone reports whether anything has allowed the entry to be deleted.
func (b *Book) MayBeGone(index int) bool {
	next := b.entries[index].next
	return index < b.cut || next > 0 && next < b.compacted
}

// WrittenAt is the time that Add was given.
func (b *Book) WrittenAt(index int) int64 { return b.entries[index].at }

// IsExpired reports whether the entry itself has been too old. After an outage, a retry can lie behind younger entries.
func (b *Book) IsExpired(index int) bool { return b.entries[index].at <= b.expired }
