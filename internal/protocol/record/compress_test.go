package record_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"holdfast/internal/protocol/record"
)

// orders returns `size` bytes of JSON text that compresses to about a third.
func orders(size int) (text []byte) {
	random := rand.New(rand.NewPCG(1, 2))
	for len(text) < size {
		text = fmt.Appendf(text, `{"sku":"sku-%d","price":%d,"state":%q}`, random.IntN(9999), random.IntN(99999),
			[]string{"open", "paid", "sent"}[random.IntN(3)])
	}
	return text[:size]
}

func compressed(t testing.TB, codec record.Codec, level int, src []byte) []byte {
	t.Helper()
	out, err := record.Compress(nil, record.Compression{Codec: codec, Level: level}, src)
	if err != nil {
		t.Fatalf("%v at level %d: %v", codec, level, err)
	}
	return out
}

func TestCompress_ReusesTheCompressorOfEveryLevel(t *testing.T) {
	text := orders(500)
	for codec, levels := range map[record.Codec][]int{
		record.Gzip: {-1, 1, 6, 9}, record.LZ4: {1, 9, 17}, record.Zstd: {-131072, 1, 3, 7, 22},
	} {
		for _, level := range levels {
			const most = 16 << 10
			used := uint64(math.MaxUint64)
			for try := 0; try < 20 && used > most; try++ { // A sync.Pool may drop an item at any time.
				used = allocated(func() { compressed(t, codec, level, text) })
			}
			if used > most {
				t.Errorf("%v at level %d allocates %d bytes for each batch", codec, level, used)
			}
		}
	}
}

func TestCompress_ReusedCompressorsKeepTheirLevel(t *testing.T) {
	text := orders(30_000)
	for _, c := range []struct {
		codec        record.Codec
		fast, strong int
	}{{record.Gzip, 1, 9}, {record.LZ4, 9, 8}, {record.LZ4, 9, 17}, {record.Zstd, 1, 22}} {
		for range 3 {
			fast, strong := compressed(t, c.codec, c.fast, text), compressed(t, c.codec, c.strong, text)
			if len(strong) >= len(fast) {
				t.Errorf("%v: %d bytes at level %d, and %d at level %d", c.codec, len(fast), c.fast, len(strong), c.strong)
			}
		}
	}
}

func TestCompress_KafkasDefaultLevelsAreTheCodecsDefaults(t *testing.T) {
	text := orders(30_000)
	for codec, level := range map[record.Codec]int{record.Gzip: -1, record.LZ4: 9, record.Zstd: 3} {
		if !bytes.Equal(compressed(t, codec, level, text), compressed(t, codec, 0, text)) {
			t.Errorf("%v: level %d is not the default", codec, level)
		}
	}
}

func TestRecompress_ResultsShareNoMemory(t *testing.T) {
	var sent, stored [][]byte
	for _, from := range codecs {
		for _, to := range codecs {
			batch := build(t, 3+len(sent), 200, record.Options{Compression: record.Compression{Codec: from}})
			h, err := record.ValidateProduce(batch, open)
			if err != nil {
				t.Fatal(err)
			}
			out, _, err := record.Recompress(batch, h, record.Compression{Codec: to}, open)
			if err != nil {
				t.Fatal(err)
			}
			sent, stored = append(sent, batch), append(stored, out)
		}
	}
	for i := range sent {
		same, err := record.SameRecords(sent[i], stored[i], open)
		if err = errors.Join(err, record.Verify(stored[i])); !same || err != nil {
			t.Errorf("batch %d has changed: %v", i, err)
		}
	}
}

func TestSnappy_RefusesWhatClientsCannotRead(t *testing.T) {
	for name, block := range map[string][]byte{
		"an S2 repeat after a copy":    {9, 0, 'x', 0x01, 1, 0x01, 0},
		"a size of six bytes":          {0x81, 0x80, 0x80, 0x80, 0x80, 0, 0, 'x'},
		"32 MiB declared for one byte": {0x80, 0x80, 0x80, 0x10, 0, 'x'},
		"fewer bytes than declared":    {2, 0, 'x'},
		"more bytes than declared":     {1, 0, 'x', 0, 'y'},
		"a copy from before the block": {5, 0, 'x', 0x01, 2},
	} {
		var err error
		used := allocated(func() { _, err = record.Decompress(nil, record.Snappy, block, record.MaxDecompressedDefault) })
		if !errors.Is(err, record.ErrCompression) || used > 1<<20 {
			t.Errorf("%s: %v, %d bytes allocated", name, err, used)
		}
	}
}
