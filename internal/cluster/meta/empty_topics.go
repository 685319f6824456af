package meta

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// A deleted topic is empty if it never had a record. Only the replicas know that, and only after they have stopped taking
// writes, so the controller marks the topic some time after its deletion. Until then, and in any doubt, it is not empty.

// MayMarkEmpty reports whether t is a deleted topic that is not marked as empty yet, and whose in-sync replicas can prove
// that it is, by each having a log that ends at offset 0. t may be nil.
func (i *Image) MayMarkEmpty(t *Topic) bool {
	if t == nil || t.Deleted == nil || t.Deleted.Empty {
		return false
	}
	// Of a topic that was undeleted, a report could be about an earlier deletion. A mirror's source may have had records.
	if t.Restored || t.Mirror != nil {
		return false
	}
	for _, p := range t.Partitions {
		id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
		if !isrSawEveryRecord(p) || i.hasRecordsInStore(id) {
			return false
		}
	}
	return true
}

// isrSawEveryRecord reports whether no replica outside the ISR can have a record that the ISR lacks. A replica that has left
// the ISR can, if the others were restored from snapshots. At partition epoch 0, none has left, and the first leader still leads.
func isrSawEveryRecord(p Partition) bool {
	mayHaveFormerMembers := len(p.ISR) < len(p.Replicas) && p.PartitionEpoch > 0
	return p.Leader != kafka.NoBroker && !mayHaveFormerMembers && p.Forced == nil && p.Regrow == 0
}

// hasRecordsInStore reports whether the metadata shows that records of the partition were uploaded to the store.
func (i *Image) hasRecordsInStore(id kafka.TopicIDPartition) bool {
	tier, manifest := i.Tier(id), i.Manifest(id)
	return tier != nil && tier.Evictable > 0 || manifest != nil && manifest.End > 0
}

// EpochSum returns the sum of the topic's partition epochs. It grows with every change of a leader, a replica or an ISR.
func (t *Topic) EpochSum() (sum int64) {
	for _, p := range t.Partitions {
		sum += int64(p.PartitionEpoch)
	}
	return sum
}

// PurgeOrder returns the deleted topics in the order in which they give way to other partitions: the empty ones, and then
// the others, each oldest first.
func (i *Image) PurgeOrder() []*Topic {
	var empty, others []*Topic
	for _, t := range i.DeletedTopics() {
		if t.Deleted.Empty {
			empty = append(empty, t)
		} else {
			others = append(others, t)
		}
	}
	return append(empty, others...)
}

// EmptyIncident is the metadata record that sets Incident.Empty in an entry of the loss ledger.
type EmptyIncident struct {
	Number int64
}

// Kind implements Record.
func (*EmptyIncident) Kind() Kind { return KindEmptyIncident }

func (*EmptyIncident) version() uint8 { return 1 }

func (e *EmptyIncident) body(dst []byte) []byte { return appendNaturals(dst, e.Number) }

func decodeEmptyIncident(_ uint8, r *bin.Reader) *EmptyIncident {
	return &EmptyIncident{Number: natural(r)}
}

func (a *applier) applyEmptyIncident(r *EmptyIncident) error {
	ring := slices.Clone(a.next.incidents.changes)
	at := slices.IndexFunc(ring, func(x *Incident) bool { return x.Number == r.Number && x.Cause == TopicDeleted })
	if at < 0 {
		return fmt.Errorf("incident %d about deleted topics: %w", r.Number, errUnknown)
	}
	marked := *ring[at]
	marked.Empty = true
	ring[at] = &marked
	a.next.incidents.changes = ring
	a.incidents = true
	return nil
}
