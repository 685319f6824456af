package datadir

import (
	"bytes"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// cached appends as a partition in page-cache mode does: nothing is submitted.
func (f *fixture) cached(i, number, size int) {
	f.t.Helper()
	f.inMemory(i, number, size)
	f.must(f.logs[i].WriteOut())
}

// inMemory appends, and may leave a small batch in memory.
func (f *fixture) inMemory(i, number, size int) {
	f.t.Helper()
	l, r := f.logs[i], f.told[i]
	b := record.NewBuilder(record.Options{})
	for n := 0; n < size; n += 1000 {
		b.Append(kafka.Timestamp(1000+number), nil, bytes.Repeat([]byte{byte(number), byte(n >> 10)}, 500))
	}
	data, err := b.Build(nil)
	f.must(err)
	record.SetBase(data, l.End(), 0)
	h, err := record.ParseHeader(data)
	f.must(err)
	span, err := l.Append(data, []record.Header{h}, kafka.Timestamp(1000+number))
	f.must(err)
	r.mu.Lock()
	r.bytes = append(r.bytes, data...)
	r.ends, r.sizes = append(r.ends, span.End), append(r.sizes, len(r.bytes))
	r.mu.Unlock()
}

func (f *fixture) covered(i int) {
	f.t.Helper()
	f.d.Cover(f.told[i], f.logs[i], f.logs[i].End())
	f.barrier()
	if got, want := f.told[i].told(), f.logs[i].End(); got != want {
		f.t.Fatalf("log %d is durable up to %d, want %d", i, got, want)
	}
}

// What a topic has written in page-cache mode is durable once Cover has said so.
func TestCover_OutlivesACrash(t *testing.T) {
	for seed := range uint64(40) {
		f := newFixture(t)
		f.append(0, 1, 800)
		if seed%2 == 0 {
			f.barrier()
		}
		for n := range 12 { // rolls
			f.cached(0, n+2, 60<<10)
			if n == 6 && seed%3 == 0 {
				_, err := f.logs[0].Checkpoint()
				f.must(err)
			}
		}
		f.cached(0, 20, 800)
		f.covered(0)
		if seed%4 == 1 {
			f.append(0, 21, 800)
			f.barrier()
		}
		f.crash(seed)
		f.verify(0)
		f.d.Close()
	}
}

// A small batch is in memory only, as one is that was appended while the topic was about to
// leave page-cache mode.
func TestCover_WhatIsInMemoryOnly(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.barrier()
	f.inMemory(0, 2, 800)
	f.covered(0)
	f.crash(1)
	defer f.d.Close()
	if end, told := f.logs[0].End(), f.told[0].told(); end < told {
		t.Errorf("LOST: reported durable up to %d, the log ends at %d", told, end)
	}
}
