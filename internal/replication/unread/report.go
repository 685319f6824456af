package unread

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/platform/shell"
)

// Wait is what the partitions of a topic that one broker leads keep only for one group.
type Wait struct {
	Topic      string
	For        Position // without an offset
	Partitions int
	Bytes      int64
	Age        time.Duration // of the oldest segment
}

// Name is a group that a topic names.
type Name struct{ Topic, Group string }

// Report is what a pass of retention has found.
type Report struct {
	Waits   []Wait // the largest first
	Unknown []Name // there are no such groups
	// Left is how long until the disk here makes the topics of Waits refuse producers; 0: it does not fill.
	Left time.Duration
}

// Tally adds up a Report. The zero Tally is empty.
type Tally struct {
	waits   map[Name]*Wait
	unknown map[Name]bool
}

// Heard takes the positions of one partition.
func (t *Tally) Heard(topic string, positions []Position) {
	for _, p := range positions {
		if p.Standing != NoGroup {
			continue
		}
		if t.unknown == nil {
			t.unknown = map[Name]bool{}
		}
		t.unknown[Name{topic, p.Group}] = true
	}
}

// Overdue takes a partition that keeps records only for a group.
func (t *Tally) Overdue(topic string, least Position, bytes int64, age time.Duration) {
	if t.waits == nil {
		t.waits = map[Name]*Wait{}
	}
	name := Name{topic, least.Group}
	if t.waits[name] == nil {
		t.waits[name] = &Wait{Topic: topic, For: Position{Group: least.Group, Standing: least.Standing}}
	}
	w := t.waits[name]
	w.Partitions, w.Bytes, w.Age = w.Partitions+1, w.Bytes+bytes, max(w.Age, age)
	w.For.Standing = min(w.For.Standing, least.Standing) // a doubt needs the operator more than a slow group does
}

// Report is the sum.
func (t *Tally) Report(left time.Duration) Report {
	r := Report{Left: left}
	for _, w := range t.waits {
		r.Waits = append(r.Waits, *w)
	}
	slices.SortFunc(r.Waits, func(a, b Wait) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.For.Group, b.For.Group))
	})
	for name := range t.unknown {
		r.Unknown = append(r.Unknown, name)
	}
	slices.SortFunc(r.Unknown, func(a, b Name) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group)) })
	return r
}

// Text is the warning of health. left is Report.Left.
func (w Wait) Text(left time.Duration) string {
	text := fmt.Sprintf("topic %s keeps %s past its retention in %d partition(s), up to %s old, because %s",
		w.Topic, sizeText(w.Bytes), w.Partitions, timeText(w.Age), w.For.Why())
	if left > 0 {
		text += fmt.Sprintf(". At the rate at which this disk fills, the topic refuses writes in about %s", timeText(left))
	}
	switch w.For.Standing {
	case BeyondLog:
		seek := shell.Holdfast("group seek", w.For.Group).With("--topic", w.Topic, "--to", "start")
		return text + fmt.Sprintf(". Tell it where to go on, for example with `%s`", seek)
	case NoOffset, Committed:
		return text + fmt.Sprintf(". See `%s`", shell.Holdfast("group describe", w.For.Group))
	case Silent, NoGroup:
	}
	return text
}

// Text is the warning of health.
func (n Name) Text() string {
	return fmt.Sprintf("topic %s deletes nothing, because retention.groups names %q, and there is no such group: start its consumers, "+
		"or correct the name", n.Topic, n.Group)
}

// RefusedText is the problem of a topic that refuses producers for a group.
func (r Report) RefusedText(topic, group string, partitions int) string {
	var kept int64
	for _, w := range r.Waits {
		if w.Topic == topic {
			kept += w.Bytes
		}
	}
	text := fmt.Sprintf("topic %s refuses writes in %d partition(s), because a disk is nearly full and ", topic, partitions)
	if kept == 0 {
		return text + fmt.Sprintf("the last room is for the commits of %s. Make room: nothing of the topic is overdue here", group)
	}
	return text + fmt.Sprintf("it keeps its records for %s (%s past its retention). Let the group read, make room, or give the "+
		"records up with `%s`", group, sizeText(kept), shell.Holdfast("topic trim", topic).With("-o", "end", "--force"))
}

func sizeText(bytes int64) string {
	size, units := float64(bytes)/1024, []string{"KiB", "MiB", "GiB", "TiB"}
	for len(units) > 1 && size >= 1024 {
		size, units = size/1024, units[1:]
	}
	return fmt.Sprintf("%.1f %s", size, units[0])
}

func timeText(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", max(0, d/time.Second))
}
