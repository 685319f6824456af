package schemaapi

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// purpose says why a request searches a subject for its schema.
type purpose uint8

const (
	toLookUp purpose = iota
	// toRegister never takes a Protobuf schema for the reprint of another one, because a person may have reordered the
	// file on purpose, and the order gives nested messages their indexes.
	toRegister
)

func lookUp(ctx context.Context, r *request) (any, error) {
	subject, err := r.name()
	if err != nil {
		return nil, err
	}
	switch v, ok, err := r.findImport(ctx, subject, toLookUp); {
	case err != nil:
		return nil, err
	case ok:
		return r.showVersion(ctx, subject, v)
	}
	if err := r.require(Describe, subject); err != nil {
		return nil, err
	}
	versions := r.Versions(subject, r.scope())
	if len(versions) == 0 {
		return nil, schemastore.NoSubject(subject)
	}
	d, err := r.draft(ctx, versions)
	if err != nil {
		return nil, err
	}
	switch found, err := r.find(ctx, d.Draft, versions, toLookUp); {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, r.notFound(subject)
	case len(found) == 1:
		return r.showVersion(ctx, subject, found[0])
	default:
		return nil, schema.Errorf(schema.NoSchema, "Schema not found: it could mean version %d or version %d, which have different ids. "+
			"Send the schema with the metadata and the references of one version, or delete the other version",
			found[0].Number, found[1].Number)
	}
}

// find returns the versions that the draft can mean, one for each schema id, oldest first. An exact match is the only
// result. Otherwise the results are equivalent versions, and soft-deleted versions count only if no live version is
// equivalent. The caller must not use a result unless there is exactly one.
func (r *request) find(ctx context.Context, d *schemaformats.Draft, versions []schema.Version, p purpose) ([]schema.Version, error) {
	if v, ok := schemastore.Newest(versions, d.Sum); ok {
		return []schema.Version{v}, nil
	}
	live, deleted := map[schema.ID]schema.Version{}, map[schema.ID]schema.Version{}
	for _, v := range versions {
		switch is, err := r.isEquivalent(ctx, d, v, p); {
		case schema.CodeOf(err) == schema.Unavailable:
			return nil, err
		case err != nil: // This version cannot be read, and might be the one that the client means.
			return nil, nil
		case is && v.IsDeleted:
			deleted[v.ID] = v
		case is:
			live[v.ID] = v
		}
	}
	if len(live) == 0 {
		live = deleted
	}
	return slices.SortedFunc(maps.Values(live), func(a, b schema.Version) int { return int(a.Number - b.Number) }), nil
}

// isEquivalent reports whether the draft is the version's schema in some spelling, with the version's metadata or
// without any.
func (r *request) isEquivalent(ctx context.Context, d *schemaformats.Draft, v schema.Version, p purpose) (bool, error) {
	x := r.Schema(v.ID)
	if x == nil || x.Sum != v.Sum {
		return false, schemastore.NoSchema(v.ID)
	}
	if !r.MatchesMetadata(v, d.Metadata) {
		return false, nil
	}
	for _, how := range d.Spellings(x) {
		if how == schemaformats.Reprinted && p == toRegister {
			continue
		}
		if sum, err := r.bareSum(ctx, x, how); err != nil || sum == d.BareSum {
			return err == nil, err
		}
	}
	return false, nil
}
