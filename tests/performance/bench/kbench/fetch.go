package main

import (
	"encoding/binary"
	"os"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetch waits until there is something to read, or for as long as the client does. The
// reply is written by hand, because its records are ranges of files.
func (b *limitBroker) fetch(q *kmsg.FetchRequest, correlation []byte) (reply, error) {
	deadline := time.NewTimer(time.Duration(q.MaxWaitMillis) * time.Millisecond)
	defer deadline.Stop()
	wake, late := make(chan struct{}, 1), false
	for {
		r, size, err := b.collect(q, correlation, wake)
		if err != nil || size > 0 || late {
			return r, err
		}
		select {
		case <-wake:
		case <-deadline.C:
			late = true
		}
	}
}

// collect makes a reply of what can be read at the moment, and says how many bytes of
// records it has. If there are none, wake is told of the next.
func (b *limitBroker) collect(q *kmsg.FetchRequest, correlation []byte, wake chan struct{}) (r reply, records int64, err error) {
	out := append(make([]byte, 4, 512), correlation...)
	out = append(out, 0, 0, 0, 0) // throttle time
	if q.Version >= 7 {
		out = append(out, 0, 0, 0, 0, 0, 0) // error, session
	}
	out = binary.BigEndian.AppendUint32(out, uint32(len(q.Topics)))
	for _, t := range q.Topics {
		out = binary.BigEndian.AppendUint16(out, uint16(len(t.Topic)))
		out = append(out, t.Topic...)
		out = binary.BigEndian.AppendUint32(out, uint32(len(t.Partitions)))
		for _, p := range t.Partitions {
			m, err := b.mark(p.Partition)
			if err != nil {
				return r, 0, err
			}
			from, to, visible := m.readable(p.FetchOffset, int64(p.PartitionMaxBytes), wake)
			data := piece{at: from, size: to - from}
			if records > 0 && records+data.size > int64(q.MaxBytes) {
				data.size = 0
			}
			out = appendPartition(out, q.Version, p.Partition, visible, data.size)
			if data.size == 0 {
				continue
			}
			// A descriptor of its own has a position of its own.
			if data.file, err = os.Open(b.disk.files[p.Partition].Name()); err != nil {
				return r, 0, err
			}
			r.parts = append(r.parts, piece{bytes: out}, data)
			records += data.size
			out = nil
		}
	}
	r.parts = append(r.parts, piece{bytes: out})
	total := records - 4
	for _, p := range r.parts {
		total += int64(len(p.bytes))
	}
	binary.BigEndian.PutUint32(r.parts[0].bytes, uint32(total))
	return r, records, nil
}

// appendPartition is the header of a partition in versions 4 to 11.
func appendPartition(out []byte, version int16, partition int32, visible, size int64) []byte {
	const none = ^uint32(0)
	out = binary.BigEndian.AppendUint32(out, uint32(partition))
	out = append(out, 0, 0)                                   // error
	out = binary.BigEndian.AppendUint64(out, uint64(visible)) // high watermark
	out = binary.BigEndian.AppendUint64(out, uint64(visible)) // last stable offset
	if version >= 5 {
		out = binary.BigEndian.AppendUint64(out, 0) // log start
	}
	out = binary.BigEndian.AppendUint32(out, none) // aborted transactions
	if version >= 11 {
		out = binary.BigEndian.AppendUint32(out, none) // preferred replica
	}
	return binary.BigEndian.AppendUint32(out, uint32(size))
}

// readable is the range of the file that begins with the batch of an offset, has whole
// batches, and is no longer than most where that is possible. If there is nothing, wake is
// told of the next records.
func (m *mark) readable(offset, most int64, wake chan struct{}) (from, to, visible int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if offset >= m.visible.offset {
		m.waiting = append(m.waiting, wake)
		return 0, 0, m.visible.offset
	}
	first := sort.Search(len(m.batches), func(i int) bool { return m.batches[i].offset > offset }) - 1
	from, to = m.batches[first].at, m.visible.at
	if from+most < to {
		last := sort.Search(len(m.batches), func(i int) bool { return m.batches[i].at > from+most }) - 1
		if last = max(last, first+1); last < len(m.batches) {
			to = min(to, m.batches[last].at)
		}
	}
	return from, to, m.visible.offset
}
