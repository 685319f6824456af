package schemastore

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/schema"
)

// Deletion selects a soft or a permanent deletion of versions. In both cases, the schema can still be fetched by
// its id.
type Deletion uint8

// These are the kinds of deletion. A version must be soft-deleted before it can be deleted permanently.
const (
	Soft Deletion = iota
	Permanent
)

// DeleteVersion deletes one version of a subject, and returns the version's number. `number` may be schema.Latest.
func (c *Change) DeleteVersion(subject string, number int32, how Deletion) (int32, error) {
	scope := WithDeleted
	if number == schema.Latest && how == Soft {
		scope = Live
	}
	v, err := c.Version(subject, number, scope)
	switch {
	case err != nil:
		return 0, err
	case how == Soft && v.IsDeleted:
		return 0, schema.Errorf(schema.VersionDeleted, "Subject '%s' Version %d was soft deleted. Add permanent=true to remove it",
			subject, v.Number)
	case how == Permanent && !v.IsDeleted:
		return 0, schema.Errorf(schema.VersionNotDeleted, "Subject '%s' Version %d needs a soft delete first", subject, v.Number)
	}
	return v.Number, c.delete(subject, []schema.Version{v}, how)
}

// DeleteSubject deletes all versions of a subject, and returns the numbers of the deleted versions.
func (c *Change) DeleteSubject(subject string, how Deletion) (numbers []int32, _ error) {
	going, live := c.Versions(subject, WithDeleted), c.Versions(subject, Live)
	switch {
	case len(going) == 0:
		return nil, NoSubject(subject)
	case how == Soft && len(live) == 0:
		return nil, schema.Errorf(schema.SubjectDeleted, "Subject '%s' was soft deleted. Add permanent=true to remove it", subject)
	case how == Permanent && len(live) > 0:
		return nil, schema.Errorf(schema.SubjectNotDeleted, "Subject '%s' needs a soft delete first", subject)
	case how == Soft:
		going = live
	}
	for _, v := range going {
		numbers = append(numbers, v.Number)
	}
	err := c.delete(subject, going, how)
	if c.EffectiveSettings(subject).Mode != schema.Importing {
		c.putSettings(subject, schema.Settings{})
	}
	return numbers, err
}

func (c *Change) delete(subject string, going []schema.Version, how Deletion) error {
	if err := c.CheckWritable(subject); err != nil {
		return err
	}
	c.detachFromLink(subject)
	for _, v := range going {
		if v.IsDeleted = true; how == Soft {
			c.putVersion(subject, v)
		} else {
			c.write(effect.Record{Key: keyOf(versionKind, v.Number, subject)})
		}
	}
	// In IMPORT mode, skip the check for references. The version is already deleted at the source, and a referenced
	// version stays readable through State.Pinned.
	if c.EffectiveSettings(subject).Mode == schema.Importing {
		return nil
	}
	// Check for references only after all deletions, because the deleted versions may reference each other.
	live := c.liveIDs()
	for _, v := range going {
		for _, id := range live.referrers(subject, v.Number) {
			for other, by := range c.VersionsWithID(id, Live) {
				return schema.Errorf(schema.Referenced, "version %d of subject %q is referred to by version %d of subject %q: "+
					"delete that first", v.Number, subject, by.Number, other)
			}
		}
	}
	return nil
}

// Erase removes the schema with the given id. It fails if a version still has the id or another schema references
// the id. Records that were serialized with the id cannot be decoded afterwards.
func (c *Change) Erase(id schema.ID) error {
	x := c.Schema(id)
	if x == nil {
		return NoSchema(id)
	}
	for subject, v := range c.VersionsWithID(id, WithDeleted) {
		return schema.Errorf(schema.NotPermitted, "id %d is version %d of subject %q: delete that permanently first", id, v.Number, subject)
	}
	for _, by := range c.Importers(id) {
		return schema.Errorf(schema.Referenced, "id %d refers to id %d: erase that first", by, id)
	}
	c.write(schemaRecord(schema.Schema{ID: id, GUID: x.GUID, Sum: x.Sum, IsDisputed: x.IsDisputed, IsErased: true}))
	return c.CheckWritable(schema.Global)
}

// NoSchema returns the error for an unknown schema id or GUID.
func NoSchema(id any) error { return schema.Errorf(schema.NoSchema, "Schema %v not found", id) }
