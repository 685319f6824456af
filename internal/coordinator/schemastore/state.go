package schemastore

import (
	"cmp"
	"iter"
	"math"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// subjectVersion identifies one version of a subject.
type subjectVersion struct {
	subject string
	version int32
}

func compareSubjectVersions(a, b subjectVersion) int {
	return cmp.Or(cmp.Compare(a.subject, b.subject), cmp.Compare(a.version, b.version))
}

// pin records that the schema with the id `by` references a subject version. The pin keeps that version readable
// after its deletion.
type pin struct {
	subjectVersion
	by schema.ID
}

// importer records that the schema with the id `by` references the schema `of` through a version of the subject.
type importer struct {
	of, by  schema.ID
	subject string
}

func compareImporters(a, b importer) int {
	return cmp.Or(cmp.Compare(a.of, b.of), cmp.Compare(a.by, b.by), cmp.Compare(a.subject, b.subject))
}

type use struct {
	id      schema.ID
	subject string
}

// State is an immutable snapshot of everything in the schema registry. Callers must not modify the values that its
// methods return.
type State struct {
	// Each entry of the following four maps corresponds to one record in __schemas.
	schemas  ordered.Map[schema.ID, *schema.Schema]
	versions ordered.Map[subjectVersion, schema.Version]
	uses     ordered.Map[use, struct{}]
	settings ordered.Map[string, schema.Settings]

	// The following indexes are derived from the schemas. An imported schema appears in guids twice: under its
	// imported GUID, and under the GUID derived from its checksum.
	guids     ordered.Map[guidEntry, struct{}]
	pins      ordered.Map[pin, schema.Version]
	importers ordered.Map[importer, struct{}]

	count int
	bytes int64
}

// guidEntry is a key of the index from GUIDs to schema ids. A GUID can have several ids, because another registry
// may have given one schema several ids.
type guidEntry struct {
	guid string
	id   schema.ID
}

// Empty returns the state of a registry that has never been used.
func Empty() *State {
	byID := func(a, b use) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.subject, b.subject)) }
	byGUID := func(a, b guidEntry) int { return cmp.Or(cmp.Compare(a.guid, b.guid), cmp.Compare(a.id, b.id)) }
	byVersion := func(a, b pin) int {
		return cmp.Or(compareSubjectVersions(a.subjectVersion, b.subjectVersion), cmp.Compare(a.by, b.by))
	}
	return &State{schemas: ordered.New[schema.ID, *schema.Schema](cmp.Compare),
		versions: ordered.New[subjectVersion, schema.Version](compareSubjectVersions),
		uses:     ordered.New[use, struct{}](byID), settings: ordered.New[string, schema.Settings](cmp.Compare),
		guids: ordered.New[guidEntry, struct{}](byGUID), pins: ordered.New[pin, schema.Version](byVersion),
		importers: ordered.New[importer, struct{}](compareImporters)}
}

// Size returns the number of schema ids and the approximate memory of the whole state, in bytes.
func (s *State) Size() (ids int, bytes int64) { return s.count, s.bytes }

// entry returns the schema with the given id, even if the schema is erased. It returns nil for an unused id.
func (s *State) entry(id schema.ID) *schema.Schema {
	x, _ := ordered.Get(s.schemas, id)
	return x
}

// Schema returns the schema with the given id, or nil if the id is unknown or erased.
func (s *State) Schema(id schema.ID) *schema.Schema {
	if x := s.entry(id); x != nil && !x.IsErased {
		return x
	}
	return nil
}

// SchemasFrom iterates in id order over the schemas, including erased ones, starting at the id `first`.
func (s *State) SchemasFrom(first schema.ID) iter.Seq2[schema.ID, *schema.Schema] {
	return ordered.From(s.schemas, first)
}

// IDsOf returns the schema ids that have the given GUID, including erased ones. All of the ids have the same
// checksum.
func (s *State) IDsOf(guid string) (ids []schema.ID) {
	for n := range ordered.From(s.guids, guidEntry{guid: guid}) {
		if n.guid != guid {
			break
		}
		ids = append(ids, n.id)
	}
	return ids
}

// SubjectsOf iterates over the subjects that have, or once had, a version with the given schema id.
func (s *State) SubjectsOf(id schema.ID) iter.Seq[string] {
	return func(yield func(string) bool) {
		for u := range ordered.From(s.uses, use{id: id}) {
			if u.id != id || !yield(u.subject) {
				return
			}
		}
	}
}

// UsesFrom iterates in order over the pairs of a schema id and a subject that has used the id, starting at the
// given pair. Ids that are not in the registry are skipped.
func (s *State) UsesFrom(id schema.ID, subject string) iter.Seq[schema.Use] {
	return func(yield func(schema.Use) bool) {
		for u := range ordered.From(s.uses, use{id, subject}) {
			if x := s.entry(u.id); x != nil && !yield(schema.Use{ID: u.id, Sum: x.Sum, Subject: u.subject}) {
				return
			}
		}
	}
}

// NamesFrom iterates in sorted order over the subjects that have versions or settings, starting at `first`. The
// first name may be schema.Global.
func (s *State) NamesFrom(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name, ok := s.firstName(first); ok && yield(name); {
			name, ok = s.firstName(name + "\x00")
		}
	}
}

