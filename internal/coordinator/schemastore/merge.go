package schemastore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/protocol/schema"
)

// firstAliasVersion is the first of the substitute version numbers for merged references. A merge uses such a
// number if the referenced version number already means a different schema in this registry. No real subject has
// that many versions, and no schema checksum depends on the number.
const firstAliasVersion = 1_000_000_000

type merger struct {
	*Change
	of  *schema.Merge
	out schema.MergeResult
}

// Merge adds the schemas and subjects of another registry. It ignores modes and skips compatibility checks, because
// records that need these schemas already exist.
func (c *Change) Merge(of *schema.Merge) schema.MergeResult {
	m := merger{Change: c, of: of}
	for _, x := range of.Schemas {
		m.markDisputed(x)
		before := len(c.records)
		if cause, err := m.addSchema(x); err != nil {
			m.out.Obstacles = append(m.out.Obstacles, schema.Obstacle{Cause: cause, ID: x.ID, Text: err.Error()})
		}
		m.out.Schemas += len(c.records) - before
	}
	for _, u := range of.Uses {
		m.addUse(u)
	}
	for _, s := range of.Subjects {
		for _, v := range s.Versions {
			m.addUse(schema.Use{ID: v.ID, Sum: v.Sum, Subject: s.Name})
		}
		before := len(c.records)
		if cause, err := m.addSubject(s); err != nil {
			text := fmt.Sprintf("subject %.600q is not taken: %v", s.Name, err)
			m.out.Obstacles = append(m.out.Obstacles, schema.Obstacle{Cause: cause, Subject: s.Name, Text: text})
		}
		if len(c.records) > before && s.Name != schema.Global {
			m.out.Subjects++
		}
	}
	return m.out
}

// markDisputed marks a local schema as disputed if the other registry uses the same id for a different schema. The
// mark is stored, so it outlasts the mirror link or the restore that brings records with the other meaning. An
// import brings no records, and sets no mark.
func (m *merger) markDisputed(x schema.Schema) {
	if here := m.entry(x.ID); m.of.Mode != schema.MergeImport && here != nil && here.Sum != x.Sum && !here.IsDisputed {
		marked := *here
		marked.IsDisputed = true
		m.write(schemaRecord(marked))
	}
}

// lacks reports whether, even after this merge, `id` does not identify the schema with the checksum `sum` in this
// registry.
func (m *merger) lacks(id schema.ID, sum schema.Sum) bool {
	x := m.entry(id)
	return x != nil && x.Sum != sum || !m.of.IsDryRun && m.Schema(id) == nil
}

func (m *merger) addSchema(x schema.Schema) (schema.Cause, error) {
	const guidBytesMax = 64
	isTyped := x.IsErased || slices.Contains([]schema.Type{schema.Avro, schema.Protobuf, schema.JSON}, x.Type)
	if x.ID <= 0 || x.Sum == (schema.Sum{}) || !isTyped || len(x.GUID) > guidBytesMax || x.Size() > schema.BytesMax ||
		len(x.References) > schema.ReferencesMax {
		return schema.Unsupported, fmt.Errorf("id %d is not positive, lacks its sum or its type, or is too large", x.ID)
	}
	x.GUID, x.References = strings.ToLower(x.GUID), slices.Clone(x.References)
	if m.Schema(x.ID) != nil {
		return schema.IDConflict, m.putSchema(x)
	}
	aside := int32(firstAliasVersion)
	for i, r := range x.References {
		if err := schema.CheckSubject(r.Subject); err != nil {
			return schema.Unsupported, fmt.Errorf("id %d has a reference that cannot be taken: %w", x.ID, err)
		}
		if m.lacks(r.ID, r.Sum) {
			return schema.Incomplete, fmt.Errorf("id %d refers to id %d, which was not taken", x.ID, r.ID)
		}
		if r.Version <= 0 || r.Version >= firstAliasVersion || !m.isFreeFor(subjectVersion{r.Subject, r.Version}, r.Sum) {
			x.References[i].Version = m.freeNumber(subjectVersion{r.Subject, aside}, r.Sum)
			aside = x.References[i].Version + 1
		}
	}
	return schema.IDConflict, m.putSchema(x)
}

