package archiver

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
)

// isExcluded: a value that does not parse excludes nothing.
func isExcluded(t *meta.Topic) bool {
	text, set := t.Configs[config.ArchiveEnableKey]
	if !set {
		return false
	}
	value, err := config.ParseValue(config.Bool, text)
	return err == nil && !value.Bool
}

// isArchivable is false for the internal topics of groups and transactions, which a point has in another form or not at all.
func isArchivable(image *meta.Image, t *meta.Topic) bool {
	return t.Name == kafka.SchemasTopic || !image.IsInternal(t.Name)
}

// backedUp goes over the partitions that a point has. A deleted topic is among them until it is purged.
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

// fillBody takes topics and settings from the image that the partitions were listed in. last is the newest one.
func (s *Service) fillBody(body *catalog.Body, listed, last *meta.Image, settled map[kafka.TopicIDPartition]catalog.Partition) {
	topics := slices.DeleteFunc(listed.Topics(), func(t *meta.Topic) bool {
		return !isArchivable(last, t) || last.TopicByID(t.ID) == nil
	})
	slices.SortStableFunc(topics, func(x, y *meta.Topic) int { return cmp.Compare(deletedAt(x), deletedAt(y)) })
	for _, t := range topics {
		x := catalog.Topic{ID: catalog.TopicID(t.ID), Name: t.PlainName(), Deleted: t.Deleted != nil,
			Replicas: replicationFactor(t), Settings: t.Configs, IsRegistry: listed.IsInternal(t.Name)}
		for _, state := range t.Partitions {
			p, is := settled[idOf(state)]
			if m := last.Manifest(idOf(state)); !is && m != nil { // a sweep goes by it
				p = catalog.Partition{Version: m.Version, Manifest: catalog.ObjectOf(m)}
			}
			if t.Mirror.IsRestoring() {
				p.Lacks = catalog.BeingRestored
			}
			x.Excluded, x.Partitions = x.Excluded || !is, append(x.Partitions, p)
		}
		switch { // without these marks, the newest point would hide the one that has it all
		case s.o.Faults.Plants(s.o.Faults.HalfCopyCounts):
		case t.Mirror.IsPartial():
			x.PartOf = catalog.TopicID(t.Mirror.SourceID)
			x.Excluded = x.Excluded || t.Deleted != nil && !hasTakenWrites(t)
		case t.Mirror.IsCopying():
			x.MirrorOf = catalog.TopicID(t.Mirror.SourceID)
		}
		body.Topics = append(body.Topics, x)
	}
	body.Defaults, body.Settings = s.o.Broker.Settings().KeptDefaults(), listed.Config(meta.ClusterResource())
	body.Access = meta.AppendRecords(nil, slices.DeleteFunc(listed.Records(), func(r meta.Record) bool { return !isAccess(r) }))
}

// hasTakenWrites reports whether a copy was ever open to producers: it was promoted, finished or undeleted.
func hasTakenWrites(t *meta.Topic) bool {
	return len(t.Mirror.Ends) > 0 || t.Restored && !t.Mirror.IsCopying()
}

// replicationFactor is the one that the topic is meant to have. After a recovery it has fewer copies for a while.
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
	case *meta.AccessRule, *meta.Credential, *meta.Quota:
		return true
	case *meta.Config:
		return r.Resource.Type == meta.ResourceGroup
	}
	return false
}
