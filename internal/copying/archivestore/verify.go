package archivestore

import (
	"context"
	"fmt"
	"sort"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// verifyFor is how long one Verify call keeps starting new reads. verifyBytes is the size of one read.
	verifyFor   = 2 * time.Second
	verifyBytes = 4 << 20
	// roundReads and roundBytes limit the number of reads and the bytes in one parallel round of a verification.
	roundReads = 8 * readsAtOnce
	roundBytes = 2 * readsAtOnce * verifyBytes
)

// Verify reads and checks the topics in `names` (all topics if empty), starting at the position `at`, for about two
// seconds. Damaged objects are listed in the result. An error means that the store itself fails.
func (c *ChosenPoint) Verify(ctx context.Context, now clock.Clock, names []string,
	at archivecall.VerifyPosition) (v archivecall.VerifyResult, _ error) {
	at.Topic, at.Partition = max(at.Topic, 0), max(at.Partition, 0)
	w := &pointVerifier{a: c.Archive, topics: c.Named(names), unopened: at}
	for began := now.Now(); now.Since(began) < verifyFor && len(v.Damaged) < archivecall.ItemsMax && !w.isDone(); {
		// Limit each round to the bytes that this call has read so far. On a slow network, a larger round would
		// outlast the call's timeout.
		round, err := w.nextRound(ctx, min(max(int(v.Bytes), verifyBytes), roundBytes))
		if err == nil {
			err = parallel.Try(len(round), readsAtOnce, func(i int) error { return round[i].read(ctx) })
		}
		if err != nil {
			return v, err
		}
		for i := range round {
			round[i].addTo(&v)
		}
	}
	v.Next, v.Done = w.position(), w.isDone()
	return v, nil
}

// pointVerifier splits the partitions of a verification, in order, into offset ranges that can be read in parallel.
type pointVerifier struct {
	a        Archive
	topics   []archive.Topic
	opened   []readSpan                 // opened holds the remaining offset range of each partition whose manifest has been read.
	unopened archivecall.VerifyPosition // unopened is the position of the first partition after those in `opened`.
}

// readSpan is an offset range of a partition that one read covers, or that a damaged object makes unreadable.
type readSpan struct {
	topic  *archive.Topic
	at     archivecall.VerifyPosition
	to     kafka.Offset
	cursor Cursor
	size   int // size is in bytes, as stored.

	records, bytes int64
	damage         error
}

func (w *pointVerifier) isDone() bool { return len(w.opened) == 0 && w.unopened.Topic >= len(w.topics) }

func (w *pointVerifier) position() archivecall.VerifyPosition {
	if len(w.opened) > 0 {
		return w.opened[0].at
	}
	return w.unopened
}

func (w *pointVerifier) nextRound(ctx context.Context, room int) (round []readSpan, _ error) {
	for room > 0 && len(round) < roundReads && !w.isDone() {
		if len(w.opened) == 0 {
			if err := w.open(ctx); err != nil {
				return nil, err
			}
			continue
		}
		rest := &w.opened[0]
		s, err := rest.splitFirst(ctx)
		if err != nil {
			return nil, err
		}
		round, room = append(round, s), room-s.size
		if s.to == rest.to {
			w.opened = w.opened[1:]
		}
	}
	return round, nil
}

// open reads the manifests of the next partitions in parallel. A partition that an earlier call left unfinished is
// opened alone, because it may take up all of this call too.
func (w *pointVerifier) open(ctx context.Context) error {
	for isAlone := false; !isAlone && len(w.opened) < readsAtOnce && w.unopened.Topic < len(w.topics); {
		at, t := w.unopened, &w.topics[w.unopened.Topic]
		if t.Excluded || int(at.Partition) >= len(t.Partitions) {
			w.unopened = archivecall.VerifyPosition{Topic: at.Topic + 1}
			continue
		}
		p := t.Partitions[at.Partition]
		at.Offset = min(max(at.Offset, p.From), p.To)
		isAlone = at.Offset > p.From
		w.opened = append(w.opened, readSpan{topic: t, at: at, to: p.To, cursor: *w.a.Cursor(t, at.Partition)})
		w.unopened = archivecall.VerifyPosition{Topic: at.Topic, Partition: at.Partition + 1}
	}
	return parallel.Try(len(w.opened), readsAtOnce, func(i int) error {
		s := &w.opened[i]
		if s.at.Offset == s.to {
			return nil
		}
		_, err := s.cursor.find(ctx, s.at.Offset)
		return s.recordDamage(err)
	})
}

