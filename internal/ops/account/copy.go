package account

import "holdfast/internal/ops/lag"

// span is the offset range [from, to) of a partition.
type span struct{ from, to int64 }

func (s span) size() int64 { return max(0, s.to-s.from) }

func (s span) shared(o span) int64 { return span{max(s.from, o.from), min(s.to, o.to)}.size() }

// copyRanges holds the offset ranges of a topic that a backup or a standby cluster contains.
type copyRanges struct {
	spans   map[int32]span // By partition. A partition without an entry has not been copied.
	unknown map[int32]bool
	// hasHoles is true if the copy may lack some offsets inside its ranges.
	hasHoles bool
}

const notCopiedRestsOn = "kept here, and outside the offsets of the copy"

// addCopy adds the counts of copied and not yet copied offsets to the stage. It compares each partition separately,
// so that a surplus in one partition cannot hide a shortfall in another.
func (s *Stage) addCopy(log []lag.PartitionLag, r copyRanges, restsOn string) {
	copied, lacking := sum{mayBeLess: r.hasHoles}, sum{}
	for _, p := range log {
		if r.unknown[p.Partition] {
			copied.isPartial, lacking.isPartial = true, true
			continue
		}
		there, here := r.spans[p.Partition], span{p.Start, p.End}
		copied.known += there.size()
		switch {
		case !hasExtent(p):
			lacking.isPartial = true
		case there.to > here.to:
			lacking.isPartial = true
			s.noteUnknown("partition %d ends at %d, and its copy at %d: they may have other records", p.Partition, here.to, there.to)
		default:
			lacking.known += here.size() - here.shared(there)
		}
	}
	s.add(Copied, copied, Offsets, restsOn)
	s.add(NotCopied, lacking, Offsets, notCopiedRestsOn)
}

func (s *Stage) addUnknownCopy(restsOn string) {
	s.add(Copied, unanswered, Offsets, restsOn)
	s.add(NotCopied, unanswered, Offsets, notCopiedRestsOn)
}
