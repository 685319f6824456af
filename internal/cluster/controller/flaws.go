package controller

import (
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// FlawsMax is how many damaged objects of partitions the metadata names. Further ones put all points in doubt, until a scrub
// finds none of them.
const FlawsMax = 10_000

// NoteFlaws records damaged objects, and has the partitions repaired whose present manifests may list them.
type NoteFlaws struct {
	Claim
	Flaws []FoundFlaw
}

// FoundFlaw is one without its Version and its trace. In is zero where it was not found in a point.
type FoundFlaw struct {
	meta.Flaw
	Made int64 // the version in its name
}

// SettleFlaws says which points list damaged objects, and which objects can be read again.
type SettleFlaws struct {
	Claim
	Traced []TracedFlaw
	Healed []meta.FlawKey
}

// TracedFlaw has those fields of a meta.Flaw.
type TracedFlaw struct {
	meta.FlawKey
	Trace        meta.Trace
	First, Until int64
}

// NoteWalk says how far the reading has come. The flaws that it has found are noted before.
type NoteWalk struct {
	Claim
	Walk meta.Walk
	// Read is a point that is through At a time, or zero.
	Read meta.PointID
	At   kafka.Timestamp
}

// ownedForReading is owned at the level that has these records.
func (d *decision) ownedForReading(c Claim, items int) (*meta.Archive, *Error) {
	if err := d.needLevel(meta.LevelSound, "reading backups back"); err != nil {
		return nil, err
	}
	return d.owned(c, items)
}

// mayList reports whether a manifest that is not given up yet may list an object that was made for a version.
func mayList(m *meta.Manifest, made int64) bool {
	return m.Whole <= made && (m.State == meta.Following || m.State == meta.Flawed)
}

func (c NoteFlaws) decide(d *decision) (Reply, error) {
	a, err := d.ownedForReading(c.Claim, len(c.Flaws))
	if err != nil {
		return Reply{}, err
	}
	room, seen, changed := FlawsMax, map[meta.FlawKey]bool{}, map[kafka.TopicIDPartition]*meta.Manifest{}
	for range d.image.Flaws() {
		room--
	}
	for _, x := range c.Flaws {
		hasExpired := x.In != (meta.PointID{}) && !a.Keeps(x.In) // then its objects may well be missing
		if hasExpired || seen[x.FlawKey] || d.image.Flaw(x.FlawKey) != nil || !isWellFormedFlaw(x.Flaw) {
			continue
		}
		seen[x.FlawKey] = true
		m, isNamed := changed[x.ID], room > 0 || x.IsPoint()
		if m == nil {
			m = d.image.Manifest(x.ID)
		}
		if next := withFlaw(m, x, isNamed); next != nil {
			changed[x.ID] = next
			d.emit(next)
		}
		if room--; isNamed {
			d.emit(newFlaw(a, m, x.Flaw))
		} else {
			d.emit(&meta.Flaw{FlawKey: meta.FurtherFlaws, Found: x.Found, In: meta.PointID{Generation: a.Generation}, Trace: meta.Bounded,
				Until: a.NextPoint + 1})
		}
	}
	return Reply{}, nil
}

func isWellFormedFlaw(f meta.Flaw) bool {
	return f.Name != "" && f.FlawKey != meta.FurtherFlaws && len(f.Name)+len(f.Topic)+len(f.Cause) <= RegistrationTextMax*2 &&
		f.ID.Partition >= 0 && 0 <= f.From && f.From <= f.To && f.Size >= 0 && f.Size < 1<<31 && f.Blocks >= 0 && f.Blocks < 1<<31 &&
		f.In.Generation >= 0 && f.In.Number >= 0
}

// withFlaw is nil where the manifest, which may be nil, has nothing to do with the object. A leader can replace only what is named.
func withFlaw(m *meta.Manifest, x FoundFlaw, isNamed bool) *meta.Manifest {
	switch {
	case m == nil || !mayList(m, x.Made), x.IsManifest() && x.Made != m.Version, !x.IsManifest() && x.To <= m.Start:
		return nil
	case x.IsManifest() || !isNamed:
		m = new(*m)
		m.State = meta.Damaged
	default:
		m = new(*m)
		m.State, m.Flaws = meta.Flawed, m.Flaws+1
	}
	return m
}

func newFlaw(a *meta.Archive, m *meta.Manifest, f meta.Flaw) *meta.Flaw {
	f.Text, f.Version, f.Trace, f.First, f.Until = strings.ToValidUTF8(clip(f.Text), ""), 0, meta.Untraced, f.In.Number, f.In.Number+1
	if m != nil {
		f.Version = m.Version
	}
	if f.In == (meta.PointID{}) {
		f.In, f.First, f.Until = meta.PointID{Generation: a.Generation, Number: a.NextPoint}, 0, 0
	}
	if f.IsPoint() {
		f.Trace = meta.Bounded
	}
	return &f
}

func (c SettleFlaws) decide(d *decision) (Reply, error) {
	a, err := d.ownedForReading(c.Claim, len(c.Traced)+len(c.Healed))
	if err != nil {
		return Reply{}, err
	}
	for _, x := range c.Traced {
		old := d.image.Flaw(x.FlawKey)
		if old == nil || x.Trace != meta.Lasting && x.Trace != meta.Bounded || x.First < 0 || x.Until < x.First {
			continue
		}
		f := *old
		if f.Trace, f.First, f.Until = x.Trace, x.First, x.Until; isInNoPoint(a, &f) {
			d.emit(&meta.RemoveFlaw{FlawKey: f.FlawKey})
		} else {
			d.emit(&f)
		}
	}
	for _, key := range c.Healed {
		if f := d.image.Flaw(key); f != nil && key != meta.FurtherFlaws {
			d.heal(f)
		}
	}
	return Reply{}, nil
}

// heal has the points read again where the object is a list: what it names was out of reach.
func (d *decision) heal(f *meta.Flaw) {
	d.emit(&meta.RemoveFlaw{FlawKey: f.FlawKey})
	if f.IsChunk() {
		return
	}
	for p := range d.image.PointsFrom(0) {
		if p.Read != 0 && f.MaySpoil(p.ID) {
			unread := *p
			unread.Read = 0
			d.emit(&unread)
		}
	}
}

func isInNoPoint(a *meta.Archive, f *meta.Flaw) bool {
	if f.In.Generation != a.Generation && a.Horizon > 0 {
		return true
	}
	return f.Trace == meta.Bounded && (f.First == f.Until || f.Until <= a.Horizon)
}

func (d *decision) endExpiredFlaws(a *meta.Archive) {
	for f := range d.image.Flaws() {
		if isInNoPoint(a, f) {
			d.emit(&meta.RemoveFlaw{FlawKey: f.FlawKey})
		}
	}
}

func (c NoteWalk) decide(d *decision) (Reply, error) {
	if _, err := d.ownedForReading(c.Claim, 0); err != nil {
		return Reply{}, err
	}
	w := c.Walk
	if _, err := meta.DecodeRecords(meta.AppendRecords(nil, []meta.Record{&w})); err != nil {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "the metadata cannot hold that place of the reading: %v", err)
	}
	d.emit(&w)
	// A scrub goes by the points that were read back, so it makes no other one count as read.
	if p := d.image.Point(c.Read.Number); p != nil && p.ID == c.Read && (w.Of == meta.ReadBack || p.Read != 0) {
		read := *p
		read.Read = max(c.At, 1)
		d.emit(&read)
	}
	if f := d.image.Flaw(meta.FurtherFlaws); f != nil && f.Found < w.Proven {
		d.emit(&meta.RemoveFlaw{FlawKey: f.FlawKey})
	}
	return Reply{}, nil
}
