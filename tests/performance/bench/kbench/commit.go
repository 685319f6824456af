package main

import (
	"encoding/binary"
	"sync"
)

// commits says which appends are on every replica, and durable where the mode asks for it.
type commits struct {
	synced    int64 // the last append that is durable here
	committed int64
	pending   []advance
	changed   *sync.Cond // committed has grown
}

// advance is what consumers may read once the append is committed.
type advance struct {
	seq int64
	of  *mark
	to  place
}

// place is a position in a partition, by offset and by byte.
type place struct{ offset, at int64 }

// mark is what clients may know of a partition.
type mark struct {
	mu      sync.Mutex
	end     place
	visible place   // consumers read up to here
	batches []place // of each batch, where it begins
	waiting []chan struct{}
}

// advance lets change take down what has become durable, and commits what can be.
func (b *limitBroker) advance(change func()) {
	b.disk.mu.Lock()
	defer b.disk.mu.Unlock()
	change()
	b.commit()
}

// commit finds out what is committed. The caller holds disk.mu.
func (b *limitBroker) commit() {
	all := b.disk.written
	if b.disk.mode != modeFile {
		all = b.synced
	}
	for _, f := range b.followers {
		all = min(all, f.acked)
	}
	if all <= b.committed {
		return
	}
	b.committed = all
	done := 0
	for ; done < len(b.pending) && b.pending[done].seq <= all; done++ {
		b.pending[done].of.show(b.pending[done].to)
	}
	b.pending = b.pending[:copy(b.pending, b.pending[done:])]
	b.changed.Broadcast()
}

// show lets consumers read up to a place, and wakes those that wait.
func (m *mark) show(to place) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.visible = to
	for _, w := range m.waiting {
		select {
		case w <- struct{}{}:
		default:
		}
	}
	m.waiting = m.waiting[:0]
}

// Where a record batch has its base offset and its number of records.
const (
	batchOffset = 0
	batchCount  = 57
	batchHeader = 61
)

// append stores a batch that lies in the memory of a request, and sends it to the
// followers. It returns the offset, and the number of the append.
func (b *limitBroker) append(request *buffer, partition int32, batch []byte) (offset, seq int64) {
	m, count := b.marks[partition], int64(binary.BigEndian.Uint32(batch[batchCount:]))
	b.disk.mu.Lock()
	defer b.disk.mu.Unlock()
	m.mu.Lock()
	begin := m.end
	m.end = place{begin.offset + count, begin.at + int64(len(batch))}
	end := m.end
	m.batches = append(m.batches, begin)
	m.mu.Unlock()
	binary.BigEndian.PutUint64(batch[batchOffset:], uint64(begin.offset))
	seq = b.disk.written + 1
	if _, err := b.disk.files[partition].WriteAt(batch, begin.at); err != nil {
		stop("write a segment", err)
	}
	b.pending = append(b.pending, advance{seq, m, end})
	b.disk.wrote(seq, int(partition), batch)
	for _, f := range b.followers {
		request.users.Add(1)
		f.queue <- newFrame(seq, partition, batch, request)
	}
	if b.disk.mode == modeFile && len(b.followers) == 0 {
		b.commit()
	}
	return begin.offset, seq
}
