package meta

import (
	"cmp"
	"fmt"
	"iter"
	"math"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

// Subject identifies what an Omission is about: a topic, a single partition or a consumer group.
type Subject struct {
	Topic     string               `json:"Topic"`
	Partition kafka.PartitionIndex `json:"Partition"` // Partition is -1 for a whole topic or a group.
	Group     string               `json:"Group"`
}

// Omission is the metadata record of a topic, partition or group that a standby's last synchronization round did
// not cover. It replaces the record with the same link and subject. A record with an empty Cause removes the
// omission.
type Omission struct {
	Link string
	Subject
	Cause, Text string
	// Gone is true if the standby is not missing any data, because the source has no such topic, or has no records
	// up to the group's offset.
	Gone bool
	// Since is the start of the last round that covered the subject or, if no round did, the time at which the link
	// became a standby.
	Since kafka.Timestamp
	// Noted is the metadata offset after which the omission was recorded. Only a round that has seen later metadata
	// may remove the omission.
	Noted kafka.Offset
}

// These are the causes of omissions that the controller records by itself. A standby's synchronization rounds also
// record other causes.
const (
	OmittedFirstCopy = "first-copy"
	OmittedDeleted   = "deleted-here"
	OmittedDiverged  = "diverged"
)

type omissionKey struct {
	link string
	Subject
}

func (a omissionKey) compare(b omissionKey) int {
	return cmp.Or(cmp.Compare(a.link, b.link), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic),
		cmp.Compare(a.Partition, b.Partition))
}

// Omission returns the link's omission for a topic, partition or group, or nil if there is none.
func (i *Image) Omission(link string, of Subject) *Omission {
	o, _ := ordered.Get(i.omissions, omissionKey{link, of})
	return o
}

// Omissions iterates over everything that the link's last round did not cover: first topics sorted by name, then
// groups.
func (i *Image) Omissions(link string) iter.Seq[*Omission] {
	return func(yield func(*Omission) bool) {
		for key, o := range ordered.From(i.omissions, omissionKey{link, Subject{Partition: -1}}) {
			if key.link != link || !yield(o) {
				return
			}
		}
	}
}

// OmissionCount returns the total number of stored omissions of all links.
func (i *Image) OmissionCount() int { return i.omissions.Len() }

func (a *applier) applyOmission(r *Omission) error {
	switch key := (omissionKey{r.Link, r.Subject}); {
	case a.next.Link(r.Link) == nil:
		return fmt.Errorf("link %q: %w", r.Link, errUnknown)
	case r.Cause == "":
		a.next.omissions = ordered.Delete(a.next.omissions, key)
	default:
		a.next.omissions = ordered.Set(a.next.omissions, key, r)
	}
	return nil
}

// dropOmissions removes all omissions of a link that is being removed.
func (a *applier) dropOmissions(link string) {
	for o := range a.next.Omissions(link) {
		a.next.omissions = ordered.Delete(a.next.omissions, omissionKey{link, o.Subject})
	}
}

// Kind implements Record.
func (*Omission) Kind() Kind { return KindOmission }

func (*Omission) version() uint8 { return 1 }

func (o *Omission) body(dst []byte) []byte {
	dst = bin.AppendString(bin.AppendString(dst, o.Link, true), o.Topic, true)
	dst = bin.AppendString(bin.AppendUvarint(dst, uint32(o.Partition+1)), o.Group, true)
	dst = bin.AppendBool(bin.AppendString(bin.AppendString(dst, o.Cause, true), o.Text, true), o.Gone)
	return bin.AppendVarlong(bin.AppendVarlong(dst, int64(o.Since)), int64(o.Noted))
}

func decodeOmission(_ uint8, r *bin.Reader) *Omission {
	return &Omission{Link: text(r, textMax),
		Subject: Subject{Topic: text(r, textMax), Partition: kafka.PartitionIndex(bounded(r, math.MaxInt32)) - 1, Group: text(r, textMax)},
		Cause:   text(r, textMax), Text: text(r, textMax), Gone: flag(r), Since: kafka.Timestamp(r.Varlong()),
		Noted: kafka.Offset(r.Varlong())}
}
