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

// LookUp returns the newest version of a subject whose schema has the checksum `sum`. A live version is preferred
// to a soft-deleted one.
func (s *State) LookUp(subject string, sum schema.Sum, scope Scope) (found schema.Version, ok bool) {
	for _, v := range s.Versions(subject, scope) {
		if v.Sum == sum && (!ok || found.IsDeleted || !v.IsDeleted) {
			found, ok = v, true
		}
	}
	return found, ok
}

// Registered returns the existing version of a schema in a subject. The boolean is true only if registering the
// schema again would return this version without writing any record.
func (s *State) Registered(subject string, sum schema.Sum) (schema.Version, bool) {
	v, ok := s.LookUp(subject, sum, Live)
	_, isUsed := ordered.Get(s.uses, use{v.ID, subject})
	return v, ok && isUsed && s.Schema(v.ID) != nil
}

// Registration is a request to register a schema under a subject. Only in IMPORT mode may the request choose the
// schema's id or an arbitrary version number.
type Registration struct {
	Subject string
	Schema  schema.Schema
	Number  int32 // the requested version number, or 0 for the next one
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
	v, isKnown := c.LookUp(r.Subject, x.Sum, Live)
	if isKnown && (x.ID == 0 || x.ID == v.ID && (r.Number == 0 || r.Number == v.Number)) {
		x.ID = v.ID
		return v, c.add(r.Subject, x, v) // add rewrites any records of this version that the log has lost
	}
	if err := c.checkRegistration(r); err != nil {
		return v, err
	}
	v = schema.Version{Number: c.nextNumber(r.Subject, x.Sum), ID: x.ID, Sum: x.Sum}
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
	case !isImporting && (now.Config != r.Compared.Config || !slices.Equal(now.Older, r.Compared.Older)):
		return ErrStale
	}
	return nil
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

func (c *Change) putVersion(subject string, v schema.Version) {
	if old, _ := ordered.Get(c.versions, subjectVersion{subject, v.Number}); old != v {
		c.write(effect.Record{Key: keyOf(versionKind, v.Number, subject), Value: encode(v)})
	}
}
