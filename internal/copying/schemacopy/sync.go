package schemacopy

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/protocol/schema"
)

// Inventory indexes the schema ids, uses and subjects of a registry, without the schema texts.
type Inventory struct {
	schemas  map[schema.ID]schema.Schema
	uses     map[schema.Use]bool
	subjects map[string]schema.Subject
}

// InventoryOf builds the inventory of an exported bundle.
func InventoryOf(b schema.Bundle) Inventory {
	h := Inventory{map[schema.ID]schema.Schema{}, map[schema.Use]bool{}, map[string]schema.Subject{}}
	for _, x := range b.Schemas {
		h.schemas[x.ID] = schema.Schema{GUID: x.GUID, Sum: x.Sum, IsErased: x.IsErased, IsDisputed: x.IsDisputed}
	}
	for _, u := range b.Uses {
		h.uses[u] = true
	}
	for _, s := range b.Subjects {
		h.subjects[s.Name] = s
	}
	return h
}

// Lacking returns the schemas and uses in b that the inventory lacks or has in a different state. This includes ids
// that were erased in the inventory but not in b, because new records may refer to them.
func (h Inventory) Lacking(b schema.Bundle) (due schema.Bundle) {
	for _, x := range b.Schemas {
		held := h.schemas[x.ID]
		if held.Sum != x.Sum || x.GUID != "" && held.GUID != x.GUID || held.IsErased && !x.IsErased || x.IsDisputed && !held.IsDisputed {
			due.Schemas = append(due.Schemas, x)
		}
	}
	for _, u := range b.Uses {
		if !h.uses[u] {
			due.Uses = append(due.Uses, u)
		}
	}
	return due
}

// HasVersions reports whether the inventory has every version of the subject s, in the same state. The inventory
// may have inherited metadata that s lacks, because a merge never removes it.
func (h Inventory) HasVersions(s schema.Subject) bool {
	rest := s.Versions
	for _, v := range h.subjects[s.Name].Versions {
		if len(rest) > 0 && rest[0].Inherited == "" {
			v.Inherited = ""
		}
		if len(rest) > 0 && rest[0] == v {
			rest = rest[1:]
		}
	}
	return len(rest) == 0
}

// SubjectRole says how a subject relates to a mirror link, which decides whether the link copies the subject.
type SubjectRole uint8

// These are the roles of a subject. Schema ids are copied whatever the role.
const (
	NotCopied SubjectRole = iota // NotCopied is for a subject that belongs to this cluster or to another link.
	Shared                       // Shared is for a subject that belongs to no topic here. Records of any mirror may use it.
	Mirrored                     // Mirrored is for the subject of a topic that the link copies.
)

// Syncer keeps this cluster's schema registry up to date with the registry of a mirror link's source. It is not
// safe for concurrent use.
type Syncer struct {
	Here    Registry
	Cluster string // the id of this cluster
	Link    string
	RoleOf  func(subject string) SubjectRole

	held     Inventory
	revision string
}

// Sync merges into the local registry whatever differs from the source's snapshot `there`, and returns the
// obstacles for what could not be copied. It compares both sides on every call, so anything lost locally is copied
// again.
func (f *Syncer) Sync(ctx context.Context, there *Snapshot) ([]schema.Obstacle, error) {
	if len(there.Schemas)+len(there.Subjects) == 0 {
		return there.Obstacles, nil
	}
	here, err := f.Here.Export(ctx, f.revision)
	if err != nil {
		return nil, err
	}
	if !here.IsUnchanged {
		f.held, f.revision = InventoryOf(here.Bundle), here.Revision
	}
	due := f.held.Lacking(there.Bundle)
	for _, s := range slices.Concat(there.Subjects, f.deletedAtSource(there)) {
		if f.needsMerge(s) {
			due.Subjects = append(due.Subjects, s)
		}
	}
	merged, err := f.Here.Merge(ctx, schema.Merge{Bundle: due, Mode: schema.MergeFollow, Link: f.Link})
	return slices.Concat(there.Obstacles, merged.Obstacles), err
}

// deletedAtSource returns the subjects that this link copied earlier and that the source has since removed. It
// returns nil if the snapshot may be incomplete.
func (f *Syncer) deletedAtSource(there *Snapshot) (list []schema.Subject) {
	if there.Hidden > 0 || slices.ContainsFunc(there.Obstacles, func(o schema.Obstacle) bool { return o.Cause == Unread }) {
		return nil
	}
	rest := maps.Clone(f.held.subjects)
	for _, s := range there.Subjects {
		delete(rest, s.Name)
	}
	for _, o := range there.Obstacles {
		delete(rest, o.Subject)
	}
	for _, name := range slices.Sorted(maps.Keys(rest)) {
		if rest[name].Settings.Link == f.Link {
			list = append(list, schema.Subject{Name: name})
		}
	}
	return list
}

func (f *Syncer) needsMerge(s schema.Subject) bool {
	here := f.held.subjects[s.Name]
	switch claim := f.RoleOf(s.Name); {
	// With links in both directions, this cluster's own subjects come back from the source, and are skipped.
	case claim == NotCopied, s.From == f.Cluster:
		return false
	case s.Name == schema.Global:
		return here.Settings.Config != s.Settings.Config && (here.Settings.Link == f.Link || here.Settings.Config == schema.Config{})
	case here.Settings.Link == f.Link:
		return !f.held.HasVersions(s) || countLive(here) != countLive(s) ||
			here.Settings.Config != s.Settings.Config || here.Settings.Mode != s.Settings.Mode
	// Leave a shared subject alone if it already has the source's versions. If the links of both clusters took over
	// an identical subject, neither side could change it.
	case claim == Shared && here.Name != "":
		return !slices.EqualFunc(s.Versions, here.Versions[:min(len(s.Versions), len(here.Versions))], isSameSchema)
	}
	return true
}

func isSameSchema(a, b schema.Version) bool { return a.Number == b.Number && a.Sum == b.Sum }

func countLive(s schema.Subject) (n int) {
	for _, v := range s.Versions {
		if !v.IsDeleted {
			n++
		}
	}
	return n
}
