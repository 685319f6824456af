package archive

import (
	"context"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// verifyFor is how long one call works, and verifyBytes what it reads at once.
	verifyFor   = 2 * time.Second
	verifyBytes = 4 << 20
)

// Verify reads the topics of these names, or all, from a place on and for a while. Damage is no error, and a failing store is.
func (c *Chosen) Verify(ctx context.Context, now clock.Clock, names []string, at archivecall.Place) (v archivecall.Verified, _ error) {
	topics, began := c.Named(names), now.Now()
	at.Topic, at.Partition = max(at.Topic, 0), max(at.Partition, 0)
	var cursor *Cursor
	for at.Topic < len(topics) && now.Since(began) < verifyFor && len(v.Damaged) < archivecall.NotesMax {
		t := &topics[at.Topic]
		if t.Excluded || int(at.Partition) >= len(t.Partitions) {
			at = archivecall.Place{Topic: at.Topic + 1}
			continue
		}
		if cursor == nil {
			cursor = c.Archive.Cursor(t, at.Partition)
		}
		end, err := verifyNext(ctx, cursor, at.Offset, &v)
		switch {
		case IsDamage(err):
			v.Damaged = append(v.Damaged, archivecall.Note{Topic: t.Name, Partition: at.Partition, Error: *objects.ErrorOf(err)})
			p := t.Partitions[at.Partition]
			v.Spoiled = append(v.Spoiled,
				archivecall.Spoiled{ID: kafka.TopicIDPartition{TopicID: kafka.TopicID(t.ID), Partition: at.Partition},
					Version: p.Version, Offset: max(at.Offset, p.From), Err: err})
		case err != nil:
			return v, err
		case end < t.Partitions[at.Partition].To:
			at.Offset = end
			continue
		}
		at, cursor = archivecall.Place{Topic: at.Topic, Partition: at.Partition + 1}, nil
		v.Partitions++
	}
	v.Next, v.Done = at, at.Topic >= len(topics)
	return v, nil
}

func verifyNext(ctx context.Context, cursor *Cursor, from kafka.Offset, v *archivecall.Verified) (end kafka.Offset, _ error) {
	if from = max(from, cursor.part.From); from >= cursor.part.To {
		return from, nil
	}
	piece, err := cursor.Read(ctx, from, verifyBytes)
	v.Records, v.Bytes = v.Records+piece.Records, v.Bytes+int64(len(piece.Batches))
	return piece.End, err
}

// Incomplete lists the first such partitions of a topic.
func Incomplete(t *catalog.Topic) (notes []archivecall.Note) {
	for i, p := range t.Partitions {
		if p.Lacks != "" && !t.Excluded && len(notes) < archivecall.NotesMax {
			notes = append(notes, archivecall.Note{Topic: t.Name, Partition: kafka.PartitionIndex(i),
				Error: objects.Error{Cause: archivecall.Incomplete, Text: p.Lacks}})
		}
	}
	return notes
}
