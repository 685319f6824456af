package mirrorsvc

import (
	"cmp"
	"context"
	"math"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// sourcePartition reads the source's partition of a mirror, to check sentinel records. If the source still has a
// sentinel record, the source's log is unchanged up to that record.
type sourcePartition struct {
	s     *Service
	from  Source
	topic *meta.Topic
	index kafka.PartitionIndex
	// recreated is the new id of the source's topic, if that topic was deleted and created again.
	recreated kafka.TopicID
}

func (k *linkController) sourcePartitionOf(from Source, p *promotedPartition) sourcePartition {
	return sourcePartition{k.s, from, p.topic, p.id.Partition, p.recreated}
}

// fetch fetches at the offset `at`, or at the source's log start offset if that is higher, and also returns the
// offset used. The first batch is complete even if it exceeds `bytes`.
func (o sourcePartition) fetch(ctx context.Context, at kafka.Offset, bytes int) (mirrorsource.Fetched, kafka.Offset, error) {
	call := mirrorcall.Call{Link: o.topic.Mirror.Link, Topics: []string{o.topic.Name}, Partition: o.index, From: at}
	return o.s.fetchUpTo(ctx, o.from, cmp.Or(o.recreated, o.topic.Mirror.SourceID), call, bytes)
}

func (o sourcePartition) checkEnd(ctx context.Context, e failback.End, end kafka.Offset) (failback.Verdict, error) {
	return e.Check(end, func(at kafka.Offset) (mirrorsource.Fetched, error) {
		f, start, err := o.fetch(ctx, at, 1)
		f.OutOfRange = f.OutOfRange || start > at
		return f, err
	})
}

// isRecord reports whether a sentinel identifies a record. It is false for the zero value, and for a sentinel that
// only says how far the source had deleted its log.
func isRecord(w meta.SentinelRecord) bool { return w.Sum != 0 }

// verifySentinel checks whether the source still has the sentinel record. It returns failback.Unknown for a
// sentinel that identifies no record.
func (o sourcePartition) verifySentinel(ctx context.Context, w meta.SentinelRecord, end kafka.Offset) (failback.Verdict, error) {
	if !isRecord(w) {
		return failback.Unknown, nil
	}
	return o.checkEnd(ctx, failback.End{There: w.End, Last: w.End - 1, Sum: w.Sum}, end)
}

// lastRecord returns the source's last committed record in [floor, top) as a sentinel, or the zero value if there
// is none. It also returns `floor`, raised to the source's log start offset.
func (o sourcePartition) lastRecord(ctx context.Context, floor, top kafka.Offset) (last meta.SentinelRecord, _ kafka.Offset, _ error) {
	for span := kafka.Offset(2); floor < top && last.End == 0; span *= 8 {
		bottom := max(floor, top-span)
		for next := bottom; next < top; {
			f, start, err := o.fetch(ctx, next, replyMin)
			if err != nil {
				return last, floor, err
			}
			if floor = max(floor, f.Start); start >= top || f.OutOfRange || f.Stable != kafka.NoOffset && f.Stable <= start {
				break
			}
			side, unread := mirror.DigestRangeOf(f, start, top, math.MaxInt)
			if unread != nil {
				return last, floor, unread
			}
			if next = side.To; next == start {
				return last, floor, mirrorsource.Errorf(mirrorsource.Failed, "the source sends no records from offset %d on", start)
			}
			if n := len(side.Records); n > 0 {
				last = meta.SentinelRecord{End: side.Records[n-1].Offset + 1, Sum: side.Records[n-1].Sum}
			}
		}
		top = bottom
	}
	return last, floor, nil
}

// storeSentinel replaces the partition's sentinel record in the metadata. It does nothing if w is the zero value or
// is stored already.
func (o sourcePartition) storeSentinel(ctx context.Context, w meta.SentinelRecord) error {
	if t := o.s.o.Quorum.Image().TopicByID(o.topic.ID); w.End == 0 || t == nil || t.LossRangesOf(o.index).Sentinel == w {
		return nil
	}
	id := kafka.TopicIDPartition{TopicID: o.topic.ID, Partition: o.index}
	r := controller.PartitionRange{ID: id, Cause: meta.RangeLate, Recreated: o.recreated, Sentinel: w}
	if !o.recreated.IsZero() {
		r.Cause = meta.RangeRecreated
	}
	_, err := o.s.submit(ctx, controller.NoteRanges{Ranges: []controller.PartitionRange{r}})
	return err
}

// expectHere stores the source's record at an offset that groups are about to inherit from a deleted mirror, so
// that the new mirror can verify that record when it reaches it. Nothing else would reveal that the source has
// reused the lower offsets for other records in the meantime.
func (s *Service) expectHere(ctx context.Context, from Source, call mirrorcall.Call) error {
	t, _, err := calledPartition(s.o.Quorum.Image(), call)
	if err != nil || !t.Mirror.IsCopying() {
		return err
	}
	o := sourcePartition{s: s, from: from, topic: t, index: call.Partition}
	// Include the offset itself, because the offset just below it may hold a transaction marker.
	w, _, err := o.lastRecord(ctx, 0, call.To+1)
	if err != nil || w.End <= t.LossRangesOf(call.Partition).Sentinel.End {
		return err
	}
	return o.storeSentinel(ctx, w)
}

// expected returns the record that the replica must find at the source when copying reaches that record's offset.
func (c *copier) expected(r *replica) mirror.ExpectedRecord {
	if t := c.s.o.Quorum.Image().TopicByID(r.id.TopicID); t != nil {
		return mirror.ExpectedRecord(t.LossRangesOf(r.id.Partition).Sentinel)
	}
	return mirror.ExpectedRecord{}
}
