package schemaapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
)

// names iterates over the subjects that match the request's subjectPrefix and that the caller may describe, starting at
// `first`. It yields each with its versions in the request's scope.
func (r *request) names(first string) iter.Seq2[string, []schema.Version] {
	prefix, scope := strings.TrimPrefix(strings.TrimPrefix(r.query.Get("subjectPrefix"), ":*:"), defaultContext), r.scope()
	return func(yield func(string, []schema.Version) bool) {
		for name := range r.NamesFrom(max(prefix, first)) {
			if !strings.HasPrefix(name, prefix) {
				return
			}
			if versions := r.Versions(name, scope); len(versions) > 0 && r.mayDescribe(name) && !yield(name, versions) {
				return
			}
		}
	}
}

func listSubjects(_ context.Context, r *request) (any, error) {
	var names []string
	for name := range r.names("") {
		names = append(names, name)
	}
	if r.scope() == schemastore.OnlyDeleted {
		names = slices.DeleteFunc(names, func(name string) bool { return len(r.Versions(name, schemastore.Live)) > 0 })
	}
	return paged(r, names), nil
}

func listVersions(_ context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err != nil {
		return nil, err
	}
	var numbers []int32
	for _, v := range r.Versions(subject, r.scope()) {
		if v.IsDeleted && r.flag("deletedAsNegative") {
			v.Number = -v.Number
		}
		numbers = append(numbers, v.Number)
	}
	if len(r.Versions(subject, min(r.scope(), schemastore.WithDeleted))) == 0 {
		return nil, schemastore.NoSubject(subject)
	}
	return paged(r, numbers), nil
}

// version looks up a version of a subject. It also returns a deleted version if another schema references it,
// because clients resolve references by subject and version.
func (r *request) version(subject string, number int32, scope schemastore.Scope) (schema.Version, error) {
	v, err := r.Version(subject, number, scope)
	if pinned, is := r.Pinned(subject, number); is && err != nil {
		if deleted, err := r.Version(subject, number, schemastore.OnlyDeleted); err == nil {
			return deleted, nil
		}
		pinned.IsDeleted = true
		return pinned, nil
	}
	return v, err
}

func getVersion(ctx context.Context, r *request) (any, error) {
	subject, badName := r.name()
	number, badNumber := r.number()
	if err := cmp.Or(badName, badNumber); err != nil {
		return nil, err
	}
	if err := r.requireVersion(subject, number); err != nil {
		return nil, err
	}
	v, err := r.version(subject, number, r.scope())
	if err != nil {
		return nil, err
	}
	_, isPinned := r.Pinned(subject, number)
	r.skipConfirm = isPinned && r.Schema(v.ID) != nil
	return r.showVersion(ctx, subject, v)
}

func referencedBy(_ context.Context, r *request) (any, error) {
	subject, number, err := r.subjectVersion(Describe)
	if err != nil {
		return nil, err
	}
	v, err := r.Version(subject, number, schemastore.WithDeleted)
	return paged(r, r.Referrers(subject, v.Number)), err
}

// latestWithMetadata returns the newest version whose metadata has the requested properties. It supports the client
// setting use.latest.with.metadata.
func latestWithMetadata(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(r.Versions(subject, r.scope())) {
		var metadata struct {
			Properties map[string]string `json:"Properties"`
		}
		if x := r.Schema(v.ID); x == nil || json.Unmarshal(r.Metadata(v), &metadata) != nil {
			continue
		}
		if slices.EqualFunc(r.query["key"], r.query["value"], func(key, value string) bool { return metadata.Properties[key] == value }) {
			return r.showVersion(ctx, subject, v)
		}
	}
	return nil, r.notFound(subject)
}

// notFound returns the error for a failed search in a subject: "subject not found" if the subject has no versions,
// and otherwise "schema not found".
func (r *request) notFound(subject string) error {
	if len(r.Versions(subject, r.scope())) == 0 {
		return schemastore.NoSubject(subject)
	}
	return schema.Errorf(schema.NoSchema, "Schema not found")
}

func (r *request) deletion() (_ schemastore.Deletion, action string) {
	if r.flag("permanent") {
		return schemastore.Permanent, "purge"
	}
	return schemastore.Soft, "delete"
}

func deleteSubject(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(Delete)
	if err != nil {
		return nil, err
	}
	var numbers []int32
	how, action := r.deletion()
	err = r.change(ctx, action, subject, func(c *schemastore.Change) (_ string, err error) {
		numbers, err = c.DeleteSubject(subject, how)
		return fmt.Sprintf("all %d versions", len(numbers)), err
	})
	return numbers, err
}

func deleteVersion(ctx context.Context, r *request) (any, error) {
	subject, number, err := r.subjectVersion(Delete)
	if err != nil {
		return nil, err
	}
	how, action := r.deletion()
	err = r.change(ctx, action, subject, func(c *schemastore.Change) (_ string, err error) {
		number, err = c.DeleteVersion(subject, number, how)
		return fmt.Sprintf("version %d", number), err
	})
	return number, err
}
