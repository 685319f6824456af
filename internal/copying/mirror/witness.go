package mirror

import (
	"cmp"
	"context"
	"math"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/returns"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// original is the source's side of a partition. A source that still has a record of it has kept its history up to there.
type original struct {
	s     *Service
	from  Source
	topic *meta.Topic
	index kafka.PartitionIndex
	// recreated is the id of the source's topic, if that was made anew.
	recreated kafka.TopicID
}

func (k *keeper) originalOf(from Source, p *promoted) original {
	return original{k.s, from, p.topic, p.id.Partition, p.recreated}
}

// fetch begins at the source's start if that is higher, and returns where. The first batch comes whole.
func (o original) fetch(ctx context.Context, at kafka.Offset, bytes int) (source.Fetched, kafka.Offset, error) {
	call := mirrorcall.Call{Link: o.topic.Mirror.Link, Topics: []string{o.topic.Name}, Partition: o.index, From: at}
	return o.s.fetchUpTo(ctx, o.from, cmp.Or(o.recreated, o.topic.Mirror.SourceID), call, bytes)
}

func (o original) judge(ctx context.Context, e returns.End, end kafka.Offset) (returns.Verdict, error) {
	return e.Judge(end, func(at kafka.Offset) (source.Fetched, error) {
		f, start, err := o.fetch(ctx, at, 1)
		f.OutOfRange = f.OutOfRange || start > at
		return f, err
	})
}

// isRecord is false for no witness, and for one that only says how far the source had deleted its records.
func isRecord(w meta.Witness) bool { return w.Sum != 0 }

// judgeWitness is Untold for one without a record.
func (o original) judgeWitness(ctx context.Context, w meta.Witness, end kafka.Offset) (returns.Verdict, error) {
	if !isRecord(w) {
		return returns.Untold, nil
	}
	return o.judge(ctx, returns.End{There: w.End, Last: w.End - 1, Sum: w.Sum}, end)
}

// lastRecord is the last committed one in [floor, top), or none. It also returns the floor, raised to the source's start.
func (o original) lastRecord(ctx context.Context, floor, top kafka.Offset) (last meta.Witness, _ kafka.Offset, _ error) {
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
			side, unread := convert.SideOf(f, start, top, math.MaxInt)
			if unread != nil {
				return last, floor, unread
			}
			if next = side.To; next == start {
				return last, floor, source.Errorf(source.Failed, "the source sends no records from offset %d on", start)
			}
			if n := len(side.Records); n > 0 {
				last = meta.Witness{End: side.Records[n-1].Offset + 1, Sum: side.Records[n-1].Sum}
			}
		}
		top = bottom
	}
	return last, floor, nil
}

// storeWitness replaces the stored one, unless it is given none.
func (o original) storeWitness(ctx context.Context, w meta.Witness) error {
	if t := o.s.o.Quorum.Image().TopicByID(o.topic.ID); w.End == 0 || t == nil || t.LossRangesOf(o.index).Witness == w {
		return nil
	}
	id := kafka.TopicIDPartition{TopicID: o.topic.ID, Partition: o.index}
	r := controller.PartitionRange{ID: id, Cause: meta.RangeLate, Recreated: o.recreated, Witness: w}
	if !o.recreated.IsZero() {
		r.Cause = meta.RangeRecreated
	}
	_, err := o.s.submit(ctx, controller.NoteRanges{Ranges: []controller.PartitionRange{r}})
	return err
}

// expectHere has a new copy expect the source's record at an offset that groups are about to inherit. Until the copy is there,
// nothing else would show that the source has given the offsets below it to other records.
func (s *Service) expectHere(ctx context.Context, from Source, call mirrorcall.Call) error {
	t, _, err := compared(s.o.Quorum.Image(), call)
	if err != nil || !t.Mirror.IsCopying() {
		return err
	}
	o := original{s: s, from: from, topic: t, index: call.Partition}
	w, _, err := o.lastRecord(ctx, 0, call.To+1) // a marker may lie just below the offset
	if err != nil || w.End <= t.LossRangesOf(call.Partition).Witness.End {
		return err
	}
	return o.storeWitness(ctx, w)
}

// expected is what a partition's copy has to meet.
func (c *copier) expected(r *replica) convert.Expected {
	if t := c.s.o.Quorum.Image().TopicByID(r.id.TopicID); t != nil {
		return convert.Expected(t.LossRangesOf(r.id.Partition).Witness)
	}
	return convert.Expected{}
}
