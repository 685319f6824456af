package archivesvc

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/restoresvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// damageBatch is the maximum number of damaged objects in one controller command, which keeps the command at about
// 100 KB.
const damageBatch = 200

// objectDamage builds the report for a damaged chunk, page or manifest. `in` is the restore point that lists the
// object, or zero if the partition's current manifest lists it.
func objectDamage(topic string, id kafka.TopicIDPartition, in meta.PointID, d archivecall.Damage) controller.FoundDamage {
	e := d.Entry
	made, _ := archive.VersionOf(e.Name) // Names in a manifest always parse.
	return controller.FoundDamage{Made: made, DamagedObject: meta.DamagedObject{DamageKey: meta.DamageKey{ID: id, Name: e.Name},
		Topic: topic, In: in,
		Size: e.Size, Sum: e.Sum, From: e.From, To: e.To, Blocks: e.Blocks, Cause: string(d.Why.Cause), Text: d.Why.Text}}
}

func pointKey(id meta.PointID) meta.DamageKey {
	return meta.DamageKey{Name: archive.PointName(id, archive.KindPoint)}
}

// pointDamage builds the report for a restore point whose own object is missing or corrupt.
func pointDamage(id meta.PointID, err error) controller.FoundDamage {
	why := objects.ErrorOf(err)
	return controller.FoundDamage{DamagedObject: meta.DamagedObject{DamageKey: pointKey(id), In: id, Cause: string(why.Cause),
		Text: why.Text}}
}

// currentDamage builds the report for a damaged object of a partition's current manifest.
func (s *Service) currentDamage(id kafka.TopicIDPartition, d archivecall.Damage) controller.FoundDamage {
	return objectDamage(PartitionError(s.o.Quorum.Image(), id, &d.Why).Topic, id, meta.PointID{}, d)
}

// reportDamage has the controller record damaged objects, which triggers their repair.
func (s *Service) reportDamage(ctx context.Context, claim controller.Claim, reports ...controller.FoundDamage) error {
	image := s.o.Quorum.Image()
	reports = slices.DeleteFunc(slices.Clone(reports),
		func(f controller.FoundDamage) bool { return image.DamagedObject(f.DamageKey) != nil })
	if len(reports) == 0 {
		return nil
	}
	s.o.Log.Error("objects of the archive are damaged: the points that list them do not restore whole, and what the log still has is "+
		"uploaded again", "objects", len(reports), "topic", reports[0].Topic, "partition", reports[0].ID.Partition,
		"error", reports[0].Text)
	for some := range slices.Chunk(reports, damageBatch) {
		for i := range some {
			f := &some[i]
			f.Found, f.Text = s.clusterTime(), strings.ToValidUTF8(f.Text, "?")
			// The controller ignores the objects of an expired point, because they may be deleted. A failing object is not,
			// and its point may well expire during the minute for which it is tried.
			if f.Cause == string(objects.Failing) && !f.IsPoint() && !image.Archive().Keeps(f.In) {
				f.In = meta.PointID{}
			}
		}
		if err := s.submit(ctx, controller.NoteDamage{Claim: claim, Objects: some}); err != nil {
			return fmt.Errorf("record the damage of %s: %w", some[0].Name, err)
		}
	}
	return nil
}

// ReportRestoreDamage records a damaged object that a restore has found, if the object is in the cluster's own
// archive.
func (s *Service) ReportRestoreDamage(ctx context.Context, d restoresvc.Damage) {
	image := s.o.Quorum.Image()
	damage, is := archivestore.DamageOf(d.Err)
	if !is || d.Store != "" || !archivestore.ReadsBack(image, d.Archive) {
		return
	}
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(d.Topic.ID), Partition: d.Partition}
	if err := s.reportDamage(ctx, controller.ClaimOf(image.Archive()), objectDamage(d.Topic.Name, id, d.Point, damage)); err != nil {
		s.o.Log.Warn("damage in the archive is not recorded yet; the restore meets it again", "error", err)
	}
}
