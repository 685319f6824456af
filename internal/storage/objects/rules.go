package objects

import "context"

// Rules describes the settings with which a store deletes, freezes or protects objects on its own. The zero value
// describes a store without lifecycle rules, such as a directory.
type Rules struct {
	// Hazard describes the first lifecycle rule that deletes objects of the archive, or moves them to a class that
	// cannot be read at once. It is empty if no such rule is known.
	Hazard string `json:"hazard,omitzero"`
	// Unchecked says which rules or settings were not checked, and why. It is empty if all were checked.
	Unchecked string `json:"unchecked,omitzero"`
	// Unversioned is true if the store is known to keep no versions of deleted objects.
	Unversioned bool `json:"unversioned,omitzero"`
}

// RuleReader is implemented by a store that can have lifecycle rules.
type RuleReader interface {
	// Rules asks the store for its rules. An error means that the lifecycle rules were not read.
	Rules(ctx context.Context) (Rules, error)
}

// Rules implements RuleReader.
func (g *Guard) Rules(ctx context.Context) (Rules, error) {
	r, is := g.store.(RuleReader)
	if !is {
		return Rules{}, nil
	}
	return guarded(ctx, g, call{what: "read the lifecycle rules", onlyReads: true}, r.Rules)
}
