package compaction

import (
	"math"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Estimate says about what a round would do to a whole log.
type Estimate struct {
	Records int64 `json:"records"`  // that it has
	Go      int64 `json:"replaced"` // of those, the ones that a newer record of their key replaces
	Keyless int64 `json:"keyless"`  // of those, the ones that stay because they have no key
	Exact   bool  `json:"exact"`    // every record and every key was counted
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

// Sample counts the keys of some records of a log. Where they do not fit, it follows every second key, then
// every fourth, and so on, chosen by their hashes: all records of such a key are counted.
type Sample struct {
	seen           keyTable // how often, in the place of an offset
	without        uint64   // a key is followed if its hash has none of these bits
	keyed, keyless int64
}

// NewSample has room for so many keys.
func NewSample(secret Secret, keys int) *Sample {
	return &Sample{seen: keyTable{secret: secret, most: keys}}
}

// Note adds a record.
func (s *Sample) Note(h *record.Header, x *record.Record) {
	switch {
	case h.Attributes.Control():
		return
	case x.Key == nil:
		s.keyless++
		return
	}
	s.keyed++
	for lo, hi := s.seen.hash(x.Key); hi&s.without == 0; {
		before, room := s.seen.raiseHash(lo, hi, 1)
		if before != kafka.NoOffset {
			s.seen.raiseHash(lo, hi, before+1)
		}
		if room {
			return
		}
		s.without = s.without<<1 | 1
		s.seen.refill(len(s.seen.slots), s.without)
	}
}

// keys returns how many keys the records have that were noted, and how many of them have only one.
func (s *Sample) keys() (all, alone float64) {
	var records float64
	each := float64(s.without) + 1 // a key that is followed stands for so many
	for _, x := range s.seen.slots {
		if x.end == 0 {
			continue
		}
		all, records = all+each, records+each*float64(x.end-1)
		if x.end-1 == 1 {
			alone += each
		}
	}
	// By chance the followed keys have a few more or fewer records than their share. Uncorrected, five million keys without
	// a duplicate would seem to have thousands. A larger difference comes from keys with very many records, and says nothing.
	if records > 0 && math.Abs(records-float64(s.keyed)) <= 5*math.Sqrt(each*records) {
		return all / records * float64(s.keyed), alone / records * float64(s.keyed)
	}
	return all, min(alone, float64(s.keyed))
}

// Estimate concludes from the sample, which covers so many of all offsets, chosen at random. The number of keys is
// that of Haas and Stokes' first-order jackknife: the more keys were seen only once, the more were
// not seen at all.
func (s *Sample) Estimate(covered, all int64) Estimate {
	if covered <= 0 {
		return Estimate{Records: all, Exact: all == 0, Blind: all > 0}
	}
	share := float64(covered) / float64(all)
	keys, alone := s.keys()
	if s.keyed > 0 {
		keys /= 1 - (1-share)*alone/float64(s.keyed)
	}
	round := func(x float64) int64 { return int64(math.Round(max(x, 0))) }
	keyed, keyless := float64(s.keyed)/share, float64(s.keyless)/share
	exact := covered == all && s.without == 0
	return Estimate{Records: round(keyed + keyless), Go: round(keyed - keys), Keyless: round(keyless), Exact: exact}
}
