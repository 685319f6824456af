package archivestore

import (
	"context"
	"fmt"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// LastBatch returns a fingerprint of the partition's last data batch in a restore point. Two diverged logs differ
// from the divergence onward, so the last batch reveals a divergence. The result is nil only if the point has no
// record of the partition.
func (a Archive) LastBatch(ctx context.Context, t *archive.Topic, index kafka.PartitionIndex) (*archivecall.Sample, error) {
	part, cursor := t.Partition(index), a.Cursor(t, index)
	for end := part.To; end > part.From; {
		piece, from, err := cursor.readBlock(ctx, end-1)
		if err != nil {
			return nil, err
		}
		if last := lastWithRecords(piece.Batches); last != nil {
			sample, err := sampleOf(last)
			return &sample, err
		}
		end = from
	}
	return nil, nil
}

// lastWithRecords returns the last batch that contains data records. It returns nil if there are only control
// batches and empty placeholder batches, such as those for aborted transactions.
func lastWithRecords(batches []byte) (last []byte) {
	for len(batches) > 0 {
		h, _ := record.ParseHeader(batches) // pieceOf has already validated the header.
		if h.Count > 0 && !h.Attributes.Control() {
			last = batches[:h.Size()]
		}
		batches = batches[h.Size():]
	}
	return last
}

// sampleOf returns a fingerprint of the first batch in `batches`. The fingerprint omits the epoch and the producer,
// because copying a batch changes them.
func sampleOf(batches []byte) (archivecall.Sample, error) {
	h, err := record.ParseHeader(batches)
	if err != nil || h.Size() > len(batches) {
		return archivecall.Sample{}, fmt.Errorf("%d bytes are no batch", len(batches))
	}
	s := archivecall.Sample{From: h.BaseOffset, To: h.End(), Latest: h.MaxTimestamp, Sum: archive.Sum(batches[record.HeaderSize:h.Size()])}
	if !h.Attributes.Control() {
		s.Count = h.Count
	}
	return s, nil
}

// Contradicts reports whether the leader's log has different records at the offsets of the sample `theirs`. Records
// that retention or compaction has removed do not count as a difference. Evicted records are read from the store.
func Contradicts(ctx context.Context, p *partition.Partition, theirs archivecall.Sample) (bool, error) {
	if theirs.To <= p.Offsets().LogStart {
		return false, nil
	}
	batch, err := batchAt(ctx, p, theirs.To-1)
	if err != nil {
		return false, err
	}
	ours, err := sampleOf(batch)
	ours.ID = theirs.ID
	isThinned := ours.Count == 0 || ours.From >= theirs.To || ours.From == theirs.From && ours.To == theirs.To && ours.Count != theirs.Count
	return ours != theirs && (!isThinned || !p.Config().Compact), err
}

// batchAt returns the batch that contains an offset. If the offset is evicted and has no record, it may return a later
// batch.
func batchAt(ctx context.Context, p *partition.Partition, offset kafka.Offset) ([]byte, error) {
	if batch, err := p.ReadStore(ctx, offset, 1); batch != nil || err != nil {
		return batch, err
	}
	result := p.ReadForBackup(partition.CopyRead{ReadRequest: partition.ReadRequest{From: offset, MaxBytes: 1, MinOne: true,
		CurrentEpoch: kafka.NoLeaderEpoch, LastFetchedEpoch: kafka.NoLeaderEpoch}})
	if result.Code != kafka.ErrNone {
		return nil, result.Code
	}
	rng := result.Range
	if rng.Source == nil {
		return nil, fmt.Errorf("offset %d cannot be read yet", offset)
	}
	defer rng.Source.Release()
	batch := make([]byte, rng.Length)
	if err := rng.Source.ReadConfirmed(batch, rng.Position); err != nil {
		return nil, err
	}
	return batch, nil
}
