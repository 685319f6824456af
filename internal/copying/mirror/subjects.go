package mirror

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// copyingLinks are those that are a standby or have a mirror, in one image. Finding them looks at every topic.
type copyingLinks struct {
	image *meta.Image
	names map[string]bool
}

func (s *Service) isCopying(image *meta.Image, link string) bool {
	known := s.copying.Load()
	if known == nil || known.image != image {
		known = &copyingLinks{image, map[string]bool{}}
		for l := range image.ClusterLinks() {
			known.names[l.Name] = l.Pattern != "" || len(mirrorsOf(image, l.Name)) > 0
		}
		s.copying.Store(known)
	}
	return known.names[link]
}

// claimOn lets a subject go with its topic. One that has no topic here goes with the last mirror of the link.
func (s *Service) claimOn(link, subject string) schemacopy.Claim {
	image := s.o.Quorum.Image()
	switch t := image.Served().TopicByName(schema.TopicOf(subject)); {
	case s.o.Config.LinkSkipsSchemas(link):
	case isCopiedBy(t, meta.Link{Name: link}):
		return schemacopy.Mirrored
	case t == nil && s.isCopying(image, link):
		return schemacopy.Shared
	}
	return schemacopy.Unclaimed
}

// FollowsSubject reports whether a subject that a link has brought is still read-only. It never waits.
func (s *Service) FollowsSubject(link, subject string) bool {
	return s.claimOn(link, subject) != schemacopy.Unclaimed
}
