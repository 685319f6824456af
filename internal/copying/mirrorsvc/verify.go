package mirrorsvc

import (
	"context"
	"errors"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// One comparison step reads about compareBytes bytes and compareRecords records from each cluster.
const (
	compareBytes   = 8 << 20
	compareRecords = 50_000
)

// calledPartition returns the mirror topic and the partition that a call names.
func calledPartition(image *meta.Image, call mirrorcall.Call) (*meta.Topic, meta.Partition, error) {
	if len(call.Topics) == 1 {
		t := image.Served().TopicByName(call.Topics[0])
		if call.Kind == mirrorcall.CompareCopy || call.Kind == mirrorcall.DigestCopy {
			t = image.TopicByID(call.ID)
		}
		if t != nil && t.Mirror != nil && t.Mirror.Link == call.Link && t.PlainName() == call.Topics[0] {
			if p, ok := t.Partition(call.Partition); ok {
				return t, p, nil
			}
		}
	}
	return nil, meta.Partition{}, mirrorsource.Errorf(mirrorsource.Missing, "partition %d of %v is no mirror of link %s",
		call.Partition, call.Topics, call.Link)
}

// digest returns the digests of the first local records (here) and source records (there) from the offset call.From
// on. It runs on the partition's leader, so that only hashes leave the broker. Each range begins at that log's
// start offset if that is higher. The source's range is empty if the source sent nothing.
func (s *Service) digest(ctx context.Context, from Source, call mirrorcall.Call) (here, there mirror.DigestRange, err error) {
	select {
	case s.digestSlots <- struct{}{}:
		defer func() { <-s.digestSlots }()
	case <-ctx.Done():
		return here, there, ctx.Err()
	}
	t, _, err := calledPartition(s.o.Quorum.Image(), call)
	if err != nil {
		return here, there, err
	}
	p, code := s.o.Broker.ByID(t.ID, call.Partition)
	if code != kafka.ErrNone {
		return here, there, code
	}
	if call.Kind == mirrorcall.DigestCopy && call.To == 0 {
		return mirror.DigestRange{To: p.Offsets().HighWatermark}, there, nil
	}
	f, start, err := s.fetchOnce(ctx, from, t.Mirror.SourceID, call)
	if err != nil {
		return here, there, err
	}
	there, unread := mirror.DigestRangeOf(f, start, max(start, call.To), compareRecords)
	if unread != nil {
		return here, there, unread
	}
	there.Ended = f.OutOfRange || f.Stable != kafka.NoOffset && f.Stable <= start || s.o.Faults.Plants(s.o.Faults.TrustsEmptyFetch)
	to := there.To
	// The source sent nothing. Read the whole requested range locally: if the source's log has ended, every local
	// record is a difference.
	if to == there.From {
		to = call.To
	}
	here, err = localDigests(ctx, p, call.From, to)
	// The source may have compacted records away before they were copied, so gaps below the promotion are no
	// difference.
	if here.Cleaned = p.Log().CompactionState().SupersedeEnd; isCompacted(t) || t.Mirror.WasCompacted {
		here.Cleaned = max(here.Cleaned, t.Mirror.End(call.Partition))
	}
	if s.o.Faults.Plants(s.o.Faults.ComparesWithItself) {
		here = there
	}
	return here, there, err
}

// localDigests returns the digests of the committed local records in [from, to). It covers only the first part of
// the range if it reaches the size limits.
func localDigests(ctx context.Context, p *partition.Partition, from, to kafka.Offset) (mirror.DigestRange, error) {
	o := p.Offsets()
	from = max(from, o.LogStart)
	side := mirror.DigestRange{From: from, To: from, Short: o.HighWatermark < to}
	to = max(from, min(to, o.HighWatermark))
	for bytes := 0; side.To < to && bytes < 2*compareBytes && len(side.Records) < 2*compareRecords; {
		batches, err := readAnywhere(ctx, p, side.To, o.HighWatermark, compareBytes/2)
		if err != nil || len(batches) == 0 {
			return side, err
		}
		more, unread := mirror.DigestRangeOf(mirrorsource.Fetched{Batches: batches}, side.To, to, compareRecords)
		if unread != nil {
			return side, unread
		}
		side.Records, side.To, bytes = append(side.Records, more.Records...), more.To, bytes+len(batches)
	}
	return side, nil
}

// fetchOnce fetches from the source at the offset call.From, or at the source's log start offset if that is higher.
// It returns the response and the offset that it fetched at.
func (s *Service) fetchOnce(ctx context.Context, from Source, id kafka.TopicID,
	call mirrorcall.Call) (mirrorsource.Fetched, kafka.Offset, error) {
	return s.fetchUpTo(ctx, from, id, call, compareBytes)
}

func (s *Service) fetchUpTo(ctx context.Context, from Source, id kafka.TopicID, call mirrorcall.Call,
	bytes int) (mirrorsource.Fetched, kafka.Offset, error) {
	cluster, err := from.Describe(ctx, call.Topics)
	if err != nil {
		return mirrorsource.Fetched{}, 0, err
	}
	there, gone := findPartition(cluster, s.sourceID(call.Link), call.Topics[0], id, call.Partition)
	if gone != nil {
		return mirrorsource.Fetched{}, 0, gone
	}
	reader, err := from.Reader(there.Partitions[call.Partition].Leader, !there.ID.IsZero())
	if err != nil {
		return mirrorsource.Fetched{}, 0, err
	}
	defer reader.Close()
	want := fetchPartitionOf(call.Topics[0], there, call.Partition)
	want.From = call.From
	for ctx.Err() == nil {
		reply, err := reader.Fetch(ctx, Fetch{Partitions: []mirrorsource.FetchPartition{want}, MaxBytes: bytes, Scope: SessionlessFetch})
		switch f, answered := reply.Partitions[0]; {
		case errors.Is(err, ErrNewConnection):
		case err != nil:
			return f, 0, err
		case f.Error != nil:
			return f, 0, f.Error
		// Fetch again. The Kafka client waits for the throttle time by itself.
		case reply.Throttled && len(f.Batches) == 0, !answered:
		case f.OutOfRange && f.Start > want.From:
			want.From = f.Start
		default:
			return f, want.From, nil
		}
	}
	return mirrorsource.Fetched{}, 0, ctx.Err()
}

// sourceID returns the source cluster id that the named link was created with, or "" if there is no such link.
func (s *Service) sourceID(name string) string {
	if l := s.o.Quorum.Image().Link(name); l != nil {
		return l.Source
	}
	return ""
}
