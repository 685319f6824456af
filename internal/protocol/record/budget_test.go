package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"testing"

	"github.com/golang/snappy"
	"github.com/klauspost/compress/zstd"

	"holdfast/internal/protocol/kafka"
)

// countingBudget grants everything. If it is busy, it does so only to a caller that waits.
type countingBudget struct {
	t          *testing.T
	busy       bool
	held, peak int
}

func (b *countingBudget) Acquire(bytes int) {
	if b.held != 0 {
		b.t.Errorf("a caller waits while it holds %d bytes", b.held)
	}
	b.held, b.peak = bytes, max(b.peak, bytes)
}

func (b *countingBudget) TryGrow(_, more int) bool {
	if !b.busy {
		b.held += more
		b.peak = max(b.peak, b.held)
	}
	return !b.busy
}

func (b *countingBudget) Release(bytes int) { b.held -= bytes }

func useBudget(t *testing.T, busy bool) *countingBudget {
	b := &countingBudget{t: t, busy: busy}
	SetBudgets(b, nil)
	t.Cleanup(func() {
		SetBudgets(nil, nil)
		if b.held != 0 {
			t.Errorf("%d bytes are still held", b.held)
		}
	})
	return b
}

// zeroRecords encodes records with values of `size` zeroes. Record i has the timestamp delta 10*i.
func zeroRecords(count, size int) (records []byte) {
	value := make([]byte, size)
	for i := range int64(count) {
		head := binary.AppendVarint(binary.AppendVarint([]byte{0}, 10*i), i)
		head = binary.AppendVarint(binary.AppendVarint(head, -1), int64(size))
		records = binary.AppendVarint(records, int64(len(head)+size+1))
		records = append(append(append(records, head...), value...), 0)
	}
	return records
}

func batchWithPayload(codec Codec, count int, payload []byte) ([]byte, Header) {
	b := slices.Concat(make([]byte, HeaderSize), payload)
	b[posMagic] = magic2
	h := seal(b, Header{Attributes: Attributes(codec), Count: int32(count), LastOffsetDelta: int32(count - 1), BaseTimestamp: 1000,
		MaxTimestamp: kafka.Timestamp(1000 + 10*(count-1)), ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1})
	return b, h
}

type packing struct {
	name    string
	codec   Codec
	payload []byte
	isWhole bool // It cannot be streamed in a little memory.
}

func packings(t *testing.T, records []byte) []packing {
	var wide bytes.Buffer
	w, err := zstd.NewWriter(&wide, zstd.WithWindowSize(2*zstdWindowMax), zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	all := []packing{{"raw snappy", Snappy, snappy.Encode(nil, records), true}, {"wide zstd", Zstd, writeAll(nil, w, records), true}}
	for _, codec := range []Codec{Gzip, Snappy, LZ4, Zstd} {
		payload, err := Compress(nil, Compression{Codec: codec}, records)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, packing{codec.String(), codec, payload, false})
	}
	return all
}

func TestBudget_CoversWhatIsDecompressedWhole(t *testing.T) {
	const count = 50
	records := zeroRecords(count, 100<<10)
	rules := Rules{BeforeMax: NoBound, AfterMax: NoBound}
	for _, p := range packings(t, records) {
		t.Run(p.name, func(t *testing.T) {
			b, h := batchWithPayload(p.codec, count, p.payload)
			budget := useBudget(t, false)
			if _, err := ValidateProduce(b, rules); err != nil || (budget.peak >= len(records)) != p.isWhole {
				t.Errorf("validation reserves %d bytes for %d; error %v", budget.peak, len(records), err)
			}
			for _, busy := range []bool{false, true} {
				budget.busy, budget.peak = busy, 0
				out, _, err := Recompress(b, h, Compression{Codec: None}, rules)
				if err != nil || !bytes.Equal(out[HeaderSize:], records) || budget.peak < 2*len(records) {
					t.Errorf("busy=%v: recompression gives %d bytes of %d, and reserves %d; error %v",
						busy, len(out), len(records), budget.peak, err)
				}
			}
		})
	}
}

func TestBudget_AnOrdinaryBatchAsksNone(t *testing.T) {
	budget := useBudget(t, true)
	payload, _ := Compress(nil, Compression{Codec: LZ4}, zeroRecords(100, 1000))
	b, h := batchWithPayload(LZ4, 100, payload)
	if _, _, err := Recompress(b, h, Compression{Codec: Zstd}, Rules{}); err != nil || budget.peak != 0 {
		t.Errorf("reserved %d bytes, want none; error %v", budget.peak, err)
	}
}

func firstIn(b []byte, from kafka.Offset, ts kafka.Timestamp) (Record, bool, error) {
	return FirstFrom(len(b), func(dst []byte) error { copy(dst, b); return nil }, from, ts)
}

func TestFirstFrom_StreamsABatchOfAnySize(t *testing.T) {
	const count = 66
	for _, p := range packings(t, zeroRecords(count, 1<<20)) {
		t.Run(p.name, func(t *testing.T) {
			b, h := batchWithPayload(p.codec, count, p.payload)
			budget := useBudget(t, true)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			r, found, err := firstIn(b, 0, h.MaxTimestamp-5)
			runtime.ReadMemStats(&after)
			if err != nil || !found || r.Offset != count-1 || r.Timestamp != h.MaxTimestamp {
				t.Errorf("found %v: %+v, error %v; want the last record", found, r, err)
			}
			if got := int(after.TotalAlloc - before.TotalAlloc); got > budget.peak+16<<20 {
				t.Errorf("allocated %d bytes, and reserved %d", got, budget.peak)
			}
		})
	}
}

// FuzzFirstFrom compares FirstFrom with Iterate.
func FuzzFirstFrom(f *testing.F) {
	f.Add(zeroRecords(5, 3), uint8(None), uint8(5), int64(2), int64(1005))
	f.Add(zeroRecords(5, 3), uint8(None), uint8(5), int64(0), int64(2000))
	f.Add(snappy.Encode(nil, zeroRecords(5, 3)), uint8(Snappy), uint8(5), int64(0), int64(1030))
	f.Fuzz(func(t *testing.T, payload []byte, codec, count uint8, from, ts int64) {
		b, _ := batchWithPayload(Codec(codec%5), int(count), payload)
		got, found, err := firstIn(b, kafka.Offset(from), kafka.Timestamp(ts))
		if _, isCorrupt := errors.AsType[*CorruptionError](err); err != nil && !isCorrupt {
			t.Fatalf("error %v, want a CorruptionError", err)
		}
		var want []Record
		if Iterate(b, 1<<20, func(r Record) error {
			if r.Offset >= kafka.Offset(from) && r.Timestamp >= kafka.Timestamp(ts) {
				want = append(want, r)
			}
			return nil
		}) != nil {
			return
		}
		if err != nil || found != (len(want) > 0) || found && (got.Offset != want[0].Offset || got.Timestamp != want[0].Timestamp) {
			t.Errorf("found %v: %+v, error %v; want the first of %+v", found, got, err, want)
		}
	})
}
