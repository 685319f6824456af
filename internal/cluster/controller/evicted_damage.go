package controller

import (
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// This file handles damaged archive objects whose records have left the disks. Only a partition's leader knows which
// objects those are, because the controller knows neither the local log start nor what a manifest lists.

// NoteEvictedDamage is the command with which a leader reports what its repair of a tiered partition's manifest could
// not replace. The leader sends it before it offers the repaired manifest.
type NoteEvictedDamage struct {
	Claim
	ID    kafka.TopicIDPartition `json:"ID"`
	Epoch kafka.LeaderEpoch      `json:"Epoch"`
	// Version and DamageCount are those of the manifest that the leader has repaired.
	Version     int64 `json:"Version"`
	DamageCount int64 `json:"DamageCount"`
	// Lost lists the damaged objects that stay in use, because the log lacks their records. They open a loss.
	Lost []meta.DamagedObject `json:"Lost"`
	// Gaps lists the offsets that the repaired manifest has gaps for. By and Reason repeat the decision of GiveUpEvicted.
	Gaps   []Span          `json:"Gaps"`
	By     kafka.Principal `json:"By"`
	Reason string          `json:"Reason"`
}

// GiveUpEvicted is the command with which an operator gives up the records of a partition's lost objects. The
// partition's leader then saves what it can of them, and replaces the rest by gaps.
type GiveUpEvicted struct {
	Claim
	ID     kafka.TopicIDPartition `json:"ID"`
	By     kafka.Principal        `json:"By"`
	Reason string                 `json:"Reason"`
}

// evictedManifest returns the manifest of a partition that may have evicted records in the cluster's own archive.
func (d *decision) evictedManifest(c Claim, id kafka.TopicIDPartition) (*meta.Archive, *meta.Manifest, *Error) {
	a, err := d.ownedArchive(c, 0)
	if err != nil {
		return nil, nil, err
	}
	m := d.image.Manifest(id)
	if m == nil || !d.image.Tier(id).MayHaveEvicted() {
		return nil, nil, refuse(kafka.ErrPolicyViolation, "the partition has no evicted records in this archive")
	}
	return a, m, nil
}

func (c NoteEvictedDamage) decide(d *decision) (Reply, error) {
	a, m, err := d.evictedManifest(c.Claim, c.ID)
	if err != nil {
		return Reply{}, err
	}
	p, _ := d.image.Partition(c.ID) // A partition with a manifest exists.
	isMalformed := func(f meta.DamagedObject) bool { return f.ID != c.ID || !isWellFormedDamage(f) }
	switch {
	case p.LeaderEpoch != c.Epoch || m.Version != c.Version || m.DamageCount != c.DamageCount:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "the partition's leader or manifest has changed meanwhile")
	case len(c.Lost) > ArchiveStep || slices.ContainsFunc(c.Lost, isMalformed):
		return Reply{}, refuse(kafka.ErrInvalidRequest, "the metadata cannot hold that list of lost objects")
	}
	topic := d.image.TopicByID(c.ID.TopicID).PlainName()
	loss := meta.Incident{Number: d.image.LastIncident() + 1, Cause: meta.EvictedRecordsLost, Partitions: 1,
		Attribution: meta.Attribution{At: d.in.Now, Reason: "objects of the archive with evicted records cannot be read"}}
	for _, x := range c.Lost {
		f := newDamagedObject(a, m, x)
		if old := d.image.DamagedObject(x.DamageKey); old != nil {
			*f = *old
		}
		if f.IsGivenUp() { // The leader has not carried the decision out, so an operator has to decide again.
			f.GivenUp, f.Cause, f.Text = meta.Attribution{}, x.Cause, strings.ToValidUTF8(clip(x.Text), "")
		}
		if f.Loss == 0 {
			from, to := f.OffsetsIn(d.image.Tier(c.ID))
			f.Loss, loss.Ranges = loss.Number, append(loss.Ranges, meta.Range{Topic: topic, Partition: p.Index, From: from, To: to})
		}
		f.Version = a.NextVersion(m)
		d.emit(f)
	}
	if len(loss.Ranges) > 0 {
		d.emit(loss.Clipped())
	}
	gaps := meta.Incident{Cause: meta.RecordsDeclaredLost, Attribution: meta.Attribution{By: c.By, Reason: c.Reason}, Partitions: 1}
	for _, s := range c.Gaps {
		gaps.Ranges = append(gaps.Ranges, meta.Range{Topic: topic, Partition: p.Index, From: s.From, To: s.To})
	}
	if len(gaps.Ranges) > 0 {
		d.noteOnce(gaps)
	}
	return Reply{}, nil
}

func (c GiveUpEvicted) decide(d *decision) (Reply, error) {
	_, m, err := d.evictedManifest(c.Claim, c.ID)
	if err != nil {
		return Reply{}, err
	}
	decided := (meta.Incident{Attribution: meta.Attribution{At: d.in.Now, By: c.By, Reason: c.Reason}}).Clipped().Attribution
	for _, old := range d.image.LostObjectsOf(c.ID) {
		if !old.IsGivenUp() {
			f := *old
			f.GivenUp, f.Version = decided, m.Version
			d.emit(&f)
		}
	}
	if len(d.records) > 0 {
		d.emit(forRepair(m))
	}
	return Reply{}, nil
}

// noteRepair ends the loss of the objects that the repaired manifest `m` does not list any more. Its leader has named
// the others for that version. The manifest `old` may be nil.
func (d *decision) noteRepair(old, m *meta.Manifest) {
	if old == nil || old.State == meta.Following {
		return
	}
	var replaced []*meta.DamagedObject
	for _, lost := range d.image.DamagedObjectsOf(m.ID) {
		if lost.Loss == 0 || lost.Version == m.Version {
			continue
		}
		f := *lost
		f.Loss, f.GivenUp = 0, meta.Attribution{}
		d.emit(&f)
		if d.image.IsLost(lost) { // Otherwise retention has passed the lost records, and an operator has to accept that.
			replaced = append(replaced, lost)
		}
	}
	d.closeLosses(replaced, "the partition's manifest lists other objects, or gaps that an operator has decided on")
}

// closeLosses accepts the open losses whose lost objects are all among `settled`.
func (d *decision) closeLosses(settled []*meta.DamagedObject, reason string) {
	for _, x := range d.image.Losses() {
		i := slices.IndexFunc(settled, func(f *meta.DamagedObject) bool { return f.Loss == x.Number })
		if i < 0 || x.Cause != meta.EvictedRecordsLost || !x.IsOpen() {
			continue
		}
		remains := func(f *meta.DamagedObject) bool { return f.Loss == x.Number && !slices.Contains(settled, f) }
		if !slices.ContainsFunc(d.image.DamagedObjectsOf(settled[i].ID), remains) {
			d.emit(&meta.Acceptance{Number: x.Number, Attribution: meta.Attribution{At: d.in.Now, Reason: reason}})
		}
	}
}
