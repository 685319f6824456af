package archivesvc

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// isExcluded reports whether the topic has archive.enable=false. An unparsable value does not exclude the topic.
func isExcluded(t *meta.Topic) bool {
	text, set := t.Configs[config.ArchiveEnableKey]
	if !set {
		return false
	}
	value, err := config.ParseValue(config.Bool, text)
	return err == nil && !value.Bool
}

// isArchivable reports whether a topic can be backed up as a log. The internal topics of groups and transactions
// cannot: a restore point has their data in another form, or not at all.
func isArchivable(image *meta.Image, t *meta.Topic) bool {
	return t.Name == kafka.SchemasTopic || !kafka.IsInternalTopic(t.Name)
}

// backedUp iterates over the partitions that belong in a restore point. A deleted topic is included until it is
// purged.
func (s *Service) backedUp(image *meta.Image) iter.Seq[kafka.TopicIDPartition] {
	return func(yield func(kafka.TopicIDPartition) bool) {
		for t := range image.EachTopic() {
			if !isArchivable(image, t) || isExcluded(t) {
				continue
			}
			for _, p := range t.Partitions {
				if !yield(idOf(p)) {
					return
				}
			}
		}
	}
}

// fillBody fills in the topics, settings, users and ACLs of a restore point. They come from `listed`, the metadata
// image from which the point's partitions were listed. `last` is the newest image.
func (s *Service) fillBody(body *archive.Body, listed, last *meta.Image, settled map[kafka.TopicIDPartition]archive.Partition) {
	topics := slices.DeleteFunc(listed.Topics(), func(t *meta.Topic) bool {
		return !isArchivable(last, t) || last.TopicByID(t.ID) == nil
	})
	slices.SortStableFunc(topics, func(x, y *meta.Topic) int { return cmp.Compare(deletedAt(x), deletedAt(y)) })
	for _, t := range topics {
		x := archive.Topic{ID: archive.TopicID(t.ID), Name: t.PlainName(), Deleted: t.Deleted != nil,
			Replicas: replicationFactor(t), Settings: policy.Overrides(s.o.Broker.Settings(), t), IsRegistry: kafka.IsInternalTopic(t.Name)}
		for _, state := range t.Partitions {
			p, is := settled[idOf(state)]
			// Record the manifest even for an excluded partition, because the deletion of old objects depends on
			// it.
			if m := last.Manifest(idOf(state)); !is && m != nil {
				p = archive.Partition{Version: m.Version, Manifest: archive.ObjectOf(m)}
			}
			if t.Mirror.IsRestoring() {
				p.Lacks = archive.BeingRestored
			}
			x.Excluded, x.Partitions = x.Excluded || !is, append(x.Partitions, p)
		}
		// Mark partial copies and mirrors. Otherwise the newest restore point would hide an older point that has
		// the complete original.
		switch {
		case s.o.Faults.Plants(s.o.Faults.HalfCopyCounts):
		case t.Mirror.IsPartial():
			x.PartOf = archive.TopicID(t.Mirror.SourceID)
			x.Excluded = x.Excluded || t.Deleted != nil && !hasTakenWrites(t)
		case t.Mirror.IsCopying():
			x.MirrorOf = archive.TopicID(t.Mirror.SourceID)
		}
		body.Topics = append(body.Topics, x)
	}
	body.Settings = listed.Config(meta.ClusterResource())
	body.Access = meta.AppendRecords(nil, slices.DeleteFunc(listed.Records(), func(r meta.Record) bool { return !isAccess(r) }))
}

// brokerDefaults returns the topic defaults for a restore point, from those that the leaders have reported. This node may be
// a dedicated controller, whose file says nothing about topics. If the brokers disagree, the highest number counts, which
// accepts and keeps the most records, and otherwise the value of the lowest broker id.
func (s *Service) brokerDefaults(reported map[kafka.BrokerID]map[string]string) map[string]string {
	if len(reported) == 0 {
		return s.o.Broker.Settings().ArchivedDefaults()
	}
	all := map[string]string{}
	for _, id := range slices.Sorted(maps.Keys(reported)) {
		for key, value := range reported[id] {
			if old, isSet := all[key]; !isSet || mirrorsource.Magnitude(value) > mirrorsource.Magnitude(old) {
				all[key] = value
			}
		}
	}
	return all
}

// hasTakenWrites reports whether a copied topic was ever open to producers, because it was promoted, its restore
// was finished, or it was undeleted.
func hasTakenWrites(t *meta.Topic) bool {
	return len(t.Mirror.Ends) > 0 || t.Restored && !t.Mirror.IsCopying()
}

// replicationFactor returns the topic's intended replication factor. After a recovery, the topic temporarily has
// fewer replicas than that.
func replicationFactor(t *meta.Topic) (most int) {
	for _, p := range t.Partitions {
		most = max(most, p.TargetReplicas, p.Regrow)
	}
	return most
}

func deletedAt(t *meta.Topic) kafka.Timestamp {
	if t.Deleted == nil {
		return math.MaxInt64
	}
	return t.Deleted.At
}

func isAccess(r meta.Record) bool {
	switch r := r.(type) {
	case *meta.ACL, *meta.Credential, *meta.Quota:
		return true
	case *meta.Config:
		return r.Resource.Type == meta.ResourceGroup
	}
	return false
}
