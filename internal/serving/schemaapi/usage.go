package schemaapi

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
)

func subjectSizes(ctx context.Context, r *request) (any, error) {
	var list []schema.SubjectSize
	err := withSlot(ctx, r.s.cpuSlots, func() error {
		list = slices.DeleteFunc(r.SubjectSizes(), func(x schema.SubjectSize) bool { return !r.mayDescribe(x.Subject) })
		return nil
	})
	return paged(r, list), err
}

func storedIDs(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err != nil {
		return nil, err
	}
	var list []schema.StoredID
	err = withSlot(ctx, r.s.cpuSlots, func() error {
		list = r.StoredIDs(subject)
		return nil
	})
	if err == nil && len(list) == 0 {
		err = schemastore.NoSubject(subject)
	}
	return list, err
}
