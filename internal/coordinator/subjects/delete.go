package subjects

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// Deletion says how far a version goes. Its id keeps its schema either way.
type Deletion uint8

// The deletions. A permanent one needs a soft one before it.
const (
	Soft Deletion = iota
	Permanent
)

// DeleteVersion returns the number of the version.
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

// DeleteSubject returns the numbers of the versions that it has deleted.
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
	if c.InForce(subject).Mode != schema.Importing {
		c.putSettings(subject, schema.Settings{})
	}
	return numbers, err
}

func (c *Change) delete(subject string, going []schema.Version, how Deletion) error {
	if err := c.CheckWritable(subject); err != nil {
		return err
	}
	c.makeOwn(subject)
	for _, v := range going {
		if v.IsDeleted = true; how == Soft {
			c.putVersion(subject, v)
		} else {
			c.write(effect.Record{Key: keyOf(versionKind, v.Number, subject)})
		}
	}
	if c.InForce(subject).Mode == schema.Importing { // it is deleted where it comes from, and its pin keeps it readable
		return nil
	}
	for _, v := range going { // afterwards, for they may refer to each other
		for _, id := range c.Referrers(subject, v.Number) {
			for other, by := range c.Places(id, Live) {
				return schema.Errorf(schema.Referenced, "version %d of subject %q is referred to by version %d of subject %q: "+
					"delete that first", v.Number, subject, by.Number, other)
			}
		}
	}
	return nil
}

// Erase removes the schema of an id that no version has and no id refers to. Records that name it can no longer be decoded.
func (c *Change) Erase(id schema.ID) error {
	x := c.Schema(id)
	if x == nil {
		return NoSchema(id)
	}
	for subject, v := range c.Places(id, WithDeleted) {
		return schema.Errorf(schema.NotPermitted, "id %d is version %d of subject %q: delete that permanently first", id, v.Number, subject)
	}
	for p, v := range ordered.All(c.pins) {
		if v.ID == id {
			return schema.Errorf(schema.Referenced, "id %d refers to id %d: erase that first", p.by, id)
		}
	}
	c.write(schemaRecord(schema.Schema{ID: id, GUID: x.GUID, Sum: x.Sum, IsDisputed: x.IsDisputed, IsErased: true}))
	return c.CheckWritable(schema.Global)
}

// NoSchema is the error for an unknown id or GUID.
func NoSchema(id any) error { return schema.Errorf(schema.NoSchema, "Schema %v not found", id) }
