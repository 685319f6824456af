package schemaapi

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
)

// A client cannot use a schema without the schema's imports. So a caller who may read a schema may also read the exact
// versions that the schema references, directly or indirectly, unless a DENY ACL covers their subject. This permission
// is not enough to register a new reference.

// describeRight returns what the ACLs say about describing the subject. The result is kept for the request.
func (r *request) describeRight(subject string) Right {
	if r.By.IsBroker {
		return Allowed
	}
	right, isKnown := r.rights[subject]
	if !isKnown {
		if r.rights == nil {
			r.rights = map[string]Right{}
		}
		right = r.s.o.Authorizer.DescribeRight(r.By, subject)
		r.rights[subject] = right
	}
	return right
}

// readsAsImport reports whether the caller, who has no ACL for the subject, may read the version because a schema that
// the caller may read references it.
func (r *request) readsAsImport(subject string, number int32) bool {
	if r.describeRight(subject) != NotAllowed {
		return false
	}
	r.confirmsDenial = true
	for id := range r.PinnedBy(subject, number) {
		if r.readsID(id) {
			return true
		}
	}
	return false
}

// readsID reports whether the ACLs let the caller read the schema, through a subject or as an import. The result is
// kept for the request, so that the search visits each schema once.
func (r *request) readsID(id schema.ID) bool {
	if r.readIDs == nil {
		r.readIDs = map[schema.ID]bool{}
	}
	reads, isKnown := r.readIDs[id]
	if !isKnown {
		r.readIDs[id] = false // This ends the search even if a merge has stored a cycle of references.
		reads = r.describesUserOf(id) || r.readsIDAsImport(id)
		r.readIDs[id] = reads
	}
	return reads
}

func (r *request) describesUserOf(id schema.ID) bool {
	for subject := range r.aclSubjectsOf(id) {
		if r.describeRight(subject) == Allowed {
			return true
		}
	}
	return false
}

// readsIDAsImport reports whether a schema that the caller may read references the schema `id`.
func (r *request) readsIDAsImport(id schema.ID) bool {
	r.confirmsDenial = true
	for subject, by := range r.Importers(id) {
		if r.describeRight(subject) != Denied && r.readsID(by) {
			return true
		}
	}
	return false
}

// requireVersion returns an error if the caller may not read the subject's version. `number` may be schema.Latest,
// which no reference has.
func (r *request) requireVersion(subject string, number int32) error {
	if r.readsAsImport(subject, number) {
		return nil
	}
	return r.require(Describe, subject)
}

// requireReferences returns an error if the caller may not create the references of the schema.
func (r *request) requireReferences(x *schema.Schema) error {
	for _, to := range x.References {
		if err := r.require(Describe, to.Subject); err != nil {
			return schema.Errorf(schema.Forbidden, "%v, because the new version refers to that subject", err)
		}
	}
	return nil
}

// requireImports returns an error unless the caller, who may read x, may also read every schema that x references,
// directly or indirectly. `seen` holds the schemas whose references were already checked.
func (r *request) requireImports(x *schema.Schema, seen map[schema.ID]bool) error {
	seen[x.ID] = true
	for _, to := range x.References {
		if r.describeRight(to.Subject) == Denied {
			if err := r.require(Describe, to.Subject); err != nil {
				return schema.Errorf(schema.Forbidden, "%v, because the schema refers to that subject", err)
			}
		}
		target := r.Schema(to.ID)
		if target == nil || target.Sum != to.Sum {
			r.skipConfirm = false // A deposed leader may not know that the import was registered again.
			return schema.Errorf(schema.NoSchema, "Schema %d not found: version %d of subject %q has lost it. Register it again",
				to.ID, to.Version, to.Subject)
		}
		if !seen[to.ID] {
			if err := r.requireImports(target, seen); err != nil {
				return err
			}
		}
	}
	return nil
}

// findImport looks the request's schema up among the versions that the caller may read only as imports. The caller
// learns nothing about the subject's other versions.
func (r *request) findImport(ctx context.Context, subject string, p purpose) (_ schema.Version, ok bool, _ error) {
	if r.describeRight(subject) != NotAllowed {
		return schema.Version{}, false, nil
	}
	r.confirmsDenial = true
	scope := schemastore.Live
	if p == toLookUp {
		scope = r.scope()
	}
	imports := slices.DeleteFunc(r.Versions(subject, scope), func(v schema.Version) bool { return !r.readsAsImport(subject, v.Number) })
	if len(imports) == 0 {
		return schema.Version{}, false, nil
	}
	d, err := r.draft(ctx, imports)
	if err != nil {
		return schema.Version{}, false, err
	}
	found, err := r.find(ctx, d.Draft, imports, p)
	if len(found) != 1 || p == toRegister && (d.ID != 0 || d.number != 0) {
		return schema.Version{}, false, err
	}
	return found[0], true, nil
}
