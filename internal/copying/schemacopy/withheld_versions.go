package schemacopy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/protocol/schema"
)

// findWithheld finds the schemas of soft-deleted versions that a registry, such as Apicurio, lists but does not
// return. It asks which versions use each known id. Each such version is searched for only once.
func (w *walker) findWithheld(ctx context.Context, known map[schema.ID]apiSchema) (hasFound bool, _ error) {
	wanted, untold := map[versionKey]bool{}, map[versionKey]bool{}
	for name, l := range w.subjects {
		for _, n := range l.withheld {
			if untold[versionKey{name, n}] = true; !w.searched[versionKey{name, n}] {
				wanted[versionKey{name, n}] = true
			}
		}
	}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(known))) {
		if len(wanted) == 0 {
			break
		}
		var uses []schema.Reference
		if err := w.ask.getIfAny(ctx, fmt.Sprint("/schemas/ids/", id, "/versions?deleted=true"), &uses); err != nil {
			return hasFound, fmt.Errorf("the soft-deleted versions of id %d cannot be read: %w", id, err)
		}
		for _, p := range uses {
			if at := (versionKey{p.Subject, p.Version}); wanted[at] {
				w.subjects[at.subject].versions[at.number], hasFound = known[id], true
				delete(wanted, at)
			}
		}
	}
	w.searched = untold
	return hasFound, nil
}
