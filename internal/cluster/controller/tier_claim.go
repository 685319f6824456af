package controller

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// TakeBlocker returns the reason why the cluster may not become the owner of the archive `id`, or "" if it may. An
// empty id stands for a new archive. Evicted records cannot be uploaded again, so they stay in their archive.
func TakeBlocker(image *meta.Image, id string) string {
	for t := range image.Tiers() {
		name, in := image.TopicByID(t.ID.TopicID).PlainName(), t.Attached.Origin.Archive
		if a := image.Archive(); a != nil && !t.IsAttached() {
			in = a.ID
		}
		switch {
		case t.Recovered:
			return fmt.Sprintf("the tiered topic %s still waits for the newest restore point after `cluster recover`. "+
				"`holdfast archive status` says why", name)
		case !t.MayHaveEvicted() || in == id:
		case t.IsAttached():
			return fmt.Sprintf("topic %s reads its records below offset %d of partition %d from archive %s, and another archive would "+
				"lack them. Claim that archive, or remove the topic with `holdfast topic delete --now`. After "+
				"`holdfast archive init --beside`, a restore copies the topic", name, t.Evictable, t.ID.Partition, in)
		default:
			return fmt.Sprintf("only archive %s may have the records of topic %s below offset %d of partition %d, and another archive "+
				"would lack them. To change stores, copy the archive's objects. To give the records up, remove them with "+
				"`holdfast topic trim`, or `holdfast topic delete --now`", in, name, t.Evictable, t.ID.Partition)
		}
	}
	return ""
}

// carryTiers carries the manifests that list evicted records into the new generation `a`, whose record has just cleared
// all manifests. A carried manifest keeps its version, because the version is part of its object's name.
func (d *decision) carryTiers(a *meta.Archive) {
	for t := range d.image.Tiers() {
		m := d.image.EvictedManifest(t.ID)
		if t.IsAttached() {
			owned := *t
			owned.Attached = meta.Attachment{}
			d.emit(&owned)
		}
		if m == nil {
			continue
		}
		// The log continues an attached manifest, unless a forced recovery has intervened: epoch 0 says so.
		if p, _ := d.image.Partition(t.ID); t.IsAttached() && p.Forced.LostAt() == 0 {
			m.Epoch = p.LeaderEpoch
		}
		d.emit(new(*m))
		d.carryDamage(a, t.ID, t.IsAttached())
	}
}

// carryDamage moves the damaged objects that a carried manifest may list into the generation `a`, so that their records
// do not expire with the earlier restore points. The records know nothing of an attached manifest, so they are then
// removed, and the brokers find the damage again.
func (d *decision) carryDamage(a *meta.Archive, id kafka.TopicIDPartition, wasAttached bool) {
	for _, f := range d.image.DamagedObjectsOf(id) {
		switch {
		case wasAttached:
			d.emit(&meta.RemoveDamage{DamageKey: f.DamageKey})
		case f.Trace != meta.Bounded || f.Version == d.image.Manifest(id).Version:
			moved := *f
			moved.In, moved.Trace, moved.First, moved.Until = meta.PointID{Generation: a.Generation, Number: 1}, meta.Untraced, 0, 0
			d.emit(&moved)
		}
	}
}