func (s *State) firstName(from string) (name string, ok bool) {
	for p := range ordered.From(s.versions, subjectVersion{subject: from}) {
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

// Scope selects whether a lookup considers live versions, soft-deleted versions, or both.
type Scope uint8

// These are the scopes of a version lookup. "Deleted" means soft-deleted.
const (
	Live Scope = iota
	WithDeleted
	OnlyDeleted
)

func (c Scope) has(v schema.Version) bool {
	return c == WithDeleted || v.IsDeleted == (c == OnlyDeleted)
}

// Versions returns the versions of a subject that are in the given scope, oldest first.
func (s *State) Versions(subject string, scope Scope) (list []schema.Version) {
	for p, v := range ordered.From(s.versions, subjectVersion{subject: subject}) {
		if p.subject != subject {
			break
		}
		if scope.has(v) {
			list = append(list, v)
		}
	}
	return list
}

// Version returns the version of a subject with the given number. `number` may be schema.Latest.
func (s *State) Version(subject string, number int32, scope Scope) (schema.Version, error) {
	if v, ok := ordered.Get(s.versions, subjectVersion{subject, number}); ok && scope.has(v) {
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

// NoVersion returns the error for a version number that a subject does not have.
func NoVersion(number int32) error {
	return schema.Errorf(schema.NoVersion, "Version %d not found.", number)
}

// NoSubject returns the error for a subject that has no versions.
func NoSubject(name string) error {
	return schema.Errorf(schema.NoSubject, "Subject '%s' not found.", name)
}

// Pinned returns a subject version as the schemas that reference it have recorded it, even if the version has been
// deleted since. The boolean is false if no schema references the version.
func (s *State) Pinned(subject string, number int32) (schema.Version, bool) {
	at := subjectVersion{subject, number}
	for p, v := range ordered.From(s.pins, pin{subjectVersion: at}) {
		return v, p.subjectVersion == at
	}
	return schema.Version{}, false
}

// resolveVersion returns the version that is stored for the subject and number `at`, or else the version that a
// reference has pinned there.
func (s *State) resolveVersion(at subjectVersion) (schema.Version, bool) {
	if v, ok := ordered.Get(s.versions, at); ok {
		return v, true
	}
	return s.Pinned(at.subject, at.version)
}

// isFreeFor reports whether the subject version `at` is unused or already means the schema with the checksum `sum`.
func (s *State) isFreeFor(at subjectVersion, sum schema.Sum) bool {
	v, isTaken := s.resolveVersion(at)
	return !isTaken || v.Sum == sum
}

// PinnedBy iterates over the ids of all schemas that reference the given subject version.
func (s *State) PinnedBy(subject string, number int32) iter.Seq[schema.ID] {
	return func(yield func(schema.ID) bool) {
		at := subjectVersion{subject, number}
		for p := range ordered.From(s.pins, pin{subjectVersion: at}) {
			if p.subjectVersion != at || !yield(p.by) {
				return
			}
		}
	}
}

// Importers iterates over the references to the schema `id`. It yields the subject that a reference names, and the id
// of the schema that has the reference.
func (s *State) Importers(id schema.ID) iter.Seq2[string, schema.ID] {
	return func(yield func(string, schema.ID) bool) {
		for x := range ordered.From(s.importers, importer{of: id}) {
			if x.of != id || !yield(x.subject, x.by) {
				return
			}
		}
	}
}

// Referrers returns the ids of the schemas that reference the given subject version and that have a live version
// themselves.
func (s *State) Referrers(subject string, number int32) []schema.ID {
	return s.liveIDs().referrers(subject, number)
}

// liveIDs tells which schema ids have a live version. It reads the versions of a subject once, however many of the
// subject's ids it is asked about. The state must not change while it is in use.
type liveIDs struct {
	state  *State
	isRead map[string]bool
	isLive map[use]bool
}

func (s *State) liveIDs() liveIDs { return liveIDs{s, map[string]bool{}, map[use]bool{}} }

func (l liveIDs) has(id schema.ID) bool {
	for subject := range l.state.SubjectsOf(id) {
		if !l.isRead[subject] {
			l.isRead[subject] = true
			for _, v := range l.state.Versions(subject, Live) {
				l.isLive[use{v.ID, subject}] = true
			}
		}
		if l.isLive[use{id, subject}] {
			return true
		}
	}
	return false
}

func (l liveIDs) referrers(subject string, number int32) (ids []schema.ID) {
	for id := range l.state.PinnedBy(subject, number) {
		if l.has(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// VersionsWithID iterates over all subjects and versions in the given scope that have the schema id `id`.
func (s *State) VersionsWithID(id schema.ID, scope Scope) iter.Seq2[string, schema.Version] {
	return func(yield func(string, schema.Version) bool) {
		for subject := range s.SubjectsOf(id) {
			for _, v := range s.Versions(subject, scope) {
				if v.ID == id && !yield(subject, v) {
					return
				}
			}
		}
	}
}

// lastNumber returns the highest version number of a subject, or 0 if the subject has no versions.
func (s *State) lastNumber(subject string) int32 {
	if p, ok := ordered.Below(s.versions, subjectVersion{subject, math.MaxInt32}); ok && p.subject == subject {
		return p.version
	}
	return 0
}

// Settings returns the settings that were set explicitly for a subject, or for schema.Global.
func (s *State) Settings(subject string) schema.Settings {
	x, _ := ordered.Get(s.settings, subject)
	return x
}

// EffectiveSettings returns the settings of a subject, with unset values filled in from the global settings and the
// defaults.
func (s *State) EffectiveSettings(subject string) schema.Settings {
	x, global := s.Settings(subject), s.Settings(schema.Global)
	x.Level = cmp.Or(x.Level, global.Level, schema.Backward)
	x.Policy = cmp.Or(x.Policy, global.Policy)
	x.Mode = cmp.Or(x.Mode, global.Mode, schema.ReadWrite)
	if global.Mode == schema.ReadOnlyOverride {
		x.Mode = global.Mode
	}
	return x
}