func (m *merger) addUse(u schema.Use) {
	if x := m.entry(u.ID); x != nil && x.Sum == u.Sum && schema.CheckSubject(u.Subject) == nil {
		m.putUse(u.ID, u.Subject)
	}
}

func (m *merger) addSubject(s schema.Subject) (schema.Cause, error) {
	if err := checkShape(s); err != nil {
		return schema.Unsupported, err
	}
	here, settings := m.Versions(s.Name, WithDeleted), m.Settings(s.Name)
	isOfLink := m.of.Mode == schema.MergeFollow && settings.Link == m.of.Link
	switch link := m.copyingLink(s.Name); {
	case m.of.Mode == schema.MergeRestore && len(here) > 0:
		return "", nil
	case link != "" && !isOfLink:
		return schema.VersionConflict, fmt.Errorf("link %s copies it", link)
	}
	numbers := map[int32]bool{}
	for _, v := range s.Versions {
		numbers[v.Number] = true
		if cause, err := m.checkVersion(s.Name, v, isOfLink); err != nil {
			return cause, err
		}
	}
	onlyHere := slices.DeleteFunc(here, func(v schema.Version) bool { return numbers[v.Number] || v.IsDeleted })
	if m.of.Mode == schema.MergeFollow && !isOfLink && len(onlyHere) > 0 {
		return schema.VersionConflict, fmt.Errorf("its version %d was registered here, and the source lacks it", onlyHere[0].Number)
	}
	for _, v := range s.Versions {
		m.putVersion(s.Name, v)
	}
	for _, v := range onlyHere {
		v.IsDeleted = isOfLink
		m.putVersion(s.Name, v)
	}
	m.putSettings(s.Name, m.settingsOf(s, settings, isOfLink))
	return "", nil
}

func checkShape(s schema.Subject) error {
	if s.Name != schema.Global || len(s.Versions) > 0 {
		if err := schema.CheckSubject(s.Name); err != nil {
			return err
		}
	}
	if len(s.Versions) > schema.VersionsMax {
		return fmt.Errorf("it has more than %d versions", schema.VersionsMax)
	}
	last := int32(0)
	for _, v := range s.Versions {
		if v.Number <= last || v.Number >= versionLimit {
			return errors.New("its versions do not count upwards from 1, or count too far")
		}
		last = v.Number
	}
	return cmp.Or(checkInherited(s), s.Settings.Check())
}

// checkVersion returns an error if the merged version v refers to a missing schema or conflicts with a local
// version. A mirror link may replace an unreferenced version that the link imported itself, because the source may
// have deleted and recreated the subject.
func (m *merger) checkVersion(subject string, v schema.Version, isOfLink bool) (schema.Cause, error) {
	old, isTaken := m.resolveVersion(subjectVersion{subject, v.Number})
	_, isPinned := m.Pinned(subject, v.Number)
	switch {
	case m.lacks(v.ID, v.Sum):
		return schema.Incomplete, fmt.Errorf("its version %d is id %d, which was not taken", v.Number, v.ID)
	case isTaken && old.Sum != v.Sum && (isPinned || !isOfLink):
		return schema.VersionConflict, fmt.Errorf("its version %d is id %d here, and id %d there", v.Number, old.ID, v.ID)
	}
	return "", nil
}

// settingsOf returns the settings that subject s gets in a merge. The source's global mode and IMPORT mode are not
// copied, because a migration sets those modes and they would keep producers from registering schemas afterwards. A
// global configuration that was set locally is kept.
func (m *merger) settingsOf(s schema.Subject, here schema.Settings, isOfLink bool) schema.Settings {
	next := s.Settings
	next.Link = m.of.Link
	switch {
	case s.Name == schema.Global && here.Config != (schema.Config{}) && !isOfLink:
		return here
	case s.Name == schema.Global, next.Mode == schema.Importing:
		next.Mode = here.Mode
	}
	switch m.of.Mode {
	case schema.MergeRestore:
		next.Config, next.Mode = cmp.Or(here.Config, next.Config), cmp.Or(here.Mode, next.Mode)
	case schema.MergeImport:
		next.Config, next.Mode = cmp.Or(next.Config, here.Config), cmp.Or(next.Mode, here.Mode)
	case schema.MergeFollow:
	}
	return next
}
