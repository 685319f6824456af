package archivesvc

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// registryTopics are the topics in which a schema registry stores the schemas that the records of other topics
// refer to.
var registryTopics = []string{kafka.SchemasTopic, "_schemas"}

func hasSchemas(t *meta.Topic) bool { return slices.Contains(registryTopics, t.PlainName()) }

// await waits, within one backup interval, for the uploads of all ordinary partitions, and then for those of schema
// registry topics. A manifest may extend beyond the recorded high watermark. So the registry's high watermark
// covers the schemas of all backed-up records only if it is fetched after the other manifests are fixed.
func (m *pointBuilder) await(ctx context.Context) (*meta.Image, error) {
	began := m.s.now()
	for id := range m.schemas {
		delete(m.open, id)
	}
	image, err := m.awaitOpen(ctx, began)
	if err != nil || len(m.schemas) == 0 {
		return image, err
	}
	// Also reopen registry partitions that were settled before other partitions had to be uploaded again.
	for id, c := range m.schemas {
		delete(m.settled, id)
		c.End, m.open[id] = nil, c
	}
	return m.awaitOpen(ctx, began)
}

// checkRegistries returns an error if a schema registry topic was created after the restore point's topics were
// listed. The point would lack those schemas.
func checkRegistries(listed, last *meta.Image) error {
	for _, name := range registryTopics {
		if t := last.TopicByName(name); t != nil && !isExcluded(t) && listed.TopicByID(t.ID) == nil {
			return objects.Errorf(archivecall.Retriable, "topic %s was created while the point was made, which would lack its schemas",
				name)
		}
	}
	return nil
}

// checkSchemas returns an error if this cluster lacks schemas of the restore point. It compares schema ids instead
// of offsets, because a restore or a mirror link merges schemas into a topic with different offsets.
func (s *Service) checkSchemas(ctx context.Context, point *archivestore.ChosenPoint) error {
	switch lacked, err := s.o.Restorer.MissingSchemas(ctx, point); {
	case err != nil:
		return objects.Errorf(objects.CauseOf(err), "whether this cluster has the schemas of the archive is not known: %v. Repair that, "+
			"or give them up with --force", err)
	case lacked > 0:
		return refuse("this cluster lacks %d of the schemas in point %s, and a claim would let their backup expire. Run `%s` first, or "+
			"give them up with --force", lacked, point.ID, shell.Holdfast("archive restore").With("--schemas", "--point", point.ID))
	}
	return nil
}
