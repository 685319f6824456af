package worlds_test

import (
	"bytes"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/record"
)

// decompressor replaces that of franz-go, which leaves its zstd decoders to a finalizer. That closes a channel of
// the synctest bubble from outside, which is fatal.
type decompressor struct{}

func (decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec == kgo.CodecZstd {
		return record.Decompress(nil, record.Zstd, src, math.MaxInt32)
	}
	return kgo.DefaultDecompressor().Decompress(src, codec)
}

// zstdCompressor replaces that of franz-go, whose encoders have a finalizer too.
type zstdCompressor struct{}

func (zstdCompressor) Compress(dst *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	out, err := record.Compress(dst.AvailableBuffer(), record.Compression{Codec: record.Zstd}, src)
	if err != nil {
		return nil, kgo.CodecError
	}
	return out, kgo.CodecZstd
}
