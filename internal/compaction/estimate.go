package compaction

import (
	"math"

	"holdfast/internal/record"
)

// Estimate says about what a round would do to a whole log.
type Estimate struct {
	Records int64 // that it has
	Go      int64 // of those, the ones that a newer record of their key replaces
	Keyless int64 // of those, the ones that stay because they have no key
	Exact   bool  // every record was looked at
}

// Sample counts the keys of some records of a log.
type Sample struct {
	seen                  keyTable // 0: once, 1: more often
	keyed, keyless, alone int64    // alone: keys that were seen once
}

// NewSample has room for so many keys.
func NewSample(secret Secret, keys int) *Sample {
	return &Sample{seen: keyTable{secret: secret, most: keys}}
}

// Note adds a record. It is false where there is no room for its key.
func (s *Sample) Note(h *record.Header, x *record.Record) bool {
	switch {
	case h.Attributes.Control():
		return true
	case x.Key == nil:
		s.keyless++
		return true
	}
	before := s.seen.get(x.Key)
	if !s.seen.raise(x.Key, min(before+1, 1)) {
		return false
	}
	if s.keyed++; before < 0 {
		s.alone++
	} else if before == 0 {
		s.alone--
	}
	return true
}

// Estimate concludes from the sample, which covers so many of all offsets. The number of keys is
// that of Haas and Stokes' first-order jackknife: the more keys were seen only once, the more were
// not seen at all.
func (s *Sample) Estimate(covered, all int64) Estimate {
	if covered <= 0 {
		return Estimate{Records: all, Exact: all == 0}
	}
	share, keys := float64(covered)/float64(all), float64(s.seen.n)
	if s.keyed > 0 {
		keys /= 1 - (1-share)*float64(s.alone)/float64(s.keyed)
	}
	round := func(x float64) int64 { return int64(math.Round(max(x, 0))) }
	keyed, keyless := float64(s.keyed)/share, float64(s.keyless)/share
	return Estimate{Records: round(keyed + keyless), Go: round(keyed - keys), Keyless: round(keyless), Exact: covered == all}
}
