package log

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/journal"
)

// FuzzRecovery opens a directory whose files hold anything. Whatever it is, Open
// answers, and what it serves is valid from end to end.
func FuzzRecovery(f *testing.F) {
	f.Add([]byte{0}, uint64(1))
	f.Add(bytes.Repeat([]byte{0, 0, 0, 1}, 50), uint64(2))
	f.Fuzz(fuzzOne)
}

func fuzzOne(t *testing.T, noise []byte, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	m := vfs.NewMem(seed)
	o := Options{FS: m, Clock: clock.Real{}, Dir: "/p", Key: journal.Key{Partition: 1}, Topic: "t", Config: DefaultConfig()}
	o.Config.SegmentBytes, o.Config.IndexIntervalBytes = 700, 100
	l, err := Create(o)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 12 {
		b := record.NewBuilder(record.Options{BaseOffset: l.End(), LeaderEpoch: kafka.LeaderEpoch(i / 5)})
		b.Append(kafka.Timestamp(i), nil, make([]byte, 20+r.IntN(90)))
		data, err := b.Build(nil)
		if err != nil {
			t.Fatal(err)
		}
		h, _ := record.ParseHeader(data)
		if _, err := l.Append(data, []record.Header{h}, kafka.Timestamp(i)); err != nil {
			t.Fatal(err)
		}
		if r.IntN(4) == 0 {
			if _, err := l.Checkpoint(); err != nil {
				t.Fatal(err)
			}
		}
	}
	m = m.Kill()
	o.FS = m
	scribble(t, m, noise, r)
	entry := journal.Entry{Kind: journal.Data, Key: o.Key, Base: kafka.Offset(r.IntN(15)), Length: int64(len(noise)), Payload: noise,
		Position: int64(r.IntN(800))}
	entry.End = entry.Base + 1
	replay := Replay{Clean: r.IntN(2) == 0}
	if r.IntN(3) == 0 && len(noise) > 0 {
		replay.Entries = []journal.Entry{entry}
	}
	served(t, o, replay)
}

// scribble overwrites places of some files by noise.
func scribble(t *testing.T, m *vfs.Mem, noise []byte, r *rand.Rand) {
	entries, err := m.ReadDir("/p")
	if err != nil {
		t.Fatal(err)
	}
	for len(noise) > 0 {
		n := min(len(noise), 1+r.IntN(12))
		e := entries[r.IntN(len(entries))]
		info, err := m.Stat("/p/" + e.Name)
		if err != nil {
			t.Fatal(err)
		}
		if int64(n) <= info.Size {
			if err := m.Corrupt("/p/"+e.Name, r.Int64N(info.Size-int64(n)+1), noise[:n]); err != nil {
				t.Fatal(err)
			}
		}
		noise = noise[n:]
	}
}

func served(t *testing.T, o Options, replay Replay) {
	l, _, err := Open(o, replay)
	if err != nil {
		return
	}
	next := l.Start()
	for next < l.End() {
		rng, err := l.Read(next, l.End(), 1<<20, true)
		if _, bad := errors.AsType[*CorruptionError](err); bad {
			return // seen when it was read, not served
		}
		if err != nil || rng.Length == 0 {
			t.Fatalf("read at %d of [%d, %d): %+v, %v", next, l.Start(), l.End(), rng, err)
		}
		rng.Source.Release()
		next = rng.End
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}
