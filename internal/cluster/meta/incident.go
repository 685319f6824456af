package meta

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// The loss ledger consists of two ring buffers of entries (incidents): one for data losses and forced decisions,
// and one for destructive changes. In a single ring, the topic deletions of a test suite could push out the only
// real loss.

// RingSize is the number of entries in each of the loss ledger's two rings. It is part of the metadata format,
// because every broker must drop the same entries.
const RingSize = 500

// Cause is the kind of a loss ledger entry. The numeric values are stored on disk.
type Cause uint8

// These causes are data losses and forced decisions, which go into the loss ledger's first ring.
const (
	// RecordsLost means that a partition continues without acknowledged records, for example because its only
	// replica lost them.
	RecordsLost Cause = 1
	// CacheLost means that the only replica of a partition in page-cache mode may have lost acknowledged records in
	// a crash.
	CacheLost Cause = 2
	// RecordsDeclaredLost means that an operator chose to continue without records that no replica can read.
	RecordsDeclaredLost Cause = 3
	// RecoveryForced means that an operator chose a leader that may lack records.
	RecoveryForced Cause = 4
	// ClusterRecovered means that an operator rebuilt the cluster from a surviving data directory.
	ClusterRecovered Cause = 5
	// EarlierLosses is a summary of unaccepted losses that were merged when the ring overflowed.
	EarlierLosses Cause = 6
	// TailSetAside means that a follower saved and truncated records that may have been acknowledged. It requires
	// LevelKeepsKnown.
	TailSetAside Cause = 11
	// The Mirror causes point to loss ranges that are stored with a link's mirror topics; see RangeCause. They
	// require LevelCutover.
	MirrorSkipped    Cause = 12
	MirrorUnchecked  Cause = 13
	MirrorTombstones Cause = 14
	MirrorLate       Cause = 15
	// EvictedRecordsLost means that the store has lost the only copy of records of a tiered partition. Their offsets
	// are never used again. It requires LevelTiering.
	EvictedRecordsLost Cause = 17
)

// These causes are destructive changes, which go into the loss ledger's second ring.
const (
	TopicDeleted      Cause = 7
	PolicyShortened   Cause = 8
	DirectoryReplaced Cause = 9
	TopicPurged       Cause = 10 // TopicPurged requires LevelUndelete.
	SchemaErased      Cause = 16 // SchemaErased requires LevelSchemas.
)

var causeNames = map[Cause]string{
	RecordsLost: "records-lost", CacheLost: "page-cache-lost", RecordsDeclaredLost: "records-given-up", RecoveryForced: "recovery-forced",
	ClusterRecovered: "cluster-recovered", EarlierLosses: "earlier-losses",
	TopicDeleted: "topic-deleted", PolicyShortened: "policy-shortened", DirectoryReplaced: "directory-replaced",
	TopicPurged: "topic-purged", TailSetAside: "tail-set-aside", SchemaErased: "schema-erased",
	MirrorSkipped: "mirror-skipped", MirrorUnchecked: "mirror-unchecked", MirrorTombstones: "mirror-tombstones", MirrorLate: "mirror-late",
	EvictedRecordsLost: "evicted-records-lost",
}

// String returns the name of the cause as shown to users.
func (c Cause) String() string { return cmp.Or(causeNames[c], "unknown") }

// IsLoss reports whether the cause means that a partition lost, or may have lost, acknowledged records.
func (c Cause) IsLoss() bool { return c < TopicDeleted || c >= TailSetAside && c != SchemaErased }

// needsAcceptance reports whether an operator must acknowledge a loss ledger entry with this cause. That is not
// needed if the operator made the decision or chose page-cache mode. A mirror's losses are accepted in its loss
// ranges instead.
func (c Cause) needsAcceptance() bool {
	return c == RecordsLost || c == EvictedRecordsLost || c == EarlierLosses || c == TailSetAside
}

// NextIncident is a placeholder for Incident.Number. Applying the record replaces it with the next free number.
const NextIncident = 0

// Incident is one entry of the loss ledger, the cluster's list of data losses and destructive changes. Call Clipped
// before writing it to the metadata log.
type Incident struct {
	// Number identifies the entry. Numbers start at 1 and are shared by both rings. In an image, Number is never
	// NextIncident.
	Number int64
	Cause  Cause
	Attribution
	// Partitions is the number of affected partitions. Ranges lists only as many of them as fit in the record.
	Partitions int
	Ranges     []Range
	// Folded is the number of losses merged into an EarlierLosses entry. It is 0 for other causes.
	Folded int64
	// Accepted is nil until an operator acknowledges the loss.
	Accepted *Attribution
	// Empty is true if the entry is the deletion or the purge of topics that never had a record. A full ring drops such
	// entries first. It requires LevelEmptyTopics, and is encoded as record version 2.
	Empty bool
}

