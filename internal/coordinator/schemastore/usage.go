package schemastore

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// SubjectSizes returns the memory of the schemas that each subject has or once had, largest first. A schema of several
// subjects counts for each of them. Erased schemas do not count.
func (s *State) SubjectSizes() []schema.SubjectSize {
	sizes := map[string]schema.SubjectSize{}
	for u := range ordered.All(s.uses) {
		if x := s.Schema(u.id); x != nil {
			sizes[u.subject] = schema.SubjectSize{Subject: u.subject, Bytes: sizes[u.subject].Bytes + weightOf(x)}
		}
	}
	return slices.SortedFunc(maps.Values(sizes), func(a, b schema.SubjectSize) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Subject, b.Subject))
	})
}

// StoredIDs returns the ids of the schemas that a subject has or once had, and says which of them are to be kept when
// the subject's schemas are erased. The others can be erased in the order of the list.
func (s *State) StoredIDs(subject string) []schema.StoredID {
	l := idListing{state: s, subject: subject, isVersion: map[schema.ID]bool{}, isErasable: map[schema.ID]bool{}}
	for _, v := range s.Versions(subject, WithDeleted) {
		l.isVersion[v.ID] = true
	}
	for u := range ordered.All(s.uses) {
		if u.subject == subject {
			l.add(u.id)
		}
	}
	return l.list
}

type idListing struct {
	state      *State
	subject    string
	isVersion  map[schema.ID]bool
	isErasable map[schema.ID]bool // It has an entry for each id that was visited.
	list       []schema.StoredID
}

// add lists a schema of the subject, after the schemas that refer to it. It reports whether the schema can be erased.
func (l *idListing) add(id schema.ID) bool {
	if isErasable, isVisited := l.isErasable[id]; isVisited {
		return isErasable
	}
	l.isErasable[id] = false
	x := l.state.Schema(id)
	if _, isOwn := ordered.Get(l.state.uses, use{id, l.subject}); x == nil || !isOwn {
		return false
	}
	kept := l.whyKept(id)
	l.list = append(l.list, schema.StoredID{ID: id, Bytes: weightOf(x), Kept: kept})
	l.isErasable[id] = kept == ""
	return kept == ""
}

func (l *idListing) whyKept(id schema.ID) schema.KeptBecause {
	for other := range l.state.SubjectsOf(id) {
		if other != l.subject {
			return schema.KeptShared
		}
	}
	if l.isVersion[id] {
		return schema.KeptVersion
	}
	for _, by := range l.state.Importers(id) {
		if !l.add(by) {
			return schema.KeptReferenced
		}
	}
	return ""
}
