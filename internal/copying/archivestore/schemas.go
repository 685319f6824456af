package archivestore

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/schema"
)

// schemasBytesMax limits the schemas that are read from a restore point. It is twice the schema registry's own
// limit, so only a forged point can reach it.
const schemasBytesMax = 512 << 20

// Schemas replays the schema registry's topic from the restore point, and returns the registry's contents in a form
// that can be merged into another registry. The result is empty if the point has no registry topic.
func (c *ChosenPoint) Schemas(ctx context.Context) (schema.Bundle, error) {
	t := c.Registry()
	if t == nil {
		return schema.Bundle{}, nil
	}
	part, cursor, m := t.Partition(0), c.Archive.Cursor(t, 0).Rebuilding(c.ID, func(error) {}), schemastore.New()
	for at := part.From; at < part.To; {
		piece, err := cursor.ReadAhead(ctx, at, verifyBytes)
		if err == nil {
			err = replay(m, piece.Batches)
		}
		if err != nil {
			return schema.Bundle{}, fmt.Errorf("read the schemas of point %s: %w", c.ID, err)
		}
		at = piece.End
	}
	return bundleOf(m.Replayed()), nil
}

func replay(m *schemastore.Machine, batches []byte) error {
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		batch := batches[:h.Size()] // A Cursor returns only whole batches.
		if batches = batches[h.Size():]; h.IsEmpty() || h.Attributes.Control() {
			continue
		}
		if err := record.Verify(batch); err != nil {
			return err
		}
		err = record.Iterate(batch, schemasBytesMax, func(x record.Record) error {
			if _, bytes := m.Replayed().Size(); bytes > schemasBytesMax {
				return fmt.Errorf("they have more than %d MiB", schemasBytesMax>>20)
			}
			return m.Replay(effect.Stored{Record: effect.Record{Key: x.Key, Value: x.Value}, Offset: x.Offset})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// bundleOf exports the registry state, with each schema placed after the schemas that it references.
func bundleOf(s *schemastore.State) schema.Bundle {
	b, added := schema.Bundle{Uses: slices.Collect(s.UsesFrom(0, ""))}, map[schema.ID]bool{}
	var add func(*schema.Schema)
	add = func(x *schema.Schema) {
		if x == nil || added[x.ID] {
			return
		}
		added[x.ID] = true
		for _, to := range x.References {
			add(s.Schema(to.ID))
		}
		b.Schemas = append(b.Schemas, *x)
	}
	for _, x := range s.SchemasFrom(0) {
		add(x)
	}
	for name := range s.NamesFrom("") {
		versions := s.Versions(name, schemastore.WithDeleted)
		b.Subjects = append(b.Subjects, schema.Subject{Name: name, Versions: versions, Settings: s.Settings(name)})
	}
	return b
}
