package archiver

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// registryTopics are those in which a schema registry keeps what the records of other topics refer to.
var registryTopics = []string{kafka.SchemasTopic, "_schemas"}

func hasSchemas(t *meta.Topic) bool { return slices.Contains(registryTopics, t.PlainName()) }

// await settles the open partitions within one interval, and then those of registries. A manifest may reach beyond the noted high
// watermark, so only a mark that is noted after all others are fixed covers the schemas of their records.
func (m *making) await(ctx context.Context) (*meta.Image, error) {
	began := m.s.now()
	for id := range m.schemas {
		delete(m.open, id)
	}
	image, err := m.awaitOpen(ctx, began)
	if err != nil || len(m.schemas) == 0 {
		return image, err
	}
	for id, c := range m.schemas { // also those that were settled before others were uploaded anew
		delete(m.settled, id)
		c.End, m.open[id] = nil, c
	}
	return m.awaitOpen(ctx, began)
}

// hasAllRegistries refuses a point whose topics were listed before a registry made its own.
func hasAllRegistries(listed, last *meta.Image) error {
	for _, name := range registryTopics {
		if t := last.TopicByName(name); t != nil && !isExcluded(t) && listed.TopicByID(t.ID) == nil {
			return objects.Errorf(archivecall.Waits, "topic %s was created while the point was made, which would lack its schemas", name)
		}
	}
	return nil
}

// checkSchemas goes by ids and not by offsets: a restore or a link has merged them into a topic with another history.
func (s *Service) checkSchemas(ctx context.Context, point *archive.Chosen) error {
	switch lacked, err := s.o.Restorer.LackedSchemas(ctx, point); {
	case err != nil:
		return objects.Errorf(objects.CauseOf(err), "whether this cluster has the schemas of the archive is not known: %v. Mend that, or "+
			"give them up with --force", err)
	case lacked > 0:
		return refuse("this cluster lacks %d of the schemas in point %s, and a claim would let their backup expire. Run `%s` first, or "+
			"give them up with --force", lacked, point.ID, shell.Holdfast("archive restore").With("--schemas", "--point", point.ID))
	}
	return nil
}
