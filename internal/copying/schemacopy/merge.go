package schemacopy

import (
	"context"
	"net/http"

	"holdfast/internal/protocol/schema"
)

// Merge splits a bundle into requests of about pieceBytes each, or of a single larger item. Each item counts as
// itemBytes plus the size of its texts.
const (
	pieceBytes = 512 << 10
	itemBytes  = 256
)

// Merge adds a bundle of any size to a Holdfast registry, in several requests if needed. After an error part of the
// bundle may have been added; repeating the call is safe.
func (ask Registry) Merge(ctx context.Context, m schema.Merge) (all schema.MergeResult, _ error) {
	for _, m.Bundle = range piecesOf(m.Bundle) {
		var merged schema.MergeResult
		if err := ask.Do(ctx, http.MethodPost, schema.MergeRoute, m, &merged); err != nil {
			return all, err
		}
		all.Schemas += merged.Schemas
		all.Subjects += merged.Subjects
		all.Obstacles = append(all.Obstacles, merged.Obstacles...)
	}
	return all, nil
}

func piecesOf(b schema.Bundle) (pieces []schema.Bundle) {
	filled := pieceBytes
	withRoom := func(size int) *schema.Bundle {
		if filled += size; filled > pieceBytes {
			pieces, filled = append(pieces, schema.Bundle{}), size
		}
		return &pieces[len(pieces)-1]
	}
	for _, x := range b.Schemas {
		p := withRoom(x.Size() + itemBytes*(1+len(x.References)))
		p.Schemas = append(p.Schemas, x)
	}
	for _, u := range b.Uses {
		p := withRoom(itemBytes + len(u.Subject))
		p.Uses = append(p.Uses, u)
	}
	for _, s := range b.Subjects {
		p := withRoom((itemBytes+len(s.Name))*(1+len(s.Versions)) + s.InheritedBytes())
		p.Subjects = append(p.Subjects, s)
	}
	return pieces
}
