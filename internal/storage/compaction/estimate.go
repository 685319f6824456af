package compaction

import (
	"math"

	"holdfast/internal/protocol/record"
)

// Estimate says about what a round would do to a whole log.
type Estimate struct {
	Records int64 `json:"records"`  // that it has
	Go      int64 `json:"replaced"` // of those, the ones that a newer record of their key replaces
	Keyless int64 `json:"keyless"`  // of those, the ones that stay because they have no key
	Exact   bool  `json:"exact"`    // every record was looked at
	// Blind: there was no time to look at any, and Records are its offsets.
	Blind bool `json:"blind,omitempty"`
}

// Sum adds up those of a topic's partitions. The blind ones are taken to be like the others.
func Sum(each []Estimate) Estimate {
	sum, blind := Estimate{Exact: true}, int64(0)
	for _, e := range each {
		if sum.Exact = sum.Exact && e.Exact; e.Blind {
			blind += e.Records
		} else {
			sum.Records, sum.Go, sum.Keyless = sum.Records+e.Records, sum.Go+e.Go, sum.Keyless+e.Keyless
		}
	}
	more := float64(blind) / float64(max(sum.Records, 1))
	sum.Go, sum.Keyless = sum.Go+int64(more*float64(sum.Go)), sum.Keyless+int64(more*float64(sum.Keyless))
	sum.Records, sum.Blind = sum.Records+blind, sum.Records == 0 && blind > 0
	return sum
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
		return Estimate{Records: all, Exact: all == 0, Blind: all > 0}
	}
	share, keys := float64(covered)/float64(all), float64(s.seen.n)
	if s.keyed > 0 {
		keys /= 1 - (1-share)*float64(s.alone)/float64(s.keyed)
	}
	round := func(x float64) int64 { return int64(math.Round(max(x, 0))) }
	keyed, keyless := float64(s.keyed)/share, float64(s.keyless)/share
	return Estimate{Records: round(keyed + keyless), Go: round(keyed - keys), Keyless: round(keyless), Exact: covered == all}
}
