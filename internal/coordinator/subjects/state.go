package subjects

import (
	"cmp"
	"iter"
	"math"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// place is a version of a subject.
type place struct {
	subject string
	version int32
}

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.subject, b.subject), cmp.Compare(a.version, b.version))
}

// pin says that an id refers to a place.
type pin struct {
	place
	by schema.ID
}

type use struct {
	id      schema.ID
	subject string
}

// State is all that the registry holds. What its methods return must not be changed.
type State struct {
	// Each entry of these is a record.
	schemas  ordered.Map[schema.ID, *schema.Schema]
	versions ordered.Map[place, schema.Version]
	uses     ordered.Map[use, struct{}]
	settings ordered.Map[string, schema.Settings]

	// These follow from the schemas. An imported schema is in guids twice: also under the GUID of its sum.
	guids ordered.Map[named, struct{}]
	pins  ordered.Map[pin, schema.Version]

	count int
	bytes int64
}

// named is an id under a GUID. Another registry may have given one schema several ids.
type named struct {
	guid string
	id   schema.ID
}

// Empty is the state of a registry that was never used.
func Empty() *State {
	byID := func(a, b use) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.subject, b.subject)) }
	byGUID := func(a, b named) int { return cmp.Or(cmp.Compare(a.guid, b.guid), cmp.Compare(a.id, b.id)) }
	byPlace := func(a, b pin) int { return cmp.Or(comparePlaces(a.place, b.place), cmp.Compare(a.by, b.by)) }
	return &State{schemas: ordered.New[schema.ID, *schema.Schema](cmp.Compare), versions: ordered.New[place, schema.Version](comparePlaces),
		uses: ordered.New[use, struct{}](byID), settings: ordered.New[string, schema.Settings](cmp.Compare),
		guids: ordered.New[named, struct{}](byGUID), pins: ordered.New[pin, schema.Version](byPlace)}
}

// Size is how many ids there are, and about how much memory everything takes.
func (s *State) Size() (ids int, bytes int64) { return s.count, s.bytes }

// entry is nil for a free id.
func (s *State) entry(id schema.ID) *schema.Schema {
	x, _ := ordered.Get(s.schemas, id)
	return x
}

// Schema is nil for an id that is unknown or erased.
func (s *State) Schema(id schema.ID) *schema.Schema {
	if x := s.entry(id); x != nil && !x.IsErased {
		return x
	}
	return nil
}

// SchemasFrom goes through the ids, the erased ones too.
func (s *State) SchemasFrom(first schema.ID) iter.Seq2[schema.ID, *schema.Schema] {
	return ordered.From(s.schemas, first)
}

// IDsOf are the ids of a GUID, the erased ones too. All have one sum.
func (s *State) IDsOf(guid string) (ids []schema.ID) {
	for n := range ordered.From(s.guids, named{guid: guid}) {
		if n.guid != guid {
			break
		}
		ids = append(ids, n.id)
	}
	return ids
}

// Users are the subjects that have or had an id.
func (s *State) Users(id schema.ID) iter.Seq[string] {
	return func(yield func(string) bool) {
		for u := range ordered.From(s.uses, use{id: id}) {
			if u.id != id || !yield(u.subject) {
				return
			}
		}
	}
}

// UsesFrom goes through the uses of all ids that have a schema.
func (s *State) UsesFrom(id schema.ID, subject string) iter.Seq[schema.Use] {
	return func(yield func(schema.Use) bool) {
		for u := range ordered.From(s.uses, use{id, subject}) {
			if x := s.entry(u.id); x != nil && !yield(schema.Use{ID: u.id, Sum: x.Sum, Subject: u.subject}) {
				return
			}
		}
	}
}

// NamesFrom are the subjects that have versions or settings, in their order. The first may be schema.Global.
func (s *State) NamesFrom(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name, ok := s.firstName(first); ok && yield(name); {
			name, ok = s.firstName(name + "\x00")
		}
	}
}

func (s *State) firstName(from string) (name string, ok bool) {
	for p := range ordered.From(s.versions, place{subject: from}) {
		name, ok = p.subject, true
		break
	}
	for other := range ordered.From(s.settings, from) {
		if !ok || other < name {
			name, ok = other, true
		}
		break
	}
	return name, ok
}

