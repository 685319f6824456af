package meta

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// The loss ledger is two rings of incidents: one for losses and forced decisions, one for
// destructive changes. In a single ring, the topics that a test suite deletes would push out the
// only loss.

// RingSize is how many incidents each ring keeps. It is part of the format: every broker has to
// drop the same ones.
const RingSize = 500

// Cause says what an incident was. The numbers are on disk.
type Cause uint8

// The causes of the first ring.
const (
	// RecordsLost: the only copy of a partition lacks acknowledged records, and goes on.
	RecordsLost Cause = 1
	// CacheLost: the same for a topic in page-cache mode, which may lack them after a crash.
	CacheLost Cause = 2
	// RecordsGivenUp: an operator goes on without records that no replica can read.
	RecordsGivenUp Cause = 3
	// RecoveryForced: an operator has chosen a leader that may lack records.
	RecoveryForced Cause = 4
	// ClusterRecovered: an operator has founded the cluster anew from what survived.
	ClusterRecovered Cause = 5
	// EarlierLosses stands for losses that nobody had accepted when the ring overflowed.
	EarlierLosses Cause = 6
	// TailSetAside: a follower has cut records of which nobody knows whether they were acknowledged. From LevelKeepsKnown on.
	TailSetAside Cause = 11
	// These point to the ranges that are stored with the mirrors of a link; see RangeCause. From LevelCutover on.
	MirrorSkipped    Cause = 12
	MirrorUnchecked  Cause = 13
	MirrorTombstones Cause = 14
	MirrorLate       Cause = 15
)

// The causes of the second ring.
const (
	TopicDeleted      Cause = 7
	PolicyShortened   Cause = 8
	DirectoryReplaced Cause = 9
	TopicPurged       Cause = 10 // from LevelUndelete on
	SchemaErased      Cause = 16 // from LevelSchemas on
)

var causeNames = map[Cause]string{
	RecordsLost: "records-lost", CacheLost: "page-cache-lost", RecordsGivenUp: "records-given-up", RecoveryForced: "recovery-forced",
	ClusterRecovered: "cluster-recovered", EarlierLosses: "earlier-losses",
	TopicDeleted: "topic-deleted", PolicyShortened: "policy-shortened", DirectoryReplaced: "directory-replaced",
	TopicPurged: "topic-purged", TailSetAside: "tail-set-aside", SchemaErased: "schema-erased",
	MirrorSkipped: "mirror-skipped", MirrorUnchecked: "mirror-unchecked", MirrorTombstones: "mirror-tombstones", MirrorLate: "mirror-late",
}

// String is the name that users see.
func (c Cause) String() string { return cmp.Or(causeNames[c], "unknown") }

// IsLoss reports whether a partition went on without acknowledged records, or may have.
func (c Cause) IsLoss() bool { return c < TopicDeleted || c >= TailSetAside && c != SchemaErased }

// needsAcceptance is false where an operator has decided it, or has chosen the page cache.
func (c Cause) needsAcceptance() bool {
	return c == RecordsLost || c == EarlierLosses || c == TailSetAside
}

// NextIncident in Incident.Number stands for the next free number.
const NextIncident = 0

// Incident is one entry of the loss ledger. Whoever makes one calls Fitted.
type Incident struct {
	// Number counts from 1, through both rings. In an image it is never NextIncident.
	Number int64
	Cause  Cause
	Statement
	// Partitions is how many were affected; Ranges names only the first.
	Partitions int
	Ranges     []Range
	// Folded is how many losses an incident of EarlierLosses stands for; otherwise 0.
	Folded int64
	// Accepted is nil until an operator accepts a loss that needs it.
	Accepted *Statement
}

// Statement is who did something, when and why.
type Statement struct {
	At     kafka.Timestamp
	By     kafka.Principal // empty: nobody asked for it, or it is not known who
	Reason string
}

// EveryPartition in Range.Partition stands for the whole topic.
const EveryPartition kafka.PartitionIndex = -1

// Range is the offsets [From, To) of a partition. An end that is not known is NoOffset.
type Range struct {
	Topic     string
	Partition kafka.PartitionIndex
	From, To  kafka.Offset
}

// WholeTopic is the range of everything in a topic.
func WholeTopic(name string) Range {
	return Range{Topic: name, Partition: EveryPartition, From: kafka.NoOffset, To: kafka.NoOffset}
}

// String is "orders", "orders-0", "orders-0 from offset 7" or "orders-0 offsets 7 to 9".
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

// Add counts one more partition, and names it.
func (x *Incident) Add(r Range) {
	x.Partitions++
	x.Ranges = append(x.Ranges, r)
}

