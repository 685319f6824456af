package controller

import (
	"cmp"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Limits of omissions.
const (
	// OmissionsMax bounds what the rounds of all links store. Link.Listed counts the rest, too.
	OmissionsMax = 100_000
	// OmissionsAtOnce is how many fit into one command.
	OmissionsAtOnce = 1000
	// SubjectNameMax is how many bytes of a name are stored.
	SubjectNameMax = 1000
)

// NoteOmissions stores what the loss window of a standby does not hold for, and what it holds for again.
type NoteOmissions struct {
	Link, Pattern string
	Omitted       []Omitted
	// Covered are subjects that a round has copied. One whose omission was noted since the metadata at Seen keeps it.
	Covered []meta.Subject
	Seen    kafka.Offset
}

// Omitted is what meta.Omission has of the same names.
type Omitted struct {
	meta.Subject
	Cause, Text string
	Gone        bool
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

// omit keeps the time of an earlier omission, and takes the place of those of a topic's partitions: a subject that goes from one
// trouble to the next has had no copy since the first.
func (d *decision) omit(l *meta.Link, x Omitted, partitions ...meta.Partition) {
	if d.image.FeatureLevel() < meta.LevelCutover {
		d.countOmission(l)
		return
	}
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

// countOmission is for one that cannot be stored. A count above what is stored makes the window unknown until the next round.
func (d *decision) countOmission(l *meta.Link) {
	if slices.ContainsFunc(d.records, func(r meta.Record) bool { x, is := r.(*meta.Link); return is && x.Name == l.Name }) {
		return
	}
	next := *l
	next.Listed = min(max(l.Listed, d.image.OmissionCount()+len(d.records))+1, math.MaxInt32)
	d.emit(&next)
}

// omitChanged notes the topics that the records take out of a standby's last round, in the same entry: no restart can come between.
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
		case *meta.TopicFate:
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

// standbyOf is the link whose rounds copy a topic, or nil. m may be nil.
func (d *decision) standbyOf(m *meta.Mirror) *meta.Link {
	if !m.IsStandby() {
		return nil
	}
	if l := d.image.Link(m.Link); l != nil && l.Pattern != "" {
		return l
	}
	return nil
}

// beginPattern changes a copy of a link. The last round says nothing about the topics that match now, and the time without a
// complete copy goes on.
func (d *decision) beginPattern(l *meta.Link, pattern string, at kafka.Timestamp) {
	if l.Pattern != "" {
		at = cmp.Or(l.RoundAt, l.Since)
	} else {
		for o := range d.image.Omissions(l.Name) { // those of a standby that has ended
			d.emit(&meta.Omission{Link: l.Name, Subject: o.Subject})
		}
	}
	l.Pattern, l.Since, l.RoundAt, l.Listed = pattern, at, 0, 0
}