// Scope says which versions count.
type Scope uint8

// The scopes.
const (
	Live Scope = iota
	WithDeleted
	OnlyDeleted
)

func (c Scope) has(v schema.Version) bool {
	return c == WithDeleted || v.IsDeleted == (c == OnlyDeleted)
}

// Versions are those of a subject, the oldest first.
func (s *State) Versions(subject string, scope Scope) (list []schema.Version) {
	for p, v := range ordered.From(s.versions, place{subject: subject}) {
		if p.subject != subject {
			break
		}
		if scope.has(v) {
			list = append(list, v)
		}
	}
	return list
}

// Version finds one by its number, or schema.Latest.
func (s *State) Version(subject string, number int32, scope Scope) (schema.Version, error) {
	if v, ok := ordered.Get(s.versions, place{subject, number}); ok && scope.has(v) {
		return v, nil
	}
	switch list := s.Versions(subject, scope); {
	case len(list) == 0:
		return schema.Version{}, NoSubject(subject)
	case number == schema.Latest:
		return list[len(list)-1], nil
	}
	return schema.Version{}, NoVersion(number)
}

// NoVersion is the error for a number that a subject lacks.
func NoVersion(number int32) error {
	return schema.Errorf(schema.NoVersion, "Version %d not found.", number)
}

// NoSubject is the error for a subject without versions.
func NoSubject(name string) error {
	return schema.Errorf(schema.NoSubject, "Subject '%s' not found.", name)
}

// Pinned is a version as the ids know it that refer to it, whatever has become of it since.
func (s *State) Pinned(subject string, number int32) (schema.Version, bool) {
	at := place{subject, number}
	for p, v := range ordered.From(s.pins, pin{place: at}) {
		return v, p.place == at
	}
	return schema.Version{}, false
}

// meaning is what a place stands for, if anything.
func (s *State) meaning(at place) (schema.Version, bool) {
	if v, ok := ordered.Get(s.versions, at); ok {
		return v, true
	}
	return s.Pinned(at.subject, at.version)
}

// isFreeFor reports whether a place may stand for a sum.
func (s *State) isFreeFor(at place, sum schema.Sum) bool {
	v, isTaken := s.meaning(at)
	return !isTaken || v.Sum == sum
}

// Referrers are the ids of live versions that refer to a version.
func (s *State) Referrers(subject string, number int32) (ids []schema.ID) {
	at := place{subject, number}
	for p := range ordered.From(s.pins, pin{place: at}) {
		if p.place != at {
			break
		}
		for range s.Places(p.by, Live) {
			ids = append(ids, p.by)
			break
		}
	}
	return ids
}

// Places are the subjects and versions that have an id.
func (s *State) Places(id schema.ID, scope Scope) iter.Seq2[string, schema.Version] {
	return func(yield func(string, schema.Version) bool) {
		for subject := range s.Users(id) {
			for _, v := range s.Versions(subject, scope) {
				if v.ID == id && !yield(subject, v) {
					return
				}
			}
		}
	}
}

// lastNumber is 0 for a subject without versions.
func (s *State) lastNumber(subject string) int32 {
	if p, ok := ordered.Below(s.versions, place{subject, math.MaxInt32}); ok && p.subject == subject {
		return p.version
	}
	return 0
}

// Settings are what was set for a subject, or for schema.Global.
func (s *State) Settings(subject string) schema.Settings {
	x, _ := ordered.Get(s.settings, subject)
	return x
}

// InForce are the settings of a subject, filled from the global ones and the defaults.
func (s *State) InForce(subject string) schema.Settings {
	x, global := s.Settings(subject), s.Settings(schema.Global)
	x.Level = cmp.Or(x.Level, global.Level, schema.Backward)
	x.Policy = cmp.Or(x.Policy, global.Policy)
	x.Mode = cmp.Or(x.Mode, global.Mode, schema.ReadWrite)
	if global.Mode == schema.ReadOnlyOverride {
		x.Mode = global.Mode
	}
	return x
}
