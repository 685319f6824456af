package schemaapi

import (
	"context"
	"encoding/json"
	"iter"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/audit"
)

// schemaResponse is the JSON form of a schema in a response. Older Java clients fail on any additional field.
type schemaResponse struct {
	Subject    string             `json:"subject,omitzero"`
	Version    int32              `json:"version,omitzero"`
	ID         schema.ID          `json:"id,omitzero"`
	GUID       string             `json:"guid,omitzero"`
	Type       schema.Type        `json:"schemaType,omitzero"`
	References []schema.Reference `json:"references,omitzero"`
	Metadata   json.RawMessage    `json:"metadata,omitzero"`
	Text       string             `json:"schema,omitzero"`
	IsDeleted  bool               `json:"deleted,omitzero"`
	IsDisputed bool               `json:"disputed,omitzero"`
}

func (r *request) show(ctx context.Context, x *schema.Schema) (out schemaResponse, err error) {
	out = schemaResponse{Metadata: x.Metadata, IsDisputed: x.IsDisputed && r.AcceptsGUID}
	if x.Type != schema.Avro {
		out.Type = x.Type
	}
	if r.AcceptsGUID {
		out.GUID = x.GUID
	}
	for _, to := range x.References {
		out.References = append(out.References, schema.Reference{Name: to.Name, Subject: to.Subject, Version: to.Version})
	}
	out.Text, err = r.formatted(ctx, x)
	return out, err
}

func (r *request) showVersion(ctx context.Context, subject string, v schema.Version) (schemaResponse, error) {
	x := r.Schema(v.ID)
	if x == nil || x.Sum != v.Sum {
		return schemaResponse{},
			schema.Errorf(schema.NoSchema, "Schema %d not found: version %d of subject %q has lost it. Register it again",
				v.ID, v.Number, subject)
	}
	out, err := r.show(ctx, x)
	out.Subject, out.Version, out.ID, out.IsDeleted = subject, v.Number, v.ID, v.IsDeleted && r.AcceptsGUID
	out.Metadata = r.Metadata(v)
	return out, err
}

// textOf wraps a route handler so that the response contains only the schema text.
func textOf(whole func(context.Context, *request) (any, error)) func(context.Context, *request) (any, error) {
	return func(ctx context.Context, r *request) (any, error) {
		answer, err := whole(ctx, r)
		x, _ := answer.(schemaResponse)
		return plainText(x.Text), err
	}
}

// aclSubjectsOf iterates over the subjects whose ACLs apply to a schema id. An id that no subject uses is authorized as
// the topic __schemas.
func (r *request) aclSubjectsOf(id schema.ID) iter.Seq[string] {
	for range r.SubjectsOf(id) {
		return r.SubjectsOf(id)
	}
	return slices.Values([]string{kafka.SchemasTopic})
}

// readableSubject returns a subject that uses the schema id and that the caller may describe. The result isSeen is
// false if there is none.
func (r *request) readableSubject(id schema.ID) (subject string, isSeen bool) {
	for subject = range r.aclSubjectsOf(id) {
		if r.mayDescribe(subject) {
			return subject, true
		}
	}
	return subject, false
}

// readable returns the first of the given schemas that the caller may read, and the subject that grants the access. The
// subject is empty if the caller may read the schema only as an import.
func (r *request) readable(ids ...schema.ID) (_ *schema.Schema, subject string, _ error) {
	ids = slices.DeleteFunc(ids, func(id schema.ID) bool { return r.Schema(id) == nil })
	if len(ids) == 0 {
		return nil, "", schemastore.NoSchema(r.args[0])
	}
	id, isSeen := ids[0], false
	for i := 0; i < len(ids) && !isSeen; i++ {
		id = ids[i]
		if !r.describesUserOf(id) && r.readsIDAsImport(id) {
			return r.Schema(id), "", nil
		}
		subject, isSeen = r.readableSubject(id)
	}
	if r.require(Describe, subject) != nil { // Replace the error, because its message would reveal the subject.
		return nil, "", schema.Errorf(schema.Forbidden, "%s needs the DESCRIBE permission on the topic of a subject that has this schema",
			r.By.Principal)
	}
	return r.Schema(id), subject, nil
}

