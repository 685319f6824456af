package schemaapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// schemaBody is the JSON form of a schema in a request.
type schemaBody struct {
	Text           string             `json:"schema"`
	Type           schema.Type        `json:"schemaType"`
	References     []schema.Reference `json:"references"`
	Metadata       json.RawMessage    `json:"metadata"`
	RuleSet        any                `json:"ruleSet"`
	TagsToAdd      any                `json:"schemaTagsToAdd"`
	TagsToRemove   any                `json:"schemaTagsToRemove"`
	PropagatesTags bool               `json:"propagateSchemaTags"`
	ID             schema.ID          `json:"id"`
	Version        int32              `json:"version"`
}

// draft is the parsed schema of a request.
type draft struct {
	*schemaformats.Draft
	number int32 // number is the version that the body asks for: a number, schema.Latest, or 0 for any.
}

// draft parses the schema in the request body. `versions` are the versions among which the caller will search for it.
func (r *request) draft(ctx context.Context, versions []schema.Version) (d draft, _ error) {
	body := bodyKey(sha256.Sum256(r.Body))
	sent, err := parseOnce(ctx, &r.s.parsed, r.s.decodeSlots, body, r.decodeSchema)
	if err == nil {
		d.number = sent.number
		sent.References, err = r.resolve(sent.References)
	}
	if err == nil {
		d.Draft, err = r.read(ctx, body, sent.Schema)
	}
	if err != nil || d.ID != 0 || d.Sum == d.ShortSum {
		return d, err
	}
	// The schema has proto2 groups. It takes the short sum of a stored schema that has its groups in the same places.
	if stored := r.Schema(r.idByShortSum(d.Draft, versions)); stored != nil {
		switch sum, err := r.bareSum(ctx, stored, schemaformats.AsRegistered); {
		case schema.CodeOf(err) == schema.Unavailable:
			return d, err
		case err == nil && sum == d.BareSum:
			d.Sum = stored.Sum
		}
	}
	return d, nil
}

// idByShortSum returns the id of an existing schema that matches the draft's ShortSum, the fingerprint that
// imported schemas have. It returns 0 if there is none, or if one of the versions has the draft's full fingerprint.
func (r *request) idByShortSum(d *schemaformats.Draft, versions []schema.Version) schema.ID {
	if _, ok := schemastore.Newest(versions, d.Sum); ok {
		return 0
	}
	if v, ok := schemastore.Newest(versions, d.ShortSum); ok {
		return v.ID
	}
	if ids := r.IDsOf(d.ShortSum.GUID()); len(ids) > 0 {
		return ids[0]
	}
	return 0
}

// sentSchema is the decoded schema of a request, before its references are resolved.
type sentSchema struct {
	schema.Schema
	number int32
}

// decodeSchema decodes the request body, and also returns the size of the result. The result depends only on the body.
func (r *request) decodeSchema() (_ sentSchema, bytes int, _ error) {
	var in schemaBody
	if err := r.decode(&in); err != nil {
		return sentSchema{}, 0, err
	}
	x := schema.Schema{ID: max(in.ID, 0), Type: cmp.Or(in.Type, schema.Avro), Metadata: in.Metadata, References: in.References}
	x.Text = strings.TrimPrefix(in.Text, "\uFEFF") // Strip the byte order mark of a schema that was read from a file.
	return sentSchema{x, in.Version}, len(r.Body) + parseEntryBytes*len(x.References), in.check()
}

func (in *schemaBody) check() error {
	switch {
	// Reject rule sets. If an encryption rule were silently ignored, clients would send the field as plain text.
	case !schemaformats.IsEmpty(in.RuleSet), !schemaformats.IsEmpty(in.TagsToAdd), !schemaformats.IsEmpty(in.TagsToRemove),
		in.PropagatesTags:
		return schema.Errorf(schema.InvalidRuleSet, "this registry has no rule sets, and does not add, remove or propagate schema "+
			"tags: register the schema without them")
	case in.Version < schema.Latest:
		return schema.Errorf(schema.InvalidVersion, "%d is no version: expected a positive number, or -1 for the latest", in.Version)
	case strings.TrimSpace(in.Text) == "":
		return schema.Errorf(schema.InvalidSchema, "Empty schema")
	case len(in.References) > schema.ReferencesMax:
		return schema.Errorf(schema.TooLarge, "Schema is too large: it may have %d references", schema.ReferencesMax)
	}
	return nil
}

// resolve checks that the caller may read the referenced versions, and returns a copy of the references with the ids and
// sums filled in.
func (r *request) resolve(references []schema.Reference) (resolved []schema.Reference, _ error) {
	for _, to := range references {
		to.Subject = strings.TrimPrefix(to.Subject, defaultContext)
		if err := r.requireVersion(to.Subject, to.Version); err != nil {
			return nil, err
		}
		v, err := r.version(to.Subject, to.Version, schemastore.Live)
		if err != nil {
			return nil, schema.Errorf(schema.InvalidSchema, "Invalid schema: its reference %.200q is version %d of subject %.600q, "+
				"which does not exist. Register that first", to.Name, to.Version, to.Subject)
		}
		to.Version, to.ID, to.Sum = v.Number, v.ID, v.Sum
		resolved = append(resolved, to)
	}
	return resolved, nil
}
