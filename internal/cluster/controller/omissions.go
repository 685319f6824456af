package controller

import (
	"cmp"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// These constants limit omissions: the topics, partitions and groups that a standby cluster's last synchronization
// round did not cover.
const (
	// OmissionsMax is the maximum number of omissions stored for all links together. Link.Listed also counts
	// omissions that were not stored.
	OmissionsMax = 100_000
	// OmissionsAtOnce is the maximum number of omissions in one command.
	OmissionsAtOnce = 1000
	// SubjectNameMax is the maximum length in bytes of a topic or group name in an omission.
	SubjectNameMax = 1000
)

// NoteOmissions is the command that records which topics, partitions and groups are exceptions to a standby's
// reported replication lag (RPO), and which are covered again.
type NoteOmissions struct {
	Link    string    `json:"Link"`
	Pattern string    `json:"Pattern"`
	Omitted []Omitted `json:"Omitted"`
	// Covered lists the topics, partitions and groups that the round has copied. Their omissions are removed,
	// unless they were recorded at or after the metadata offset Seen.
	Covered []meta.Subject `json:"Covered"`
	Seen    kafka.Offset   `json:"Seen"`
}

// Omitted describes one topic, partition or group that a standby's round did not copy. The fields have the same
// meaning as in meta.Omission.
type Omitted struct {
	meta.Subject
	Cause string `json:"Cause"`
	Text  string `json:"Text"`
	Gone  bool   `json:"Gone"`
}

func (c NoteOmissions) decide(d *decision) (Reply, error) {
	l := d.image.Link(c.Link)
	if l == nil || l.Pattern == "" || l.Pattern != c.Pattern {
		return Reply{}, refuse(kafka.ErrPolicyViolation, "link %s is no longer a standby of that pattern", clip(c.Link))
	}
	for _, s := range c.Covered {
		if o := d.image.Omission(c.Link, s); o != nil && o.Noted < c.Seen {
			d.emit(&meta.Omission{Link: c.Link, Subject: s})
		}
	}
	room := OmissionsMax - d.image.OmissionCount()
	for _, x := range c.Omitted {
		if x.Cause == "" || x.Partition < -1 || x.Partition == math.MaxInt32 || max(len(x.Topic), len(x.Group)) > SubjectNameMax {
			return Reply{}, refuse(kafka.ErrInvalidRequest, "the omission of %q has no cause, or no valid subject", clip(x.Topic+x.Group))
		}
		if d.image.Omission(c.Link, x.Subject) == nil {
			room--
		}
		if room < 0 && d.image.Omission(c.Link, x.Subject) == nil {
			d.countOmission(l)
			continue
		}
		d.omit(l, x)
	}
	return Reply{}, nil
}

// omit records that a standby has no current copy of x. The new omission replaces the omissions of the given
// partitions and keeps the earliest start time, because the subject has had no copy since its first problem.
func (d *decision) omit(l *meta.Link, x Omitted, partitions ...meta.Partition) {
	since := cmp.Or(l.RoundAt, l.Since)
	if before := d.image.Omission(l.Name, x.Subject); before != nil && !before.Gone {
		since = min(since, before.Since)
	}
	for _, p := range partitions {
		if part := d.image.Omission(l.Name, meta.Subject{Topic: x.Topic, Partition: p.Index}); part != nil {
			since = min(since, part.Since)
			d.emit(&meta.Omission{Link: l.Name, Subject: part.Subject})
		}
	}
	d.emit(&meta.Omission{Link: l.Name, Subject: x.Subject, Cause: clip(x.Cause), Text: clip(x.Text), Gone: x.Gone, Since: since,
		Noted: d.image.Offset()})
}

// countOmission counts an omission that cannot be stored. While Link.Listed exceeds the stored omissions, the
// standby's replication lag is unknown until the next round.
func (d *decision) countOmission(l *meta.Link) {
	if slices.ContainsFunc(d.records, func(r meta.Record) bool { x, is := r.(*meta.Link); return is && x.Name == l.Name }) {
		return
	}
	next := *l
	next.Listed = min(max(l.Listed, d.image.OmissionCount()+len(d.records))+1, math.MaxInt32)
	d.emit(&next)
}

// omitChanged records omissions for standby topics that this decision creates, deletes, undeletes or marks as
// diverged. They go into the same metadata entry, so that no restart can separate the change from its omission.
func (d *decision) omitChanged() {
	made := map[kafka.TopicID]string{}
	for _, record := range d.records {
		switch r := record.(type) {
		case *meta.TopicRecord:
			made[r.ID] = r.Name
		case *meta.Mirror:
			d.omitMirror(r, made[r.ID])
		case *meta.RemoveTopic:
			d.omitDeleted(d.image.TopicByID(r.ID))
		case *meta.TopicLifecycle:
			if t := d.image.TopicByID(r.ID); r.Deleted != nil {
				d.omitDeleted(t)
			} else if t != nil && t.Deleted != nil && r.Name == t.PlainName() {
				d.omitTopic(t.Mirror, r.Name, meta.OmittedFirstCopy, "it was undeleted here, and no round has ended since")
			}
		}
	}
}

func (d *decision) omitMirror(m *meta.Mirror, newName string) {
	const text = "no round has ended since its copy began"
	switch t, l := d.image.TopicByID(m.ID), d.standbyOf(m); {
	case l == nil:
	case t == nil:
		d.omitTopic(m, newName, meta.OmittedFirstCopy, text)
	case t.Deleted != nil:
	case !t.Mirror.IsStandby():
		d.omitTopic(m, t.Name, meta.OmittedFirstCopy, text)
	default:
		for _, x := range m.Diverged {
			if _, known := t.Mirror.DivergenceOf(x.Partition); !known {
				partition := meta.Subject{Topic: t.Name, Partition: x.Partition}
				d.omit(l, Omitted{Subject: partition, Cause: meta.OmittedDiverged, Text: x.Reason})
			}
		}
	}
}

func (d *decision) omitDeleted(t *meta.Topic) {
	if t == nil || t.Deleted != nil || !t.Mirror.IsStandby() {
		return
	}
	if o := d.image.Omission(t.Mirror.Link, meta.Subject{Topic: t.Name, Partition: -1}); o == nil || !o.Gone {
		d.omitTopic(t.Mirror, t.Name, meta.OmittedDeleted, "its copy was deleted here", t.Partitions...)
	}
}

func (d *decision) omitTopic(m *meta.Mirror, name, cause, text string, partitions ...meta.Partition) {
	if l := d.standbyOf(m); l != nil {
		d.omit(l, Omitted{Subject: meta.Subject{Topic: name, Partition: -1}, Cause: cause, Text: text}, partitions...)
	}
}

// standbyOf returns the standby link that copies the topic with mirror state m, or nil if there is none. m may be
// nil.
func (d *decision) standbyOf(m *meta.Mirror) *meta.Link {
	if !m.IsStandby() {
		return nil
	}
	if l := d.image.Link(m.Link); l != nil && l.Pattern != "" {
		return l
	}
	return nil
}

// beginPattern sets a new topic pattern on l, which must be a copy of the stored link. The last round does not
// cover the topics that match now, so it is discarded, but the replication lag keeps counting from that round's
// start.
func (d *decision) beginPattern(l *meta.Link, pattern string, at kafka.Timestamp) {
	if l.Pattern != "" {
		at = cmp.Or(l.RoundAt, l.Since)
	} else {
		for o := range d.image.Omissions(l.Name) { // Remove the omissions left from an earlier standby on this link.
			d.emit(&meta.Omission{Link: l.Name, Subject: o.Subject})
		}
	}
	l.Pattern, l.Since, l.RoundAt, l.Listed = pattern, at, 0, 0
	l.FormerPattern = ""
}