// Attribution records who did something, when and why.
type Attribution struct {
	At     kafka.Timestamp
	By     kafka.Principal // By is empty if no user requested the action or the user is unknown.
	Reason string
}

// EveryPartition is the value of Range.Partition that means the whole topic.
const EveryPartition kafka.PartitionIndex = -1

// Range is the offset range [From, To) of a partition. An unknown bound is NoOffset.
type Range struct {
	Topic     string               `json:"Topic"`
	Partition kafka.PartitionIndex `json:"Partition"`
	From      kafka.Offset         `json:"From"`
	To        kafka.Offset         `json:"To"`
}

// WholeTopic returns the Range that covers all partitions and offsets of a topic.
func WholeTopic(name string) Range {
	return Range{Topic: name, Partition: EveryPartition, From: kafka.NoOffset, To: kafka.NoOffset}
}

// String formats the range as "orders", "orders-0", "orders-0 from offset 7" or "orders-0 offsets 7 to 9".
func (r Range) String() string {
	switch {
	case r.Partition == EveryPartition:
		return r.Topic
	case r.From == kafka.NoOffset:
		return fmt.Sprintf("%s-%d", r.Topic, r.Partition)
	case r.To == kafka.NoOffset:
		return fmt.Sprintf("%s-%d from offset %d", r.Topic, r.Partition, r.From)
	}
	return fmt.Sprintf("%s-%d offsets %d to %d", r.Topic, r.Partition, r.From, r.To-1)
}

// Add adds one affected partition and its offset range to the entry.
func (x *Incident) Add(r Range) {
	x.Partitions++
	x.Ranges = append(x.Ranges, r)
}

// IsOpen reports whether the incident is a loss that waits for an operator to accept it.
func (x *Incident) IsOpen() bool { return x.Cause.needsAcceptance() && x.Accepted == nil }

// losses returns the number of losses that the entry represents, which is more than 1 if entries were merged.
func (x *Incident) losses() int64 { return max(1, x.Folded) }

// String describes the entry on one line.
func (x *Incident) String() string {
	s := fmt.Sprintf("incident %d %s at %d by %q: %q, %d partitions %v", x.Number, x.Cause, x.At, x.By, x.Reason, x.Partitions, x.Ranges)
	if x.Folded > 0 {
		s += fmt.Sprintf(" of %d losses", x.Folded)
	}
	if x.Empty {
		s += " empty"
	}
	if a := x.Accepted; a != nil {
		s += fmt.Sprintf(" accepted at %d by %q: %q", a.At, a.By, a.Reason)
	}
	return s
}

// These byte limits keep a loss ledger entry below 1 KB, even after it is accepted.
const (
	principalMax    = 128
	reasonMax       = 256
	AcceptReasonMax = 128
	rangesBytesMax  = 300 // This fits the longest topic name.
)

// Clipped returns a copy of the entry with its texts and ranges shortened to the limits of the record format.
func (x Incident) Clipped() *Incident {
	x.Attribution = x.clipped(reasonMax)
	var encoded []byte
	fit := 0
	for _, r := range x.Ranges {
		if encoded = r.append(encoded); len(encoded) > rangesBytesMax {
			break
		}
		fit++
	}
	x.Ranges = append([]Range(nil), x.Ranges[:fit]...)
	return &x
}

func (s Attribution) clipped(most int) Attribution {
	return Attribution{At: s.At, By: kafka.Principal(clipText(string(s.By), principalMax)), Reason: clipText(s.Reason, most)}
}

// clipText returns s as valid UTF-8 of at most `most` bytes. Shortened text ends with "...".
func clipText(s string, most int) string {
	const more = "..."
	if s = strings.ToValidUTF8(s, "?"); len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most-len(more)], "") + more
}

// Acceptance is the metadata record with which an operator acknowledges an open entry of the loss ledger.
type Acceptance struct {
	Number int64
	Attribution
}

// Clipped returns a copy of the acceptance with its texts shortened to the limits of the record format.
func (c Acceptance) Clipped() *Acceptance {
	c.Attribution = c.clipped(AcceptReasonMax)
	return &c
}

