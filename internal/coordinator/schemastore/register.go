package schemastore

import (
	"errors"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/schema"
)

// Basis holds the compatibility settings and the existing versions against which a new version must be checked.
type Basis struct {
	Config schema.Config
	Older  []schema.Version
}

// Basis returns the compatibility settings of a subject and the versions against which a new version must be
// checked.
func (s *State) Basis(subject string) Basis {
	b := Basis{Config: s.EffectiveSettings(subject).Config}
	if b.Config.Level != schema.None {
		b.Older = s.Versions(subject, Live)
	}
	if !b.Config.Level.IsTransitive() && len(b.Older) > 1 {
		b.Older = b.Older[len(b.Older)-1:]
	}
	return b
}

// Newest returns the newest of the versions whose schema has the checksum `sum`. A live version is preferred to a
// soft-deleted one. The versions must be in ascending order.
func Newest(versions []schema.Version, sum schema.Sum) (found schema.Version, ok bool) {
	for _, v := range versions {
		if v.Sum == sum && (!ok || found.IsDeleted || !v.IsDeleted) {
			found, ok = v, true
		}
	}
	return found, ok
}

// Candidates returns the live versions that a registration may return instead of adding a version. `number` is
// Registration.Number.
func (s *State) Candidates(subject string, number int32) []schema.Version {
	if number == 0 {
		return s.Versions(subject, Live)
	}
	if v, err := s.Version(subject, number, Live); err == nil {
		return []schema.Version{v}
	}
	return nil
}

// IsIntact reports whether the registry has all records of a version, so that registering the version's schema again
// would write nothing.
func (s *State) IsIntact(subject string, v schema.Version) bool {
	_, isUsed := ordered.Get(s.uses, use{v.ID, subject})
	return isUsed && s.Schema(v.ID) != nil
}

// CheckReferences returns an error if a new version may not have the references, because one of them names a version
// that was deleted permanently. Such a version stays readable only for the schemas that already reference it.
func (s *State) CheckReferences(references []schema.Reference) error {
	for _, r := range references {
		if _, exists := ordered.Get(s.versions, subjectVersion{r.Subject, r.Version}); !exists && r.Version < firstAliasVersion {
			return schema.Errorf(schema.InvalidSchema, "Invalid schema: its reference %.200q is version %d of subject %q, which was "+
				"deleted permanently or lost. Refer to a version that exists", r.Name, r.Version, r.Subject)
		}
	}
	return nil
}

// Registration is a request to register a schema under a subject. Only in IMPORT mode may the request choose the
// schema's id or an arbitrary version number.
type Registration struct {
	Subject string
	Schema  schema.Schema
	// Number is the requested version number, or 0 for any. With schema.Latest, the schema becomes the latest version
	// even if an older version has the same schema.
	Number int32
	// Compared holds the settings and versions against which the caller has checked the schema's compatibility.
	Compared Basis
}

// ErrStale means that the subject or a referenced version has changed since the compatibility check. The caller
// must repeat the check.
var ErrStale = errors.New("the subject has changed meanwhile")

// Register adds a schema to a subject and returns the new version. If the subject already has the schema, Register
// returns the existing version.
func (c *Change) Register(r Registration) (schema.Version, error) {
	x := r.Schema
	if slices.ContainsFunc(x.References, c.isStale) {
		return schema.Version{}, ErrStale
	}
	v, isKnown := Newest(c.Candidates(r.Subject, r.Number), x.Sum)
	if isKnown && (x.ID == 0 || x.ID == v.ID) {
		x.ID = v.ID
		return v, c.add(r.Subject, x, v) // add rewrites any records of this version that the log has lost
	}
	if err := c.checkRegistration(r); err != nil {
		return v, err
	}
	v, r.Number = schema.Version{Number: c.nextNumber(r.Subject, x.Sum), ID: x.ID, Sum: x.Sum}, max(r.Number, 0)
	if x.ID == 0 && len(x.Metadata) == 0 {
		var err error
		if v.Inherited, err = c.inherit(r.Subject); err != nil {
			return v, err
		}
	}
	switch old, isTaken := c.resolveVersion(subjectVersion{r.Subject, r.Number}); {
	case x.ID == 0 && r.Number != 0 && r.Number != v.Number:
		return v, schema.Errorf(schema.InvalidSchema, "Invalid schema: it asks for version %d, but the next one is %d", r.Number, v.Number)
	case x.ID == 0:
		x.ID = c.idFor(x.Sum)
		v.ID = x.ID
	case isTaken && old.ID != x.ID:
		return v, schema.Errorf(schema.NotPermitted, "version %d of subject %q is id %d, and stays so", r.Number, r.Subject, old.ID)
	case r.Number != 0:
		v.Number = r.Number
	}
	c.detachFromLink(r.Subject)
	return v, c.add(r.Subject, x, v)
}