// recordDamage saves `err` in the span and returns nil if the error means a damaged object. Other errors are
// returned unchanged.
func (s *readSpan) recordDamage(err error) error {
	if !IsDamage(err) {
		return err
	}
	s.damage = err
	return nil
}

// splitFirst removes and returns the range of the first read from `s`, which covers the rest of a partition.
func (s *readSpan) splitFirst(ctx context.Context) (first readSpan, err error) {
	first = *s
	switch {
	case s.at.Offset == s.to:
	case s.damage != nil:
		first.to = s.cursor.endOfPage(s.at.Offset)
	default:
		first.to, first.size, err = s.cursor.nextRead(ctx, s.at.Offset)
		first.cursor, err = s.cursor, first.recordDamage(err)
	}
	s.at.Offset, s.damage = first.to, nil
	return first, err
}

// nextRead returns the end offset and the size in bytes of one read that starts at `from`. If an object is damaged,
// `to` is the end of the offsets that the damage makes unreadable.
func (c *Cursor) nextRead(ctx context.Context, from kafka.Offset) (to kafka.Offset, size int, _ error) {
	e, err := c.find(ctx, from)
	if err != nil {
		return c.endOfPage(from), 0, err
	}
	if e.Size <= verifyBytes {
		return e.To, e.Size, nil
	}
	if _, err := c.open(ctx, c.dir+"/"+e.Name, e); err != nil {
		return e.To, 0, err
	}
	first := sort.Search(len(c.blocks), func(i int) bool { return c.blocks[i].From > from }) - 1
	for _, b := range c.blocks[first:] {
		if size > 0 && size+b.Size > verifyBytes {
			return b.From, size, nil
		}
		size += b.Size
	}
	return e.To, size, nil
}

// endOfPage returns the end offset of the manifest page that covers `offset`. If there is no such page, or the
// manifest was not loaded, it returns the end of the partition.
func (c *Cursor) endOfPage(offset kafka.Offset) kafka.Offset {
	if c.manifest != nil {
		if page, isPaged := entryAt(c.manifest.Pages, offset); isPaged {
			return page.To
		}
	}
	return c.part.To
}

func (s *readSpan) read(ctx context.Context) error {
	for from := s.at.Offset; from < s.to && s.damage == nil; {
		piece, err := s.cursor.Read(ctx, from, verifyBytes)
		if err != nil {
			return s.recordDamage(err)
		}
		from, s.records, s.bytes = piece.End, s.records+piece.Records, s.bytes+int64(len(piece.Batches))
	}
	return nil
}

func (s *readSpan) addTo(v *archivecall.VerifyResult) {
	p := s.cursor.part
	v.Records, v.Bytes = v.Records+s.records, v.Bytes+s.bytes
	if s.to == p.To {
		v.Partitions++
	}
	if s.damage == nil {
		return
	}
	why := *objects.ErrorOf(s.damage)
	why.Text += fmt.Sprintf(" (offsets %d to %d)", s.at.Offset, s.to-1)
	v.Damaged = append(v.Damaged, archivecall.PartitionError{Topic: s.topic.Name, Partition: s.at.Partition, Error: why})
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(s.topic.ID), Partition: s.at.Partition}
	v.FailedReads = append(v.FailedReads, archivecall.FailedRead{ID: id, Version: p.Version, Offset: s.at.Offset, Err: s.damage})
}

// Incomplete lists the partitions of `t` for which the restore point lacks records, up to archivecall.ItemsMax
// partitions.
func Incomplete(t *archive.Topic) (notes []archivecall.PartitionError) {
	for i, p := range t.Partitions {
		if p.Lacks != "" && !t.Excluded && len(notes) < archivecall.ItemsMax {
			notes = append(notes, archivecall.PartitionError{Topic: t.Name, Partition: kafka.PartitionIndex(i),
				Error: objects.Error{Cause: archivecall.Incomplete, Text: p.Lacks}})
		}
	}
	return notes
}