// incidents holds the loss ledger's two rings, each ordered oldest first. The slices are replaced, never modified
// in place.
type incidents struct {
	losses, changes []*Incident
	last            int64 // last is the number of the newest entry, which is always still in its ring.
	hasProvenLoss   bool  // hasProvenLoss caches the result of Image.HasOpenProvenLoss.
}

func (r *incidents) setLosses(ring []*Incident) {
	r.losses = ring
	r.hasProvenLoss = slices.ContainsFunc(ring, func(x *Incident) bool { return x.IsOpen() && x.Cause != TailSetAside })
}

// HasOpenProvenLoss reports, in constant time, whether a loss other than TailSetAside waits for an operator.
func (i *Image) HasOpenProvenLoss() bool { return i.incidents.hasProvenLoss }

// Incidents returns all entries of the loss ledger, sorted by number.
func (i *Image) Incidents() []*Incident {
	all := slices.Concat(i.incidents.losses, i.incidents.changes)
	slices.SortFunc(all, func(a, b *Incident) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// Losses returns the loss ledger's entries for data losses and forced decisions, oldest first.
func (i *Image) Losses() []*Incident { return i.incidents.losses }

// LastIncident returns the number of the newest loss ledger entry, which is also the total number of entries ever
// added.
func (i *Image) LastIncident() int64 { return i.incidents.last }

// OpenLosses returns the number of losses that an operator has yet to accept.
func (i *Image) OpenLosses() (n int64) {
	for _, x := range i.incidents.losses {
		if x.IsOpen() {
			n += x.losses()
		}
	}
	return n
}

func (a *applier) applyIncident(r *Incident) error {
	rings, x := &a.next.incidents, *r
	if x.Number == NextIncident {
		x.Number = rings.last + 1
	}
	if x.Number <= rings.last {
		return fmt.Errorf("incident %d after %d: %w", x.Number, rings.last, errOrder)
	}
	rings.last = x.Number
	a.incidents = true
	if x.Cause.IsLoss() {
		rings.setLosses(append(roomForLoss(rings.losses), &x))
		return nil
	}
	rings.changes = append(roomForChange(rings.changes), &x)
	return nil
}

// roomForChange returns a copy of the ring with room for one more entry. It drops the oldest entry about empty topics, or
// else the oldest of all.
func roomForChange(ring []*Incident) []*Incident {
	ring = slices.Clone(ring)
	if len(ring) < RingSize {
		return ring
	}
	at := max(0, slices.IndexFunc(ring, func(x *Incident) bool { return x.Empty }))
	return slices.Delete(ring, at, at+1)
}

// roomForLoss returns a copy of the ring with room for one more entry. It drops the oldest entry that is not
// waiting for acceptance. If all entries are waiting, it merges the two oldest into one open entry, so that no loss
// disappears unseen.
func roomForLoss(ring []*Incident) []*Incident {
	ring = slices.Clone(ring)
	if len(ring) < RingSize {
		return ring
	}
	if at := slices.IndexFunc(ring, func(x *Incident) bool { return !x.IsOpen() }); at >= 0 {
		return slices.Delete(ring, at, at+1)
	}
	first, second := ring[0], ring[1]
	// The merged entry takes the later number, because an operator who accepts the earlier number has not seen both
	// losses.
	ring[1] = Incident{Number: second.Number, Cause: EarlierLosses, Attribution: Attribution{At: first.At},
		Partitions: int(min(int64(first.Partitions)+int64(second.Partitions), partitionsMax)),
		Ranges:     slices.Concat(first.Ranges, second.Ranges), Folded: first.losses() + second.losses()}.Clipped()
	return ring[1:]
}

func (a *applier) applyAcceptance(r *Acceptance) error {
	ring := slices.Clone(a.next.incidents.losses)
	at := slices.IndexFunc(ring, func(x *Incident) bool { return x.Number == r.Number && x.IsOpen() })
	if at < 0 {
		return fmt.Errorf("open loss %d: %w", r.Number, errUnknown)
	}
	accepted := *ring[at]
	accepted.Accepted = &r.Attribution
	ring[at] = &accepted
	a.next.incidents.setLosses(ring)
	a.incidents = true
	return nil
}

// isSameIncidents reports whether two images of the same cluster have the same loss ledger. Comparing counts is
// enough for the losses, because they are only added or accepted.
func isSameIncidents(from, to *Image) bool {
	return from.LastIncident() == to.LastIncident() && from.OpenLosses() == to.OpenLosses() &&
		slices.EqualFunc(from.incidents.changes, to.incidents.changes, func(x, y *Incident) bool { return x.Empty == y.Empty })
}
