package schemaapi

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

const (
	// pageBytes is the approximate size of one page of an export. Each item counts as itemBytes in addition to its
	// text.
	pageBytes = 1 << 20
	itemBytes = 128
)

// An export pages through these stages in order. Schemas come last and their ids are never removed, so every
// exported version has its schema even if the registry changes between pages.
const (
	ofSubjects = "subjects"
	ofUses     = "uses"
	ofSchemas  = "schemas"
)

type pageBuilder struct {
	r *request
	schema.Page
	bytes int
	added map[schema.ID]bool
}

// export returns one page of the registry's contents. The query parameter `after` is a cursor of the form
// STAGE/ID/SUBJECT.
func export(_ context.Context, r *request) (any, error) {
	e := pageBuilder{r: r, Page: schema.Page{Revision: r.Revision()}, added: map[schema.ID]bool{}}
	if e.IsUnchanged = r.query.Get("unless") == e.Revision; e.IsUnchanged {
		return e.Page, nil
	}
	stage, rest, _ := strings.Cut(cmp.Or(r.query.Get("after"), ofSubjects+"/0/"), "/")
	digits, subject, _ := strings.Cut(rest, "/")
	id, err := strconv.ParseInt(digits, 10, 32)
	switch {
	case err == nil && stage == ofSubjects:
		e.fromSubject(subject)
	case err == nil && stage == ofUses:
		e.fromUse(schema.ID(id), subject)
	case err == nil && stage == ofSchemas:
		e.fromSchema(schema.ID(id))
	default:
		return nil, schema.Errorf(schema.BadRequest, "the parameter after is not the field next of a page")
	}
	return e.Page, nil
}

// endsAt reports whether the page is full. If so, it sets the cursor of the next page to the given item.
func (e *pageBuilder) endsAt(stage string, id schema.ID, subject string) bool {
	if e.bytes >= pageBytes {
		e.Next = fmt.Sprintf("%s/%d/%s", stage, id, subject)
	}
	e.bytes += itemBytes + len(subject)
	return e.Next != ""
}

func (e *pageBuilder) fromSubject(first string) {
	for name := range e.r.NamesFrom(first) {
		if e.endsAt(ofSubjects, 0, name) {
			return
		}
		if name != schema.Global && !e.r.mayDescribe(name) {
			e.Hidden++
			continue
		}
		s := schema.Subject{Name: name, Versions: e.r.Versions(name, schemastore.WithDeleted), Settings: e.r.Settings(name)}
		s.From = e.r.SourceOf(name)
		e.Subjects = append(e.Subjects, s)
		e.bytes += itemBytes*len(s.Versions) + s.InheritedBytes()
	}
	e.fromUse(0, "")
}

func (e *pageBuilder) fromUse(id schema.ID, subject string) {
	for u := range e.r.UsesFrom(id, subject) {
		if e.endsAt(ofUses, u.ID, u.Subject) {
			return
		}
		if e.r.mayDescribe(u.Subject) {
			e.Uses = append(e.Uses, u)
		}
	}
	e.fromSchema(0)
}

func (e *pageBuilder) fromSchema(first schema.ID) {
	for id, x := range e.r.SchemasFrom(first) {
		if e.endsAt(ofSchemas, id, "") {
			return
		}
		e.add(x)
	}
}

// add adds a schema and its references to the page. References are included because one with a lower id may have
// been registered after the earlier pages were exported.
func (e *pageBuilder) add(x *schema.Schema) {
	if x == nil || e.added[x.ID] {
		return
	}
	e.added[x.ID] = true
	if _, isSeen := e.r.readableSubject(x.ID); !isSeen && !e.r.readsID(x.ID) {
		e.Hidden++
		return
	}
	for _, to := range x.References {
		e.add(e.r.Schema(to.ID))
	}
	e.Schemas = append(e.Schemas, *x)
	e.bytes += x.Size() + itemBytes*len(x.References)
}

func merge(ctx context.Context, r *request) (any, error) {
	if err := r.require(AlterCluster, ""); err != nil {
		return nil, err
	}
	var m schema.Merge
	if err := r.decode(&m); err != nil {
		return nil, err
	}
	isFollowing := m.Mode == schema.MergeFollow
	if isFollowing != (m.Link != "") || !isFollowing && m.Mode != schema.MergeRestore && m.Mode != schema.MergeImport {
		return nil, schema.Errorf(schema.BadRequest, "the manner of a merge is restore, import, or follow with a link")
	}
	if m.IsDryRun {
		return r.DryRun().Merge(&m), nil
	}
	var merged schema.MergeResult
	err := r.change(ctx, string(m.Mode), m.Link, func(c *schemastore.Change) (string, error) {
		merged = c.Merge(&m)
		return fmt.Sprintf("%s, %s", units.Plural(merged.Schemas, "schema"), units.Plural(merged.Subjects, "subject")), nil
	})
	return merged, err
}
