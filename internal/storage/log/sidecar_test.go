package log

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// Checksums of blocks that are put together from those of the batches are those of the
// bytes. Where a batch went elsewhere, or was changed, they are not used.
func TestBlockSums_FromTheBatch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	data := make([]byte, 4*logfile.BlockSize)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	used, refused := 0, 0
	try := func(size, at int64, length int, spoil func([]byte)) {
		t.Helper()
		from := r.IntN(logfile.BlockSize / 2)
		batch := slices.Clone(data[from : from+length])
		sums := sumsAt(at, batch)
		if want := record.Checksum(batch); sums.Batch != want {
			t.Fatalf("%d bytes at %d: batch %08x, want %08x", length, at, sums.Batch, want)
		}
		spoil(batch)
		var looked, summed blockSums
		for _, s := range []*blockSums{&looked, &summed} {
			if size < logfile.BlockSize {
				s.add(data[:size])
			} else {
				s.skip(size)
			}
		}
		looked.add(batch)
		if summed.addSummed(batch, record.Checksum(batch), sums) {
			used++
		} else {
			refused++
			summed.add(batch)
		}
		if !slices.Equal(looked.all(nil), summed.all(nil)) || looked.filled != summed.filled {
			t.Errorf("%d bytes at %d, summed for %d: %08x, want %08x", length, size, at, summed.all(nil), looked.all(nil))
		}
	}
	asItIs := func([]byte) {}
	for _, at := range []int64{0, 1, 100, logfile.BlockSize - 100, logfile.BlockSize - 62, logfile.BlockSize - 61, logfile.BlockSize - 60,
		logfile.BlockSize - 22, logfile.BlockSize - 21, logfile.BlockSize - 20, logfile.BlockSize - 1} {
		first := logfile.BlockSize - int(at)
		for _, length := range []int{record.HeaderSize, first / 2, first - 1, first, first + 1, first + logfile.BlockSize - 1,
			first + logfile.BlockSize, first + logfile.BlockSize + 1, first + 2*logfile.BlockSize} {
			if length < record.HeaderSize {
				continue
			}
			try(at, at, length, asItIs)
			try(at, at, length, func(b []byte) { b[3]++ })                   // offset and epoch are not covered
			try(at, at, length, func(b []byte) { b[record.ChecksumFrom]++ }) // stamped by the broker
			try(at+1, at, length, asItIs)                                    // another append came between
			try(3*logfile.BlockSize+at, at, length, asItIs)                  // nothing is known of the block
			try(3*logfile.BlockSize+at+1, 0, length, asItIs)
		}
	}
	if used < 70 || refused < 200 {
		t.Errorf("the sums of %d batches were used, of %d not", used, refused)
	}
}

// Appends in turn find their sums right, and what is noted of the segment is what it holds.
func TestSum_OfAppendsInTurn(t *testing.T) {
	l := reviewLog(t, vfs.NewMem(1), 1<<30)
	var looked blockSums
	for i := range 12 {
		b := record.NewBuilder(record.Options{})
		b.Append(1000, nil, bytes.Repeat([]byte{byte(i)}, 20_000*(1+i%7*2)))
		data, err := b.Build(nil)
		if err != nil {
			t.Fatal(err)
		}
		sums, before := l.Sum(data, 0), l.active().position.sums
		record.SetBase(data, l.End(), 0)
		h, err := record.ParseHeader(data)
		if err != nil {
			t.Fatal(err)
		}
		if before.full = slices.Clone(before.full); !before.addSummed(data, h.CRC, sums) {
			t.Errorf("append %d of %d bytes looks at them again", i, len(data))
		}
		if _, err := l.AppendSummed(data, []record.Header{h}, kafka.Timestamp(1000), sums); err != nil {
			t.Fatal(err)
		}
		looked.add(data)
	}
	if got := l.active().position.sums.all(nil); !slices.Equal(got, looked.all(nil)) || len(got) < 10 {
		t.Errorf("blocks %08x, want %08x", got, looked.all(nil))
	}
}