// IsOpen reports whether the incident is a loss that waits for an operator to accept it.
func (x *Incident) IsOpen() bool { return x.Cause.needsAcceptance() && x.Accepted == nil }

// losses is how many incidents this one stands for.
func (x *Incident) losses() int64 { return max(1, x.Folded) }

// String is one line.
func (x *Incident) String() string {
	s := fmt.Sprintf("incident %d %s at %d by %q: %q, %d partitions %v", x.Number, x.Cause, x.At, x.By, x.Reason, x.Partitions, x.Ranges)
	if x.Folded > 0 {
		s += fmt.Sprintf(" of %d losses", x.Folded)
	}
	if a := x.Accepted; a != nil {
		s += fmt.Sprintf(" accepted at %d by %q: %q", a.At, a.By, a.Reason)
	}
	return s
}

// Bounds in bytes that keep an incident below 1 KB, also once it is accepted.
const (
	principalMax    = 128
	reasonMax       = 256
	AcceptReasonMax = 128
	rangesBytesMax  = 300 // the longest name of a topic fits
)

// Fitted returns the incident with its texts and its ranges cut to what a record may hold.
func (x Incident) Fitted() *Incident {
	x.Statement = x.fitted(reasonMax)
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

func (s Statement) fitted(most int) Statement {
	return Statement{At: s.At, By: kafka.Principal(cutText(string(s.By), principalMax)), Reason: cutText(s.Reason, most)}
}

// cutText leaves valid UTF-8 of at most so many bytes.
func cutText(s string, most int) string {
	const more = "..."
	if s = strings.ToValidUTF8(s, "?"); len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most-len(more)], "") + more
}

// Acceptance says that an operator has seen a loss that was open.
type Acceptance struct {
	Number int64
	Statement
}

// Fitted returns the acceptance with its texts cut to what a record may hold.
func (c Acceptance) Fitted() *Acceptance {
	c.Statement = c.fitted(AcceptReasonMax)
	return &c
}

// incidents are the two rings, each the oldest first. The lists are replaced, never changed.
type incidents struct {
	losses, changes []*Incident
	last            int64 // the number of the newest, which no ring drops
}

// Incidents lists both rings in the order of their numbers.
func (i *Image) Incidents() []*Incident {
	all := slices.Concat(i.incidents.losses, i.incidents.changes)
	slices.SortFunc(all, func(a, b *Incident) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// Losses lists the first ring, the oldest first.
func (i *Image) Losses() []*Incident { return i.incidents.losses }

// LastIncident is the number of the newest incident, and so how many there ever were.
func (i *Image) LastIncident() int64 { return i.incidents.last }

// OpenLosses is how many losses wait for an operator to accept them.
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
		rings.losses = append(roomForLoss(rings.losses), &x)
		return nil
	}
	kept := rings.changes[max(0, len(rings.changes)-RingSize+1):]
	rings.changes = append(slices.Clone(kept), &x)
	return nil
}

// roomForLoss returns a copy of the ring with a free place. The oldest incident that is not open
// goes. Where all are open, the two oldest become one, which is open too: no loss vanishes unseen.
func roomForLoss(ring []*Incident) []*Incident {
	ring = slices.Clone(ring)
	if len(ring) < RingSize {
		return ring
	}
	if at := slices.IndexFunc(ring, func(x *Incident) bool { return !x.IsOpen() }); at >= 0 {
		return slices.Delete(ring, at, at+1)
	}
	first, second := ring[0], ring[1]
	// It takes the later number: whoever accepts the earlier one has not seen all of it.
	ring[1] = Incident{Number: second.Number, Cause: EarlierLosses, Statement: Statement{At: first.At},
		Partitions: int(min(int64(first.Partitions)+int64(second.Partitions), partitionsMax)),
		Ranges:     slices.Concat(first.Ranges, second.Ranges), Folded: first.losses() + second.losses()}.Fitted()
	return ring[1:]
}

func (a *applier) applyAcceptance(r *Acceptance) error {
	ring := slices.Clone(a.next.incidents.losses)
	at := slices.IndexFunc(ring, func(x *Incident) bool { return x.Number == r.Number && x.IsOpen() })
	if at < 0 {
		return fmt.Errorf("open loss %d: %w", r.Number, errUnknown)
	}
	accepted := *ring[at]
	accepted.Accepted = &r.Statement
	ring[at] = &accepted
	a.next.incidents.losses = ring
	a.incidents = true
	return nil
}

// isSameIncidents compares the rings of two images of one cluster. Incidents are only added, and accepted.
func isSameIncidents(from, to *Image) bool {
	return from.LastIncident() == to.LastIncident() && from.OpenLosses() == to.OpenLosses()
}
