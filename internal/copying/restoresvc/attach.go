package restoresvc

import (
	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

// planAttach returns the records of each partition if the topic `t` is attached, and nil if the topic is copied. A
// cluster that owns an archive always copies, because it can upload and evict the copy.
func (p *restorePlanner) planAttach(t *archive.Topic, name string) (all []controller.StoredRecords) {
	holder := p.image.TopicByID(kafka.TopicID(t.ID))
	switch {
	case holder != nil && holder.Name == name && holder.Mirror.IsAttached(): // The call resumes the restore that has attached the topic.
	case !t.IsTiered() || p.image.Archive().IsOwned():
		return nil
	case p.image.MayHaveHadTopic(kafka.TopicID(t.ID)):
		p.warn("the tiered topic %s is copied to the disks with its whole history, because this cluster has or had a topic with its id. "+
			"To attach it, restore into a new cluster. After `holdfast archive init --beside`, the copy is evicted as it grows", t.Name)
		return nil
	case !t.MayAttach():
		p.warn("the tiered topic %s is copied to the disks, because its tiering had only just begun in this point", t.Name)
		return nil
	}
	for _, part := range t.Partitions {
		all = append(all, controller.StoredRecords{Attachment: part.Attachment(p.origin()), End: part.To, Verified: part.Evictable})
	}
	return all
}

// attachedEnd returns the offset at which the log of an attached partition begins.
func attachedEnd(image *meta.Image, state meta.Partition) kafka.Offset {
	if t := image.Tier(kafka.TopicIDPartition{TopicID: state.TopicID, Partition: state.Index}); t != nil {
		return t.Evictable
	}
	return 0
}
