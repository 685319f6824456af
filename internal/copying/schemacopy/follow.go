package schemacopy

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/protocol/schema"
)

// Holdings are what a registry has, without the texts.
type Holdings struct {
	schemas  map[schema.ID]schema.Schema
	uses     map[schema.Use]bool
	subjects map[string]schema.Subject
}

// HoldingsOf indexes an export.
func HoldingsOf(b schema.Bundle) Holdings {
	h := Holdings{map[schema.ID]schema.Schema{}, map[schema.Use]bool{}, map[string]schema.Subject{}}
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

// Lacking are the ids and uses of a bundle that are not held so. An erased id is among them: new records may name it.
func (h Holdings) Lacking(b schema.Bundle) (due schema.Bundle) {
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

// HasVersions reports whether all versions of a subject are held as they are.
func (h Holdings) HasVersions(s schema.Subject) bool {
	rest := s.Versions
	for _, v := range h.subjects[s.Name].Versions {
		if len(rest) > 0 && rest[0] == v {
			rest = rest[1:]
		}
	}
	return len(rest) == 0
}

// Claim is what a link has to do with a subject.
type Claim uint8

// The claims. Ids are copied under each.
const (
	Unclaimed Claim = iota // it belongs to this cluster, or to another link
	Shared                 // it is of no topic here, and records of any mirror may use it
	Mirrored               // it is of a topic that the link copies
)

// Follower makes the registry here follow that of a link's source. It is for one goroutine.
type Follower struct {
	Here    Registry
	Cluster string // the id of this one
	Link    string
	ClaimOn func(subject string) Claim

	held     Holdings
	revision string
}

// Take merges what differs, and returns what was not taken. It compares anew each time, so what is lost here comes again.
func (f *Follower) Take(ctx context.Context, there *Reading) ([]schema.Obstacle, error) {
	if len(there.Schemas)+len(there.Subjects) == 0 {
		return there.Obstacles, nil
	}
	here, err := f.Here.Export(ctx, f.revision)
	if err != nil {
		return nil, err
	}
	if !here.IsUnchanged {
		f.held, f.revision = HoldingsOf(here.Bundle), here.Revision
	}
	due := f.held.Lacking(there.Bundle)
	for _, s := range slices.Concat(there.Subjects, f.vanished(there)) {
		if f.isDue(s) {
			due.Subjects = append(due.Subjects, s)
		}
	}
	merged, err := f.Here.Merge(ctx, schema.Merge{Bundle: due, Manner: schema.Following, Link: f.Link})
	return slices.Concat(there.Obstacles, merged.Obstacles), err
}

// vanished are the subjects that the link has brought, and that the source is known to have no longer.
func (f *Follower) vanished(there *Reading) (list []schema.Subject) {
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

func (f *Follower) isDue(s schema.Subject) bool {
	here := f.held.subjects[s.Name]
	switch claim := f.ClaimOn(s.Name); {
	case claim == Unclaimed, s.From == f.Cluster: // with links in both directions, ours come back
		return false
	case s.Name == schema.Global:
		return here.Settings.Config != s.Settings.Config && (here.Settings.Link == f.Link || here.Settings.Config == schema.Config{})
	case here.Settings.Link == f.Link:
		return !f.held.HasVersions(s) || countLive(here) != countLive(s) ||
			here.Settings.Config != s.Settings.Config || here.Settings.Mode != s.Settings.Mode
	case claim == Shared && here.Name != "": // if both sides took an equal subject over, neither could change it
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