// id returns the schema id in the URL path.
func (r *request) id() schema.ID { return parseID(r.args[0]) }

// parseID returns 0, which no schema has, if the text is no valid number.
func parseID(digits string) schema.ID {
	n, err := strconv.ParseInt(digits, 10, 32)
	if err != nil {
		return 0
	}
	return schema.ID(n)
}

func schemaByID(ctx context.Context, r *request) (any, error) { return r.showFirst(ctx, r.id()) }

func schemaByGUID(ctx context.Context, r *request) (any, error) {
	r.AcceptsGUID = true
	return r.showFirst(ctx, r.IDsOf(strings.ToLower(r.args[0]))...)
}

func (r *request) showFirst(ctx context.Context, ids ...schema.ID) (any, error) {
	x, subject, err := r.readable(ids...)
	if err != nil {
		return nil, err
	}
	r.skipConfirm, r.grantingSubject = true, subject
	return r.show(ctx, x)
}

func (r *request) usesOfID() (list []schemaResponse, _ error) {
	if _, _, err := r.readable(r.id()); err != nil {
		return nil, err
	}
	for subject, v := range r.VersionsWithID(r.id(), r.scope()) {
		if r.mayDescribe(subject) {
			list = append(list, schemaResponse{Subject: subject, Version: v.Number})
		}
	}
	return list, nil
}

func versionsOfID(_ context.Context, r *request) (any, error) {
	list, err := r.usesOfID()
	return paged(r, list), err
}

func subjectsOfID(_ context.Context, r *request) (any, error) {
	list, err := r.usesOfID()
	var names []string
	for _, x := range list {
		names = append(names, x.Subject)
	}
	return paged(r, slices.Compact(names)), err
}

// listBytesMax limits the total size of the schemas in one list response.
const listBytesMax = 8 << 20

func listSchemas(ctx context.Context, r *request) (any, error) {
	type entry struct {
		subject string
		version schema.Version
	}
	if r.query.Get("ruleType") != "" { // No schema in this registry has a rule.
		return []schemaResponse{}, nil
	}
	// Finding an offset means counting all subjects before it. So Holdfast's own clients also name the page's first subject.
	page, first := r.page(), r.query.Get("fromSubject")
	if first != "" {
		page.offset = 0
	}
	var all []entry
	for name, versions := range r.names(first) {
		if r.flag("latestOnly") && len(versions) > 1 {
			versions = versions[len(versions)-1:]
		}
		for _, v := range versions {
			all = append(all, entry{name, v})
		}
		if len(all)-page.offset >= page.limit {
			break
		}
	}
	list, size := []schemaResponse{}, 0
	for _, e := range within(page, all) {
		x, err := r.showVersion(ctx, e.subject, e.version)
		if err != nil {
			return nil, err
		}
		if size += len(e.subject) + max(r.Schema(x.ID).Size(), len(x.Text)) + len(e.version.Inherited); size > listBytesMax {
			return nil, schema.Errorf(schema.TooLarge, "the list has more than %d MiB: ask with offset, and limit=%d", listBytesMax>>20,
				len(list))
		}
		list = append(list, x)
	}
	return list, nil
}

func erase(ctx context.Context, r *request) (any, error) {
	if err := r.require(AlterCluster, ""); err != nil {
		return nil, err
	}
	if strings.Count(r.args[0], ",") >= schema.EraseIDsMax {
		return nil, schema.Errorf(schema.TooLarge, "one request erases at most %d ids", schema.EraseIDsMax)
	}
	var ids []schema.ID
	for digits := range strings.SplitSeq(r.args[0], ",") {
		ids = append(ids, parseID(digits))
	}
	err := r.Erase(ctx, ids, r.By.Principal, r.query.Get("reason"))
	r.audit(audit.Change{Action: "erase", Name: r.args[0], Detail: r.query.Get("reason")}, err)
	return ids[0], err
}