func (c *Change) isStale(r schema.Reference) bool {
	v, exists := c.resolveVersion(subjectVersion{r.Subject, r.Version})
	return !exists || v.Sum != r.Sum || c.Schema(r.ID) == nil
}

func (c *Change) checkRegistration(r Registration) error {
	if err := c.CheckWritable(r.Subject); err != nil {
		return err
	}
	isImporting, now := c.EffectiveSettings(r.Subject).Mode == schema.Importing, c.Basis(r.Subject)
	switch {
	case isImporting && r.Schema.ID == 0:
		return schema.Errorf(schema.NotPermitted, "Subject %s is not in read-write mode: in the mode IMPORT a schema needs its id",
			r.Subject)
	case !isImporting && r.Schema.ID != 0:
		return schema.Errorf(schema.NotPermitted, "Subject %s is not in import mode: leave the id out", r.Subject)
	case len(c.Versions(r.Subject, WithDeleted)) >= schema.VersionsMax:
		return schema.Errorf(schema.NotPermitted, "subject %q has %d versions: delete some permanently", r.Subject, schema.VersionsMax)
	case r.Number >= versionLimit:
		return schema.Errorf(schema.InvalidVersion, "a version is below %d", versionLimit)
	case isImporting:
		return nil
	case now.Config != r.Compared.Config || !slices.Equal(now.Older, r.Compared.Older):
		return ErrStale
	}
	return c.CheckReferences(r.Schema.References)
}

// versionLimit is the exclusive upper bound for version numbers that a client or another registry supplies. It
// leaves room for a subject to add further versions.
const versionLimit = 2_000_000_000

func (s *State) nextNumber(subject string, sum schema.Sum) int32 {
	return s.freeNumber(subjectVersion{subject, s.lastNumber(subject) + 1}, sum)
}

// freeNumber returns the first version number, starting at from.version, that is unused or already means the schema
// with the checksum `sum`.
func (s *State) freeNumber(from subjectVersion, sum schema.Sum) int32 {
	for !s.isFreeFor(from, sum) {
		from.version++
	}
	return from.version
}

// idFor returns the id of the schema with the checksum `sum`. For a new schema, it returns the first unused id
// among the candidates derived from the checksum.
func (s *State) idFor(sum schema.Sum) (id schema.ID) {
	if ids := s.IDsOf(sum.GUID()); len(ids) > 0 {
		return ids[0]
	}
	for id = range sum.IDs() {
		if s.entry(id) == nil {
			break
		}
	}
	return id
}

func (c *Change) add(subject string, x schema.Schema, v schema.Version) error {
	if err := c.putSchema(x); err != nil {
		return err
	}
	c.putUse(x.ID, subject)
	c.putVersion(subject, v)
	return nil
}

// putSchema writes the schema x if it is new or if its GUID or flags have changed. This function alone enforces
// that an id or a GUID never identifies a second schema.
func (c *Change) putSchema(x schema.Schema) error {
	own, old := x.Sum.GUID(), c.entry(x.ID)
	if x.GUID == "" {
		x.GUID = own
	}
	for _, guid := range []string{x.GUID, own} {
		if ids := c.IDsOf(guid); len(ids) > 0 && c.entry(ids[0]).Sum != x.Sum {
			return schema.Errorf(schema.NotPermitted, "the GUID %s of id %d stands for another schema here, id %d", guid, x.ID, ids[0])
		}
	}
	switch {
	case old == nil:
		c.write(schemaRecord(x))
		return nil
	case old.Sum != x.Sum:
		return schema.Errorf(schema.NotPermitted, "id %d stands for another schema here", x.ID)
	case x.GUID == own:
		x.GUID = old.GUID
	case old.GUID != own && old.GUID != x.GUID:
		return schema.Errorf(schema.NotPermitted, "id %d has the GUID %s here, and not %s", x.ID, old.GUID, x.GUID)
	}
	next := *old
	if old.IsErased {
		next = x
	}
	next.GUID, next.IsDisputed = x.GUID, old.IsDisputed || x.IsDisputed
	if next.GUID != old.GUID || next.IsErased != old.IsErased || next.IsDisputed != old.IsDisputed {
		c.write(schemaRecord(next))
	}
	return nil
}

func (c *Change) putUse(id schema.ID, subject string) {
	if _, has := ordered.Get(c.uses, use{id, subject}); !has {
		c.write(effect.Record{Key: keyOf(useKind, id, subject), Value: []byte("{}")})
	}
}

// putVersion writes the version v if it is new or has changed. A version keeps its inherited metadata if v has none,
// as in a merge from a registry that does not know such metadata.
func (c *Change) putVersion(subject string, v schema.Version) {
	old, _ := ordered.Get(c.versions, subjectVersion{subject, v.Number})
	if v.Inherited == "" && v.Sum == old.Sum {
		v.Inherited = old.Inherited
	}
	if old != v {
		c.write(effect.Record{Key: keyOf(versionKind, v.Number, subject), Value: encode(v)})
	}
}
