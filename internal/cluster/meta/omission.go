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

// Subject is a topic, one of its partitions, or a group.
type Subject struct {
	Topic     string
	Partition kafka.PartitionIndex // -1: the whole topic, or a group
	Group     string
}

// Omission is something that the last round of a standby does not vouch for. As a record it replaces the earlier one of its
// link and subject, and without a cause it removes that.
type Omission struct {
	Link string
	Subject
	Cause, Text string
	// Gone: the standby lacks nothing of it. The source has no such topic, or no records up to that offset of a group.
	Gone bool
	// Since is when the last round began that vouched for the subject, or else when the standby began.
	Since kafka.Timestamp
	// Noted is the offset of the metadata that it was noted after. Only a round that has seen more may remove it.
	Noted kafka.Offset
}

// The causes that the controller notes by itself. Rounds note others, too.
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

// Omission is that of a subject, or nil.
func (i *Image) Omission(link string, of Subject) *Omission {
	o, _ := ordered.Get(i.omissions, omissionKey{link, of})
	return o
}

// Omissions goes over those of a link: topics in the order of their names, and then groups.
func (i *Image) Omissions(link string) iter.Seq[*Omission] {
	return func(yield func(*Omission) bool) {
		for key, o := range ordered.From(i.omissions, omissionKey{link, Subject{Partition: -1}}) {
			if key.link != link || !yield(o) {
				return
			}
		}
	}
}

// OmissionCount is the number of those of all links.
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

// dropOmissions removes those of a link that ends.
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

func decodeOmission(r *bin.Reader) *Omission {
	return &Omission{Link: text(r, textMax),
		Subject: Subject{Topic: text(r, textMax), Partition: kafka.PartitionIndex(bounded(r, math.MaxInt32)) - 1, Group: text(r, textMax)},
		Cause:   text(r, textMax), Text: text(r, textMax), Gone: flag(r), Since: kafka.Timestamp(r.Varlong()),
		Noted: kafka.Offset(r.Varlong())}
}
