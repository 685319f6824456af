package record

import (
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
)

// recompressBuffers holds the intermediate results of Recompress, so that only the new batch is allocated.
type recompressBuffers struct{ plain, compressed []byte }

// recompressKeepMax is the largest total size of buffers that go back to the pool.
const recompressKeepMax = 4 << 20

var recompressPool = sync.Pool{New: func() any { return new(recompressBuffers) }}

func (b *recompressBuffers) release() {
	if cap(b.plain)+cap(b.compressed) <= recompressKeepMax {
		recompressPool.Put(b)
	}
}

// Recompress gives the batch that ValidateProduce accepted, with header h, the
// codec of a topic whose compression.type names one. A batch that already has
// the codec is returned as it is, whatever its level, as Kafka does; otherwise
// the result is a new slice with its own header. The new batch may be the
// larger one, so that r.MaxBytes is applied again. Errors are *Rejection.
func Recompress(b []byte, h Header, c Compression, r Rules) ([]byte, Header, error) {
	from := h.Attributes.Compression()
	if from == c.Codec {
		return b, h, nil
	}
	memory := reservation{from: decompressionBudget}
	defer memory.release()
	buffers := recompressPool.Get().(*recompressBuffers)
	defer buffers.release()
	var err error
	records := b[HeaderSize:]
	if from != None {
		if buffers.plain, err = decompress(buffers.plain[:0], from, records, r.maxDecompressed(), &memory); err != nil {
			return nil, Header{}, rejectRecords(err)
		}
		records = buffers.plain
	}
	if c.Codec != None {
		if buffers.compressed, err = Compress(buffers.compressed[:0], c, records); err != nil {
			return nil, Header{}, reject(kafka.ErrUnsupportedCompressionType, "%v", err)
		}
		records = buffers.compressed
	}
	out := slices.Concat(b[:HeaderSize], records)
	h.Attributes = h.Attributes&^attrCodecMask | Attributes(c.Codec)
	h = seal(out, h)
	if r.MaxBytes > 0 && h.Size() > r.MaxBytes {
		return nil, Header{}, reject(kafka.ErrMessageTooLarge,
			"The record batch has %d bytes with the topic's compression; max.message.bytes allows %d.", h.Size(), r.MaxBytes)
	}
	return out, h, nil
}
