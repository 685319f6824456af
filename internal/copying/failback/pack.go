package failback

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

const (
	// packMax limits the uncompressed size of a batch that holds more than one record.
	packMax = 512 << 10
	// These are the most bytes that the batch format adds to a record, and to each of its headers.
	recordOverhead, headerOverhead = 36, 10
)

// Batch is an encoded record batch to produce to the source. The source must assign the offset At to its first
// record.
type Batch struct {
	Bytes []byte
	At    kafka.Offset
	Count int
}

// packBytes returns the target size of a batch. It is at most half of the source's limit, because compression can
// make records larger.
func (l Limits) packBytes() int { return int(min(l.BatchBytes/2, packMax)) }

func sizeOf(x Record) int {
	size := recordOverhead + len(x.Key) + len(x.Value)
	for _, h := range x.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

// optionsFor returns the batch options for a record. Unless the source topic sets a codec, the record keeps its
// original codec, without which it might be too large.
func (l Limits) optionsFor(x Record) record.Options {
	if l.Codec != nil {
		return record.Options{Compression: record.Compression{Codec: *l.Codec}}
	}
	return record.Options{Compression: record.Compression{Codec: x.Codec}}
}

// sizeAlone returns the size of a batch that holds only the record x. It returns 0, without building the batch, if
// the record is clearly small enough.
func (l Limits) sizeAlone(x Record) (int64, error) {
	if record.HeaderSize+sizeOf(x) <= l.packBytes() {
		return 0, nil
	}
	b := record.NewBuilder(l.optionsFor(x))
	b.Append(x.Timestamp, x.Key, x.Value, x.Headers...)
	built, err := b.Build(nil)
	return int64(len(built)), err
}

// Send packs the records that the source lacks, starting at the cursor `from`, into batches and passes each batch
// to `write`. It returns the cursor up to which the source is known to have the records, also after an error.
func (p Partition) Send(from Cursor, l Limits, write func(Batch) error) (Cursor, error) {
	b, reached, packed := record.NewBuilder(record.Options{}), from, from
	flush := func() error {
		if b.Count() == 0 {
			return nil
		}
		built, err := b.Build(nil)
		if err != nil {
			return err
		}
		if err := write(Batch{Bytes: built, At: reached.There, Count: b.Count()}); err != nil {
			return err
		}
		reached = packed
		b.Reset(record.Options{})
		return nil
	}
	err := p.Walk(from, func(x Record) error {
		behind := Cursor{Here: x.Offset + 1, There: x.There + 1, Epoch: reached.Epoch}
		if x.IsPresent {
			// Continue in the producer epoch of the source's batch, because an older version wrote with epoch 0.
			behind.Epoch = x.Epoch
			reached = behind
			return nil
		}
		if b.Size()+sizeOf(x) > l.packBytes() {
			if err := flush(); err != nil {
				return err
			}
		}
		if b.Count() == 0 {
			options := l.optionsFor(x)
			options.Producer = &record.Producer{ID: p.Producer, Epoch: reached.Epoch, BaseSequence: p.sequenceAt(x.There)}
			b.Reset(options)
		}
		b.Append(x.Timestamp, x.Key, x.Value, x.Headers...)
		packed = behind
		return nil
	})
	if err == nil {
		err = flush()
	}
	return reached, err
}
