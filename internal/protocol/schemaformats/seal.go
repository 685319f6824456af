package schemaformats

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/protocol/schema"
)

// Seal prepares a bundle from an external source for a merge. It parses every schema, and fills in all sums and the
// ids of references. A schema that cannot be accepted is left out and reported as an obstacle. Its subject keeps
// the remaining versions.
func Seal(b schema.Bundle) (schema.Bundle, []schema.Obstacle) { return SealIncremental(b, nil) }

// SealIncremental is like Seal, but does not parse the schemas in `sealed` again, which an earlier call has
// returned. It is for a bundle that has grown since that call.
func SealIncremental(b schema.Bundle, sealed []schema.Schema) (schema.Bundle, []schema.Obstacle) {
	s := sealer{given: map[schema.ID]*schema.Schema{}, sealed: map[schema.ID]*schema.Schema{}, ids: map[subjectVersion]schema.ID{}}
	s.out.Schemas = slices.Clone(sealed)
	for i, x := range sealed {
		s.sealed[x.ID] = &sealed[i]
	}
	for _, subject := range b.Subjects {
		for _, v := range subject.Versions {
			s.ids[subjectVersion{subject.Name, v.Number}] = v.ID
		}
	}
	for i, x := range b.Schemas {
		if first := s.given[x.ID]; first != nil && (first.Text != x.Text || !slices.Equal(first.References, x.References)) {
			s.sealed[x.ID] = nil
			s.refuse(x.ID, errors.New("the source has two schemas for it"))
		}
		s.given[x.ID] = &b.Schemas[i]
	}
	for _, x := range b.Schemas {
		s.seal(x.ID, 0)
	}
	for _, subject := range b.Subjects {
		s.addSubject(subject)
	}
	for _, u := range b.Uses {
		if x := s.sealed[u.ID]; x != nil {
			s.out.Uses = append(s.out.Uses, schema.Use{ID: u.ID, Sum: x.Sum, Subject: u.Subject})
		}
	}
	return s.out, s.obstacles
}

type subjectVersion struct {
	subject string
	version int32
}

type sealer struct {
	given map[schema.ID]*schema.Schema
	ids   map[subjectVersion]schema.ID
	// sealed holds the processed schemas. A nil entry marks a schema that is still in progress or was rejected.
	sealed    map[schema.ID]*schema.Schema
	out       schema.Bundle
	obstacles []schema.Obstacle
}

func (s *sealer) refuse(id schema.ID, err error) {
	text := fmt.Sprintf("id %d cannot be taken: %v", id, err)
	s.obstacles = append(s.obstacles, schema.Obstacle{Cause: schema.Unsupported, ID: id, Text: text})
}

func (s *sealer) seal(id schema.ID, depth int) *schema.Schema {
	if x, isSeen := s.sealed[id]; isSeen || depth > schema.ReferencesMax {
		return x
	}
	s.sealed[id] = nil
	x, err := s.read(s.given[id], depth)
	if err != nil {
		s.refuse(id, err)
		return nil
	}
	s.sealed[id] = x
	s.out.Schemas = append(s.out.Schemas, *x)
	return x
}

func (s *sealer) read(given *schema.Schema, depth int) (*schema.Schema, error) {
	switch {
	case given == nil:
		return nil, errors.New("the source names it, but lacks its schema")
	case given.IsErased:
		return given, nil
	}
	x := *given
	x.Type, x.References = cmp.Or(x.Type, schema.Avro), slices.Clone(x.References)
	for i := range x.References {
		r := &x.References[i]
		if r.ID = cmp.Or(r.ID, s.ids[subjectVersion{r.Subject, r.Version}]); r.ID == 0 {
			continue // Read reports the missing reference.
		}
		if target := s.seal(r.ID, depth+1); target != nil {
			r.Sum = target.Sum
		}
	}
	d, err := Read(x, func(id schema.ID) *schema.Schema { return s.sealed[id] })
	if err != nil {
		return nil, err
	}
	x = d.Schema // Copy the schema, so that its parsed form is not retained.
	return &x, nil
}

func (s *sealer) addSubject(subject schema.Subject) {
	var versions []schema.Version
	for _, v := range subject.Versions {
		if x := s.seal(v.ID, 0); x != nil {
			v.Sum = x.Sum
			versions = append(versions, v)
		}
	}
	slices.SortFunc(versions, func(a, b schema.Version) int { return cmp.Compare(a.Number, b.Number) })
	subject.Versions = versions
	s.out.Subjects = append(s.out.Subjects, subject)
}
