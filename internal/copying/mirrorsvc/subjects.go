package mirrorsvc

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// copyingLinks caches, for one metadata image, which links are standbys or still have a mirror. The result is
// cached because computing it visits every topic.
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

// subjectRole returns how a schema subject relates to the link. A subject belongs to the link while the subject's
// topic is one of the link's mirrors. A subject without a local topic is shared with the link until the link stops
// copying altogether.
func (s *Service) subjectRole(link, subject string) schemacopy.SubjectRole {
	image := s.o.Quorum.Image()
	switch t := image.Served().TopicByName(schema.TopicOf(subject)); {
	case s.o.Config.LinkSkipsSchemas(link):
	case isCopiedBy(t, meta.Link{Name: link}):
		return schemacopy.Mirrored
	case t == nil && s.isCopying(image, link):
		return schemacopy.Shared
	}
	return schemacopy.NotCopied
}

// FollowsSubject reports whether a schema subject that the link has copied is still read-only in this cluster. It
// never blocks.
func (s *Service) FollowsSubject(link, subject string) bool {
	return s.subjectRole(link, subject) != schemacopy.NotCopied
}
