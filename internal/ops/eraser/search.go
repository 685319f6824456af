package eraser

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// Hit is what one partition has of one stored key. A key has several stored forms if it was written under several schema ids.
type Hit struct {
	Key       string `json:"key"`
	Partition int32  `json:"partition"`
	// Values counts the records that are no tombstones, also those of aborted and open transactions.
	Values int64 `json:"values"`
	// Last is the offset of the last record, and IsDeleted is true if that is a tombstone.
	Last      int64 `json:"last_offset"`
	IsDeleted bool  `json:"deleted"`
	LogStart  int64 `json:"log_start"`

	stored, schemaID []byte // schemaID is the record's header with the key's schema id, or nil.
}

// Found is the result of one search.
type Found struct {
	Hits []*Hit `json:"found,omitzero"` // Hits are in the order of their partitions.
	// Doubts name what may hide a key: similar keys, keys that could not be compared, and offsets that were not read.
	Doubts []string `json:"-"`
}

// similarMax limits the similar keys that are named.
const similarMax = 100

// search holds the state of one pass over a topic. Its size does not depend on the number of records.
type search struct {
	Found
	matcher         *matcher
	similar         map[string]bool
	uncompared      int64
	firstUncompared string
}

func find(ctx context.Context, topic *scan.Topic, m *matcher) Found {
	s := search{matcher: m, similar: map[string]bool{}}
	spans, problems := scan.Begin(ctx, topic, scan.Start{Partitions: slices.Sorted(slices.Values(topic.Partitions.Numbers()))})
	for _, p := range problems {
		s.doubt("partition %d was not read: %v", p.Partition, p.Err)
	}
	for _, span := range spans {
		hits := map[string]*Hit{}
		next, err := scan.Each(ctx, topic, span, func(offset int64, r decode.Record) { s.take(ctx, hits, span, offset, r) })
		if err != nil {
			s.doubt("partition %d was not read at offset %d: %v", span.Partition, next, err)
		}
	}
	if s.uncompared > 0 {
		s.doubt("%s not compared, such as %s", units.PluralAs(s.uncompared, "key was", "keys were"), s.firstUncompared)
	}
	return s.Found
}

func (s *search) doubt(format string, args ...any) {
	s.Doubts = append(s.Doubts, fmt.Sprintf(format, args...))
}

// take examines one record. `hits` has those of the span's partition, by their stored keys.
func (s *search) take(ctx context.Context, hits map[string]*Hit, span scan.Span, offset int64, r decode.Record) {
	if r.Key == nil {
		return
	}
	h := hits[string(r.Key)]
	if h == nil {
		m, err := s.matcher.match(ctx, r)
		switch {
		case err != nil:
			s.uncompared++
			if s.uncompared == 1 {
				s.firstUncompared = fmt.Sprintf("that at offset %d of partition %d: %v", offset, span.Partition, err)
			}
		case m.key != "" && !m.isExact && r.Value != nil && !s.similar[m.stored] && len(s.similar) < similarMax:
			s.similar[m.stored] = true
			s.doubt("the key %s at offset %d of partition %d is similar to %s, and is not erased. If it should be, add it with --key",
				shell.Word(m.stored), offset, span.Partition, shell.Word(m.key))
		}
		if !m.isExact {
			return
		}
		h = &Hit{Key: m.key, Partition: span.Partition, LogStart: span.From, stored: bytes.Clone(r.Key), schemaID: bytes.Clone(r.KeyID)}
		hits[string(r.Key)], s.Hits = h, append(s.Hits, h)
	}
	h.Last, h.IsDeleted = offset, r.Value == nil
	if !h.IsDeleted {
		h.Values++
	}
}
