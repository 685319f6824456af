package eraser

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/units"
)

// Hit is what one partition has of one stored key. A key has several stored forms if it was written under several schema ids.
type Hit struct {
	Key string `json:"key"` // Key is the Label of the key to erase.
	// Type and SchemaID are set for a key that was decoded.
	Type      string `json:"type,omitzero"`
	SchemaID  string `json:"schema_id,omitzero"`
	Partition int32  `json:"partition"`
	// Values counts the records that are no tombstones, also those of aborted and open transactions.
	Values int64 `json:"values"`
	// Last is the offset of the last record, and IsAborted is true if its transaction was aborted. IsDeleted is true if the
	// last record that was not aborted is a tombstone.
	Last      int64 `json:"last_offset"`
	IsAborted bool  `json:"aborted,omitzero"`
	IsDeleted bool  `json:"deleted"`
	LogStart  int64 `json:"log_start"`

	stored, schemaID []byte // schemaID is the record's header with the key's schema id, or nil.
}

// Similar is a stored key that has a value, and may belong to the same person as a key to erase. It is never erased.
type Similar struct {
	Key       string `json:"key"` // Key is the Label of Stored.
	Type      string `json:"type,omitzero"`
	To        string `json:"similar_to"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Stored    string `json:"-"` // Stored is decoded if the key has a schema id.

	renames schemaShape
}

// Found is the result of one search.
type Found struct {
	Hits    []*Hit    `json:"found,omitzero"` // Hits are in the order of their partitions.
	Similar []Similar `json:"similar,omitzero"`
	// Doubts name what may hide a key: keys that could not be compared, and offsets that were not read.
	Doubts       []string `json:"-"`
	NeedsDecoder bool     `json:"-"` // NeedsDecoder is true if a key was not compared for want of a decoder.
}

// similarMax limits the similar keys that are named.
const similarMax = 100

// search holds the state of one pass over a topic. Its size does not depend on the number of records.
type search struct {
	Found
	matcher         *matcher
	isNamed         map[match]bool
	hasMoreSimilar  bool
	uncompared      int64
	firstUncompared string
}

func find(ctx context.Context, topic *scan.Topic, m *matcher) Found {
	s := search{matcher: m, isNamed: map[match]bool{}}
	spans, problems := scan.Begin(ctx, topic, scan.Start{Partitions: slices.Sorted(slices.Values(topic.Partitions.Numbers()))})
	for _, p := range problems {
		s.doubt("partition %d was not read: %v", p.Partition, p.Err)
	}
	for _, span := range spans {
		hits := map[string]*Hit{}
		next, err := scan.Each(ctx, topic, span, func(offset int64, r decode.Record, isAborted bool) {
			if h := s.hitOf(ctx, hits, span, offset, r); h != nil {
				h.add(offset, r.Value == nil, isAborted)
			}
		})
		if err != nil {
			s.doubt("partition %d was not read at offset %d: %v", span.Partition, next, err)
		}
	}
	s.Similar = slices.DeleteFunc(s.Similar, func(k Similar) bool { return k.renames.shape != "" && m.hasFields[k.renames] })
	if s.hasMoreSimilar && len(s.Similar) == 0 {
		s.doubt("more than %d keys may be similar, so give fewer keys at a time", similarMax)
	}
	if s.uncompared > 0 {
		s.doubt("%s not compared, such as %s", units.PluralAs(s.uncompared, "key was", "keys were"), s.firstUncompared)
	}
	return s.Found
}

func (s *search) doubt(format string, args ...any) {
	s.Doubts = append(s.Doubts, fmt.Sprintf(format, args...))
}

// hitOf returns the hit to which a record belongs, or nil. `hits` has those of the span's partition, by their stored keys.
func (s *search) hitOf(ctx context.Context, hits map[string]*Hit, span scan.Span, offset int64, r decode.Record) *Hit {
	if r.Key == nil {
		return nil
	}
	if h := hits[string(r.Key)]; h != nil {
		return h
	}
	m, err := s.matcher.match(ctx, r)
	switch {
	case err != nil:
		s.uncompared++
		s.NeedsDecoder = s.NeedsDecoder || errors.Is(err, errNeedsDecoder)
		if s.uncompared == 1 {
			s.firstUncompared = fmt.Sprintf("that at offset %d of partition %d: %v", offset, span.Partition, err)
		}
	case m.isExact:
		h := &Hit{Key: Label(m.key), Type: m.typeName, Partition: span.Partition, LogStart: span.From, stored: bytes.Clone(r.Key),
			schemaID: bytes.Clone(r.KeyID)}
		if m.schema != (schemalookup.ID{}) {
			h.SchemaID = m.schema.String()
		}
		hits[string(r.Key)], s.Hits = h, append(s.Hits, h)
		return h
	case m.key == "" || r.Value == nil || s.isNamed[m]:
	case m.renames != "" && s.matcher.hasFields[schemaShape{m.schema, m.renames}]:
	case len(s.Similar) == similarMax:
		s.hasMoreSimilar = true
	default:
		s.isNamed[m] = true
		s.Similar = append(s.Similar, Similar{Key: Label(m.stored), Type: m.typeName, To: Label(m.key), Partition: span.Partition,
			Offset: offset, Stored: m.stored, renames: schemaShape{m.schema, m.renames}})
	}
	return nil
}

func (h *Hit) add(offset int64, isTombstone, isAborted bool) {
	h.Last, h.IsAborted = offset, isAborted
	if !isAborted {
		h.IsDeleted = isTombstone
	}
	if !isTombstone {
		h.Values++
	}
}

// Types returns the types of the hits that were decoded, sorted and each once.
func (f Found) Types() (types []string) {
	for _, h := range f.Hits {
		if h.Type != "" && !slices.Contains(types, h.Type) {
			types = append(types, h.Type)
		}
	}
	slices.Sort(types)
	return types
}
