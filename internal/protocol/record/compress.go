package record

import (
	"cmp"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"holdfast/internal/platform/invariant"
)

// Compression is a codec with its level in Kafka's numbers (KIP-390): gzip 1-9,
// lz4 1-17, zstd from -131072 to 22. Level zero is the codec's default.
type Compression struct {
	Codec Codec
	Level int
}

// appendWriter collects what a compressor writes.
type appendWriter struct{ b []byte }

func (w *appendWriter) Write(p []byte) (int, error) {
	w.b = append(w.b, p...)
	return len(p), nil
}

// Building a compressor costs far more than compressing a small batch, so each level that a library distinguishes has
// a pool. A pool grows only with the compressors that are in use at once, and the garbage collector frees idle ones.
var (
	gzipWriters [gzip.BestCompression + 1]sync.Pool
	lz4Writers  [len(lz4Levels)]sync.Pool
	zstdWriters [zstd.SpeedBestCompression + 1]sync.Pool
)

// Compress appends the compressed form of src to dst. It fails only for a codec
// or level that does not exist.
func Compress(dst []byte, c Compression, src []byte) ([]byte, error) {
	switch c.Codec {
	case None:
		return append(dst, src...), nil
	case Snappy:
		return appendSnappy(dst, src), nil
	case Gzip:
		return appendGzip(dst, c.Level, src)
	case LZ4:
		return appendLZ4(dst, c.Level, src), nil
	case Zstd:
		return appendZstd(dst, c.Level, src), nil
	}
	return dst, fmt.Errorf("compress with codec %d: %w", c.Codec, ErrCodec)
}

func appendGzip(dst []byte, level int, src []byte) ([]byte, error) {
	if level < gzip.DefaultCompression || level > gzip.BestCompression {
		return dst, fmt.Errorf("compress with gzip level %d: the level must be from -1 to 9", level)
	}
	pool := &gzipWriters[max(level, 0)]
	w, ok := pool.Get().(*gzip.Writer)
	if !ok {
		var err error
		w, err = gzip.NewWriterLevel(nil, cmp.Or(level, gzip.DefaultCompression))
		invariant.Check(err == nil, "gzip options: %v", err)
	}
	defer pool.Put(w)
	return writeAll(dst, w, src), nil
}

// resetWriter is what gzip and lz4 writers have in common.
type resetWriter interface {
	io.WriteCloser
	Reset(io.Writer)
}

// writeAll compresses to memory, where no write can fail.
func writeAll(dst []byte, w resetWriter, src []byte) []byte {
	out := appendWriter{b: dst}
	w.Reset(&out)
	_, err := w.Write(src)
	if err == nil {
		err = w.Close()
	}
	invariant.Check(err == nil, "compress %d bytes to memory: %v", len(src), err)
	w.Reset(io.Discard)
	return out.b
}

// lz4DefaultLevel is the default of compression.lz4.level. Kafka uses the fast compressor for this level, and the
// high-compression one for all others, even for lower ones.
const lz4DefaultLevel = 9

// lz4Levels are the writer's levels; higher ones of Kafka mean the last. CCompatFast is the algorithm of Kafka's
// fast compressor.
var lz4Levels = [...]lz4.CompressionLevel{lz4.CCompatFast, lz4.Level1, lz4.Level2, lz4.Level3, lz4.Level4,
	lz4.Level5, lz4.Level6, lz4.Level7, lz4.Level8, lz4.Level9}

// newLZ4Writer makes frames as Java clients do: 64 KiB independent blocks and
// no checksums but the header's, because the batch has its own.
func newLZ4Writer(level lz4.CompressionLevel) *lz4.Writer {
	w := lz4.NewWriter(nil)
	err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false), lz4.ConcurrencyOption(1),
		lz4.CompressionLevelOption(level))
	invariant.Check(err == nil, "lz4 options: %v", err)
	return w
}

func appendLZ4(dst []byte, level int, src []byte) []byte {
	if level == lz4DefaultLevel {
		level = 0
	}
	level = min(max(level, 0), len(lz4Levels)-1)
	w, ok := lz4Writers[level].Get().(*lz4.Writer)
	if !ok {
		w = newLZ4Writer(lz4Levels[level])
	}
	defer lz4Writers[level].Put(w)
	return writeAll(dst, w, src)
}

func newZstdWriter(speed zstd.EncoderLevel) *zstd.Encoder {
	w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(speed),
		zstd.WithWindowSize(zstdWindowMax/2), zstd.WithZeroFrames(true), zstd.WithEncoderCRC(false))
	invariant.Check(err == nil, "zstd options: %v", err)
	return w
}

func appendZstd(dst []byte, level int, src []byte) []byte {
	speed := zstd.SpeedDefault
	if level != 0 {
		speed = zstd.EncoderLevelFromZstd(level)
	}
	w, ok := zstdWriters[speed].Get().(*zstd.Encoder)
	if !ok {
		w = newZstdWriter(speed)
	}
	defer zstdWriters[speed].Put(w)
	return w.EncodeAll(src, dst)
}
