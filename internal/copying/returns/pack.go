package returns

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

const (
	// packMax bounds the records of a batch that has several.
	packMax = 512 << 10
	// The most that the format adds to a record, and to each of its headers.
	recordOverhead, headerOverhead = 36, 10
)

// Batch is records for the source, which has to give the first of them the offset At.
type Batch struct {
	Bytes []byte
	At    kafka.Offset
	Count int
}

// packBytes leaves room, because a codec can make records larger.
func (l Limits) packBytes() int { return int(min(l.BatchBytes/2, packMax)) }

func sizeOf(x Record) int {
	size := recordOverhead + len(x.Key) + len(x.Value)
	for _, h := range x.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

// optionsFor keeps the codec of a record, without which it may not fit.
func (l Limits) optionsFor(x Record) record.Options {
	if l.Codec != nil {
		return record.Options{Compression: record.Compression{Codec: *l.Codec}}
	}
	return record.Options{Compression: record.Compression{Codec: x.Codec}}
}

// sizeAlone is that of a batch with only this record; 0 where that fits with ease.
func (l Limits) sizeAlone(x Record) (int64, error) {
	if record.HeaderSize+sizeOf(x) <= l.packBytes() {
		return 0, nil
	}
	b := record.NewBuilder(l.optionsFor(x))
	b.Append(x.Timestamp, x.Key, x.Value, x.Headers...)
	built, err := b.Build(nil)
	return int64(len(built)), err
}

// Send hands the records from a place on that the source lacks to write, batch by batch. It returns the place up to which the
// source is known to have them, also with an error.
func (p Partition) Send(from Place, l Limits, write func(Batch) error) (Place, error) {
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
		behind := Place{Here: x.Offset + 1, There: x.There + 1, Epoch: reached.Epoch}
		if x.IsPresent {
			behind.Epoch = x.Epoch // an earlier version has used 0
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
