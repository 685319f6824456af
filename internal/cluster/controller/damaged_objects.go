package controller

import (
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// DamagedObjectsMax is the maximum number of damaged archive objects of partitions that the metadata lists
// individually. If there are more, all restore points count as unverified until a scrub finds no unlisted damage.
const DamagedObjectsMax = 10_000

// NoteDamage is the command that records damaged archive objects. It also marks for repair the partitions whose
// current manifests may list those objects.
type NoteDamage struct {
	Claim
	Objects []FoundDamage `json:"Flaws"`
}

// FoundDamage is a newly found damaged archive object; the controller fills in Version and Trace. The field In is
// zero if the object was not found through a restore point.
type FoundDamage struct {
	meta.DamagedObject
	Made int64 `json:"Made"` // Made is the manifest version in the object's name.
}

// SettleDamage is the command that records which restore points list damaged objects (Traced), and which objects
// have become readable again (Healed).
type SettleDamage struct {
	Claim
	Traced []TracedDamage   `json:"Traced"`
	Healed []meta.DamageKey `json:"Healed"`
}

// TracedDamage holds new values for the fields of a meta.DamagedObject that say which restore points list the
// object.
type TracedDamage struct {
	meta.DamageKey
	Trace meta.Trace `json:"Trace"`
	First int64      `json:"First"`
	Until int64      `json:"Until"`
}

// NoteWalk is the command that saves the progress of an archive verification pass. The caller must first record the
// damaged objects that the pass has found.
type NoteWalk struct {
	Claim
	Walk meta.Walk `json:"Walk"`
	// Read is a restore point whose verification finished at time At, or zero if there is none.
	Read meta.PointID    `json:"Read"`
	At   kafka.Timestamp `json:"At"`
}

// mayList reports whether manifest m is still in use and may list an object that was uploaded for manifest version
// `made`.
func mayList(m *meta.Manifest, made int64) bool {
	return m.Whole <= made && (m.State == meta.Following || m.State == meta.PartlyDamaged)
}

func (c NoteDamage) decide(d *decision) (Reply, error) {
	a, err := d.ownedArchive(c.Claim, len(c.Objects))
	if err != nil {
		return Reply{}, err
	}
	room, seen, changed := DamagedObjectsMax, map[meta.DamageKey]bool{}, map[kafka.TopicIDPartition]*meta.Manifest{}
	for range d.image.DamagedObjects() {
		room--
	}
	for _, x := range c.Objects {
		// Objects of an expired restore point are expected to be missing.
		hasExpired := x.In != (meta.PointID{}) && !a.Keeps(x.In)
		if hasExpired || seen[x.DamageKey] || d.image.DamagedObject(x.DamageKey) != nil || !isWellFormedDamage(x.DamagedObject) {
			continue
		}
		seen[x.DamageKey] = true
		m, isNamed := changed[x.ID], room > 0 || x.IsPoint()
		if m == nil {
			m = d.image.Manifest(x.ID)
		}
		if next := withDamage(m, d.image.Tier(x.ID), x, isNamed); next != nil {
			changed[x.ID] = next
			d.emit(next)
			// The manifest was carried over by a claim, so the damage outlasts the points of earlier generations.
			if x.In.Generation != a.Generation {
				x.In = meta.PointID{}
			}
		}
		if room--; isNamed {
			d.emit(newDamagedObject(a, m, x.DamagedObject))
		} else {
			d.emit(&meta.DamagedObject{DamageKey: meta.DamageOverflow, Found: x.Found, In: meta.PointID{Generation: a.Generation},
				Trace: meta.Bounded, Until: a.NextPoint + 1})
		}
	}
	return Reply{}, nil
}

func isWellFormedDamage(f meta.DamagedObject) bool {
	return f.Name != "" && f.DamageKey != meta.DamageOverflow && len(f.Name)+len(f.Topic)+len(f.Cause) <= RegistrationTextMax*2 &&
		f.ID.Partition >= 0 && 0 <= f.From && f.From <= f.To && f.Size >= 0 && f.Size < 1<<31 && f.Blocks >= 0 && f.Blocks < 1<<31 &&
		f.In.Generation >= 0 && f.In.Number >= 0
}

// withDamage returns a copy of manifest m that is marked for repair, or nil if m is nil or does not list the
// object. A leader can re-upload a single object only if the metadata lists it (`isNamed`); otherwise the whole
// partition is uploaded again.
func withDamage(m *meta.Manifest, tier *meta.Tier, x FoundDamage, isNamed bool) *meta.Manifest {
	switch {
	case m == nil, x.IsManifest() && x.Made != m.Version, !x.IsManifest() && x.To <= m.Start:
		return nil
	case m.State == meta.Damaged && tier.MayHaveEvicted(): // The new upload keeps the entries of evicted records.
		return distrusted(m, tier)
	case !mayList(m, x.Made):
		return nil
	case x.IsManifest() || !isNamed:
		return distrusted(m, tier)
	}
	return forRepair(m)
}

// forRepair returns a copy of manifest m whose leader has to look for damaged objects again.
func forRepair(m *meta.Manifest) *meta.Manifest {
	m = new(*m)
	if m.DamageCount++; m.State == meta.Following {
		m.State = meta.PartlyDamaged
	}
	return m
}

// distrusted returns a copy of manifest m that is marked for a new upload. `tier` may be nil; see keepsDamage.
func distrusted(m *meta.Manifest, tier *meta.Tier) *meta.Manifest {
	m = new(*m)
	if m.State = meta.Damaged; tier != nil {
		m.DamageCount++
	}
	return m
}

func newDamagedObject(a *meta.Archive, m *meta.Manifest, f meta.DamagedObject) *meta.DamagedObject {
	f.Text, f.Version, f.Trace, f.First, f.Until = strings.ToValidUTF8(clip(f.Text), ""), 0, meta.Untraced, f.In.Number, f.In.Number+1
	f.Loss, f.GivenUp = 0, meta.Attribution{} // Only NoteEvictedDamage and GiveUpEvicted set them.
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

func (c SettleDamage) decide(d *decision) (Reply, error) {
	a, err := d.ownedArchive(c.Claim, len(c.Traced)+len(c.Healed))
	if err != nil {
		return Reply{}, err
	}
	for _, x := range c.Traced {
		old := d.image.DamagedObject(x.DamageKey)
		if old == nil || x.Trace != meta.OpenEnded && x.Trace != meta.Bounded || x.First < 0 || x.Until < x.First {
			continue
		}
		f := *old
		if f.Trace, f.First, f.Until = x.Trace, x.First, x.Until; isInNoPoint(a, &f) && !d.image.IsLost(old) {
			d.emit(&meta.RemoveDamage{DamageKey: f.DamageKey})
		} else {
			d.emit(&f)
		}
	}
	var healed []*meta.DamagedObject
	for _, key := range c.Healed {
		if f := d.image.DamagedObject(key); f != nil && key != meta.DamageOverflow {
			d.clearDamage(f)
			healed = append(healed, f)
			// The last repair could not look for damaged chunks in this list.
			if m := d.image.Manifest(f.ID); m != nil && d.image.IsLost(f) && !f.IsChunk() {
				d.emit(forRepair(m))
			}
		}
	}
	d.closeLosses(healed, "the damaged objects can be read again")
	return Reply{}, nil
}

// clearDamage removes the record of a damaged object that is readable again. If the object lists other objects,
// those could not be checked, so the affected restore points are marked for another verification.
func (d *decision) clearDamage(f *meta.DamagedObject) {
	d.emit(&meta.RemoveDamage{DamageKey: f.DamageKey})
	if f.IsChunk() {
		return
	}
	for p := range d.image.PointsFrom(0) {
		if p.Read != 0 && f.MayBeListedBy(p.ID) {
			unread := *p
			unread.Read = 0
			d.emit(&unread)
		}
	}
}

func isInNoPoint(a *meta.Archive, f *meta.DamagedObject) bool {
	if f.In.Generation != a.Generation && a.Horizon > 0 {
		return true
	}
	return f.Trace == meta.Bounded && (f.First == f.Until || f.Until <= a.Horizon)
}

func (d *decision) removeExpiredDamage(a *meta.Archive) {
	for f := range d.image.DamagedObjects() {
		if isInNoPoint(a, f) && !d.image.IsLost(f) {
			d.emit(&meta.RemoveDamage{DamageKey: f.DamageKey})
		}
	}
}

func (c NoteWalk) decide(d *decision) (Reply, error) {
	if _, err := d.ownedArchive(c.Claim, 0); err != nil {
		return Reply{}, err
	}
	w := c.Walk
	if _, err := meta.DecodeRecords(meta.AppendRecords(nil, []meta.Record{&w})); err != nil {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "the metadata cannot hold that place of the reading: %v", err)
	}
	d.emit(&w)
	// A scrub covers only restore points that were already verified, so it must not mark any other point as
	// verified.
	if p := d.image.Point(c.Read.Number); p != nil && p.ID == c.Read && (w.Of == meta.ReadBack || p.Read != 0) {
		read := *p
		read.Read = max(c.At, 1)
		d.emit(&read)
	}
	if f := d.image.DamagedObject(meta.DamageOverflow); f != nil && f.Found < w.Proven {
		d.emit(&meta.RemoveDamage{DamageKey: f.DamageKey})
	}
	return Reply{}, nil
}
