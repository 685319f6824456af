package compaction

import (
	"math"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Estimate predicts how many records a compaction round would remove from a whole log.
type Estimate struct {
	Records int64 `json:"records"`  // all records in the log
	Go      int64 `json:"replaced"` // records that a newer record with the same key replaces
	Keyless int64 `json:"keyless"`  // records that are kept because they have no key
	Exact   bool  `json:"exact"`    // true if every record and every key was counted
	// Unsampled is true if there was no time to read any record. Records is then the number of offsets in the log.
	Unsampled bool `json:"blind,omitempty"`
}

// Sum adds up the estimates of a topic's partitions. Unsampled partitions are assumed to have the same shares of
// replaced and keyless records as the sampled partitions.
func Sum(each []Estimate) Estimate {
	sum, blind := Estimate{Exact: true}, int64(0)
	for _, e := range each {
		if sum.Exact = sum.Exact && e.Exact; e.Unsampled {
			blind += e.Records
		} else {
			sum.Records, sum.Go, sum.Keyless = sum.Records+e.Records, sum.Go+e.Go, sum.Keyless+e.Keyless
		}
	}
	more := float64(blind) / float64(max(sum.Records, 1))
	sum.Go, sum.Keyless = sum.Go+int64(more*float64(sum.Go)), sum.Keyless+int64(more*float64(sum.Keyless))
	sum.Records, sum.Unsampled = sum.Records+blind, sum.Records == 0 && blind > 0
	return sum
}

// Sample counts the keys of a subset of a log's records. If the keys do not fit into memory, Sample tracks only
// every second key, then every fourth, and so on, selected by hash. All records of a tracked key are counted.
type Sample struct {
	seen           keyTable // maps each key to its record count instead of an offset
	skipMask       uint64   // a key is tracked only if its hash has none of these bits set
	keyed, keyless int64
}

// NewSample returns an empty Sample that tracks at most `keys` distinct keys.
func NewSample(secret Secret, keys int) *Sample {
	return &Sample{seen: keyTable{secret: secret, maxKeys: keys}}
}

// Note counts the record x, whose batch has the header h. Control records are ignored.
func (s *Sample) Note(h *record.Header, x *record.Record) {
	switch {
	case h.Attributes.Control():
		return
	case x.Key == nil:
		s.keyless++
		return
	}
	s.keyed++
	for lo, hi := s.seen.hash(x.Key); hi&s.skipMask == 0; {
		before, room := s.seen.raiseHash(lo, hi, 1)
		if before != kafka.NoOffset {
			s.seen.raiseHash(lo, hi, before+1)
		}
		if room {
			return
		}
		s.skipMask = s.skipMask<<1 | 1
		s.seen.rehash(len(s.seen.slots), s.skipMask)
	}
}

// keys estimates the number of distinct keys among the sampled records, and how many of those keys occur only once.
func (s *Sample) keys() (all, alone float64) {
	var records float64
	each := float64(s.skipMask) + 1 // the number of keys that one tracked key represents
	for _, x := range s.seen.slots {
		if x.end == 0 {
			continue
		}
		all, records = all+each, records+each*float64(x.end-1)
		if x.end-1 == 1 {
			alone += each
		}
	}
	// By chance, the tracked keys have slightly more or fewer records than their share, so scale the result to the
	// true record count. Without this, five million unique keys would appear to have thousands of duplicates. A
	// larger difference is caused by keys with very many records and is not corrected.
	if records > 0 && math.Abs(records-float64(s.keyed)) <= 5*math.Sqrt(each*records) {
		return all / records * float64(s.keyed), alone / records * float64(s.keyed)
	}
	return all, min(alone, float64(s.keyed))
}

// Estimate extrapolates from the sample, which covers `covered` randomly chosen offsets out of `all`. The number of
// distinct keys comes from Haas and Stokes' first-order jackknife estimator: the more keys were seen only once, the
// more keys were not seen at all.
func (s *Sample) Estimate(covered, all int64) Estimate {
	if covered <= 0 {
		return Estimate{Records: all, Exact: all == 0, Unsampled: all > 0}
	}
	share := float64(covered) / float64(all)
	keys, alone := s.keys()
	if s.keyed > 0 {
		keys /= 1 - (1-share)*alone/float64(s.keyed)
	}
	round := func(x float64) int64 { return int64(math.Round(max(x, 0))) }
	keyed, keyless := float64(s.keyed)/share, float64(s.keyless)/share
	exact := covered == all && s.skipMask == 0
	return Estimate{Records: round(keyed + keyless), Go: round(keyed - keys), Keyless: round(keyless), Exact: exact}
}
