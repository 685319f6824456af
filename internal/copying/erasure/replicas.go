package erasure

// This file finds the replicas that compaction has missed in a topic that is not compacted any more. Their ledgers cannot
// tell: a replica that was down and one that was copied from a compacted leader have both never run a round. So the
// replicas count their records.

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// Replica says how far one replica is compacted.
type Replica struct {
	IsCompacted bool         `json:"compacted,omitzero"` // IsCompacted is true if the cleanup policy has compact.
	Start       kafka.Offset `json:"start,omitzero"`
	// SupersedeEnd and Reaped are those of the ledger, and may be inherited from another replica.
	SupersedeEnd kafka.Offset `json:"supersede_end,omitzero"`
	Reaped       kafka.Offset `json:"reaped,omitzero"`
	// The replica itself has removed the superseded values below OwnCleaned, and the tombstones below OwnReaped.
	OwnCleaned kafka.Offset `json:"own_cleaned,omitzero"`
	OwnReaped  kafka.Offset `json:"own_reaped,omitzero"`
}

// Span is the offsets from From to below To.
type Span struct {
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
}

// Spans returns the offsets in which a replica may have records that compaction has removed from another one, for each
// partition whose policy no longer removes them.
func (s *Survey) Spans() map[kafka.PartitionIndex]Span {
	highest := map[kafka.PartitionIndex]Replica{}
	for _, f := range s.Findings {
		for p, r := range f.Replicas {
			highest[p] = Replica{Start: max(highest[p].Start, r.Start), SupersedeEnd: max(highest[p].SupersedeEnd, r.SupersedeEnd),
				Reaped: max(highest[p].Reaped, r.Reaped)}
		}
	}
	spans := map[kafka.PartitionIndex]Span{}
	for _, f := range s.Findings {
		for p, r := range f.Replicas {
			if h := highest[p]; !r.IsCompacted && (r.OwnCleaned < h.SupersedeEnd || r.OwnReaped < h.Reaped) {
				spans[p] = Span{h.Start, max(h.SupersedeEnd, h.Reaped)}
			}
		}
	}
	return spans
}

// staleReplicas lists the replicas that have counted more records than another one.
func (s *Survey) staleReplicas() (list []Place) {
	for _, p := range s.Topic.Partitions {
		counts, fewest := map[kafka.BrokerID]int64{}, int64(math.MaxInt64)
		for _, f := range s.Findings {
			if count, has := f.Records[p.Index]; has {
				counts[f.Holder], fewest = count, min(fewest, count)
			}
		}
		isStale := func(id kafka.BrokerID) bool { return counts[id] > fewest }
		stale := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(id kafka.BrokerID) bool { return !isStale(id) })
		if len(stale) == 0 {
			continue
		}
		// One replica is replaced at a time. A stale leader is the first, because a new replica copies from the leader.
		next := max(slices.Index(stale, p.Leader), 0)
		others := append(slices.DeleteFunc(slices.Clone(p.Replicas), isStale), slices.Delete(slices.Clone(stale), next, next+1)...)
		list = append(list, Place{Kind: StaleReplica, Brokers: stale, Partitions: []kafka.PartitionIndex{p.Index},
			Detail: "a replica has records that the others removed while the topic was compacted",
			Remedy: fmt.Sprintf("Replace it: `%s` removes it, and `%s` then copies the partition again.",
				s.move(p.Index, others).With("--fewer"), s.move(p.Index, p.Replicas))})
	}
	return list
}

func (s *Survey) move(p kafka.PartitionIndex, to []kafka.BrokerID) shell.Command {
	ids := strings.ReplaceAll(strings.Trim(fmt.Sprint(to), "[]"), " ", ",")
	return shell.Holdfast("topic move", s.Call.Topic).With("-p", p, "--to", ids, "--wait", "1h")
}
