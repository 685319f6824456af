package restore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops/position"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// pieceBytes is how many bytes are read from the store in one request.
const pieceBytes = 4 << 20

var errEnough = errors.New("the end of the range is reached")

// Partition identifies one partition of a restore point, whose records can be read directly from the store.
type Partition struct {
	Archive archivestore.Archive
	Topic   *archive.Topic
	Index   kafka.PartitionIndex
	// If Rebuilt is set, a damaged manifest or page is rebuilt; see archivestore.Cursor.Rebuilding.
	Point   meta.PointID
	Rebuilt func(damage error)
}

// Records calls `each` for every record in the range `span`, in offset order. It stops at the first error that
// `each` returns.
func (p Partition) Records(ctx context.Context, span position.OffsetRange, each func(*kgo.Record) error) error {
	part, cursor := p.Topic.Partition(p.Index), p.Archive.Cursor(p.Topic, p.Index).Rebuilding(p.Point, p.Rebuilt)
	start, end := int64(part.From), int64(part.To)
	r := recordReader{topic: p.Topic.Name, index: p.Index, each: each, since: span.From.Time(), until: span.To.Time(),
		from: kafka.Offset(span.From.Between(start, end, start)), to: kafka.Offset(span.To.Between(start, end, end))}
	for at := r.from; at < r.to; {
		piece, err := cursor.ReadAhead(ctx, at, pieceBytes)
		if archivestore.IsDamage(err) {
			piece, err = readBeforeDamage(ctx, cursor, at, part.To)
		}
		if err == nil {
			err = r.batches(piece.Batches)
		}
		switch {
		case errors.Is(err, errEnough):
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			return fmt.Errorf("read %s-%d from offset %d: %w", r.topic, r.index, at, err)
		}
		at = piece.End
	}
	return nil
}

// readBeforeDamage reads one block after a larger read has failed, so that a corrupt block does not hide the blocks
// before it. If that block is the damaged one, the error names the offset at which reading can continue.
func readBeforeDamage(ctx context.Context, cursor *archivestore.Cursor, at, end kafka.Offset) (archivestore.Piece, error) {
	to, err := cursor.Unreadable(ctx, at)
	switch {
	case err == nil:
		return cursor.Read(ctx, at, 0)
	case at < to && to < end:
		err = fmt.Errorf("%w; later records begin at offset %d", err, to)
	}
	return archivestore.Piece{}, err
}

// recordReader decodes the batches of one partition, and delivers the records within a range. As in Kafka's
// ListOffsets, a time bound means the first record whose timestamp is not older than that time.
type recordReader struct {
	topic        string
	index        kafka.PartitionIndex
	from, to     kafka.Offset
	since, until time.Time // A zero time means no bound. `since` is reset to zero once a record has reached it.
	each         func(*kgo.Record) error
}

func (r *recordReader) batches(rest []byte) error {
	for len(rest) > 0 {
		h, err := record.ParseHeader(rest)
		if err != nil {
			return err
		}
		batch := rest[:h.Size()] // A Cursor returns only whole batches.
		if rest = rest[h.Size():]; h.IsEmpty() || h.IsGap() || h.Attributes.Control() {
			continue
		}
		if err := record.Verify(batch); err != nil {
			return err
		}
		if err := record.Iterate(batch, math.MaxInt32, func(x record.Record) error { return r.record(h, x) }); err != nil {
			return err
		}
	}
	return nil
}

func (r *recordReader) record(h record.Header, x record.Record) error {
	at := time.UnixMilli(int64(x.Timestamp))
	switch {
	case x.Offset < r.from:
		return nil
	case x.Offset >= r.to, !r.until.IsZero() && !at.Before(r.until):
		return errEnough
	case at.Before(r.since):
		return nil
	}
	r.since = time.Time{}
	out := &kgo.Record{Topic: r.topic, Partition: int32(r.index), Offset: int64(x.Offset), LeaderEpoch: int32(h.LeaderEpoch), Timestamp: at,
		Key: x.Key, Value: x.Value, ProducerID: int64(h.ProducerID), ProducerEpoch: int16(h.ProducerEpoch)}
	for _, kv := range x.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: kv.Key, Value: kv.Value})
	}
	return r.each(out)
}
