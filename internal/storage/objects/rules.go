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
	// Fee says why objects of the archive are in a storage class with retrieval fees. It is empty if none are known to be.
	Fee string `json:"fee,omitzero"`
	// Expiry says when the credentials expire, if that is soon.
	Expiry string `json:"expiry,omitzero"`
}

// These texts follow Rules.Fee and Rules.Expiry in a warning.
const (
	FeeAdvice = "Each scrub downloads the whole archive, which can cost more than the class saves. Raise archive.scrub.interval.ms, " +
		"or use a class without retrieval fees."
	ExpiryAdvice = "Give every broker and controller a new token, or backups and reads of evicted records will fail."
)

// RuleReader is implemented by a store that can have lifecycle rules.
type RuleReader interface {
	// Rules asks the store for the rules that concern the archive with the given id, or any archive if the id is empty.
	// An error means that the lifecycle rules were not read; Unversioned may be set even then.
	Rules(ctx context.Context, archive string) (Rules, error)
}

// Rules implements RuleReader.
func (g *Guard) Rules(ctx context.Context, archive string) (Rules, error) {
	r, is := g.store.(RuleReader)
	if !is {
		return Rules{}, nil
	}
	return guarded(ctx, g, call{what: "read the lifecycle rules", onlyReads: true}, func(ctx context.Context) (Rules, error) {
		return r.Rules(ctx, archive)
	})
}
