package mirrorsalvage_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/copying/mirrorsalvage"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

const promoted = 100

func pieceOf(t testing.TB, late []record.Record, from, to kafka.Offset, isKeyed bool) *mirrorsalvage.Chunk {
	b := record.NewBuilder(record.Options{BaseOffset: promoted})
	for _, r := range late {
		b.Append(r.Timestamp, r.Key, r.Value)
	}
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	target := mirrorsalvage.Target{Partition: kafka.TopicPartition{Topic: "prices"}, Promoted: promoted, IsCompacted: isKeyed}
	p, unread := mirrorsalvage.NewChunk(target, mirrorsource.Fetched{Batches: batch}, from, to)
	if unread != nil {
		t.Fatal(unread)
	}
	return p
}

// save appends the chunk's unsaved records to the local log `here`, and returns the new log.
func save(t *testing.T, p *mirrorsalvage.Chunk, here []record.Record) []record.Record {
	for _, r := range here {
		p.Observe(r)
	}
	batch, appended, err := p.Batch(promoted + kafka.Offset(len(here)))
	if batch != nil {
		appended()
		err = record.Iterate(batch, 0, func(r record.Record) error {
			r.Offset, r.Headers = promoted+kafka.Offset(len(here)), slices.Clone(r.Headers)
			here = append(here, r)
			return nil
		})
	}
	if err != nil || p.HasDue() {
		t.Fatal("records are left: ", err)
	}
	return here
}

func tableOf(records []record.Record) map[string]string {
	table := map[string]string{}
	for _, r := range records {
		table[string(r.Key)] = string(r.Value)
	}
	return table
}

// Chunks of late source records are saved, some twice, between local client writes. Each record is saved once, and
// none overrides a newer local value for its key.
func TestPiece_SavesOnceAndLetsNoOlderValueWin(t *testing.T) {
	for seed := range uint64(500) {
		random, isKeyed := rand.New(rand.NewPCG(seed, 0)), seed%2 == 0
		draw := func(value string) record.Record {
			r := record.Record{Key: fmt.Append(nil, random.IntN(8)), Value: []byte(value), Timestamp: kafka.Timestamp(random.IntN(1 << 30))}
			if random.IntN(5) == 0 {
				r.Value = nil
			}
			return r
		}
		var late, own, here []record.Record
		for i := range 20 {
			late = append(late, draw(fmt.Sprint("late", i)))
		}
		for from := kafka.Offset(promoted); from < promoted+20; {
			if r := draw("own"); random.IntN(2) == 0 {
				// a client writes back a record that it read, with its headers
				if r.Offset = promoted + kafka.Offset(len(here)); isKeyed && len(here) > 0 {
					read := here[random.IntN(len(here))]
					r.Key, r.Headers = read.Key, read.Headers
				}
				own, here = append(own, r), append(here, r)
			}
			p := pieceOf(t, late, from, from+1+kafka.Offset(random.IntN(6)), isKeyed)
			// otherwise the progress entry is lost, and the chunk is saved again
			if here = save(t, p, here); random.IntN(3) > 0 {
				from = p.To
			}
		}
		if want := tableOf(slices.Concat(late, own)); isKeyed && !maps.Equal(tableOf(here), want) {
			t.Fatalf("seed %d: the table is %v, want %v", seed, tableOf(here), want)
		}
		saved := slices.DeleteFunc(here, func(r record.Record) bool { return len(r.Headers) == 0 })
		if !isKeyed && !slices.EqualFunc(saved, late, func(a, b record.Record) bool { return a.Timestamp == b.Timestamp }) {
			t.Fatalf("seed %d: %d records were saved of %d, or in another order", seed, len(saved), len(late))
		}
	}
}

// A late record counts as already saved only if the salvage header has exactly its topic, partition and offset.
func FuzzHeader(f *testing.F) {
	for _, mark := range []string{"prices-0@100", "prices-1@100", "prices-0@", "prices-0@-9223372036854775808", "@100", ""} {
		f.Add(mark)
	}
	f.Fuzz(func(t *testing.T, mark string) {
		r := record.Record{Offset: 500, Key: []byte("k"), Value: []byte("v")}
		p := pieceOf(t, []record.Record{r}, promoted, promoted+1, false)
		r.Headers = []record.KeyValue{{Key: mirrorsalvage.Header, Value: []byte(mark)}}
		if p.Observe(r); p.HasDue() == (mark == "prices-0@100") {
			t.Errorf("with %q it is due: %t", mark, p.HasDue())
		}
	})
}

// The source lost the second record of a failback, and gave the failback's producer ID to a client. That client's
// record must still be saved.
func TestPiece_AProducerIDIsNoProof(t *testing.T) {
	returner := kafka.ProducerID(7)
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: returner}})
	b.Append(1, nil, []byte("returned"))
	b.Append(2, nil, []byte("new"))
	batch, err := b.Build(nil)
	p, unread := mirrorsalvage.NewChunk(mirrorsalvage.Target{FailbackProducer: &returner}, mirrorsource.Fetched{Batches: batch}, 0, 2)
	if err != nil || unread != nil {
		t.Fatal(err, unread)
	}
	here := save(t, p, []record.Record{{Offset: 4, Timestamp: 1, Value: []byte("returned")},
		{Offset: 5, Timestamp: 2, Value: []byte("lost")}})
	if p.Present != 1 || len(here) != 3 || string(here[2].Value) != "new" {
		t.Errorf("%d are here already, and the log has %d records", p.Present, len(here))
	}
}
