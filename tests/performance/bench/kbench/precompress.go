package main

import (
	"bytes"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// precompressor compresses one batch of each length, and sends it again in place of all later ones of that length.
// Otherwise the client would take most of the machine from the brokers.
//
// The records must all have the same size and timestamp. Batches of equal length then have the same number of records,
// so the header of one fits the records of another.
type precompressor struct {
	kgo.Compressor
	batches sync.Map // from the uncompressed length to a compressedBatch
}

type compressedBatch struct {
	records []byte
	codec   kgo.CompressionCodecType
}

// Compress implements kgo.Compressor.
func (p *precompressor) Compress(_ *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	known, ok := p.batches.Load(len(src))
	if !ok {
		records, codec := p.Compressor.Compress(new(bytes.Buffer), src, flags...)
		known, _ = p.batches.LoadOrStore(len(src), compressedBatch{bytes.Clone(records), codec})
	}
	batch := known.(compressedBatch)
	return batch.records, batch.codec
}

// precompressed returns the options of a producer that uses a precompressor, unless it does not compress.
func (o options) precompressed() ([]kgo.Opt, error) {
	compressor, err := kgo.DefaultCompressor(o.codec)
	if compressor == nil {
		return o.producer(), err
	}
	return append(o.producer(), kgo.WithCompressor(&precompressor{Compressor: compressor})), err
}
