package schemaapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// schemaBody is the JSON form of a schema in a request.
type schemaBody struct {
	Text       string             `json:"schema"`
	Type       schema.Type        `json:"schemaType"`
	References []schema.Reference `json:"references"`
	Metadata   json.RawMessage    `json:"metadata"`
	RuleSet    any                `json:"ruleSet"`
	TagsToAdd  any                `json:"schemaTagsToAdd"`
	ID         schema.ID          `json:"id"`
	Version    int32              `json:"version"`
}

// draft parses the schema in the request body. It also returns the version number that the body requests, or 0.
func (r *request) draft(ctx context.Context, subject string, scope schemastore.Scope) (d *schemaformats.Draft, number int32, _ error) {
	err := r.withCPUSlot(ctx, func() error {
		var in schemaBody
		if err := r.decode(&in); err != nil {
			return err
		}
		x, err := r.resolve(in)
		if err != nil {
			return err
		}
		number = max(in.Version, 0)
		if d, err = schemaformats.Read(x, r.Schema); err == nil && d.ID == 0 && d.Sum != d.ShortSum {
			d.AdoptSum(r.idByShortSum(d, subject, scope), r.Schema)
		}
		if err == nil {
			d.TolerateFlawsOf(r.latestSchema(subject), r.Schema)
		}
		return err
	})
	return d, number, err
}

// idByShortSum returns the id of an existing schema that matches the draft's ShortSum, the fingerprint that
// imported schemas have. It returns 0 if there is none, or if the subject has a version with the draft's full
// fingerprint.
func (r *request) idByShortSum(d *schemaformats.Draft, subject string, scope schemastore.Scope) schema.ID {
	if _, ok := r.LookUp(subject, d.Sum, scope); ok {
		return 0
	}
	if v, ok := r.LookUp(subject, d.ShortSum, scope); ok {
		return v.ID
	}
	if ids := r.IDsOf(d.ShortSum.GUID()); len(ids) > 0 {
		return ids[0]
	}
	return 0
}

func (r *request) resolve(in schemaBody) (schema.Schema, error) {
	x := schema.Schema{ID: max(in.ID, 0), Type: cmp.Or(in.Type, schema.Avro), Metadata: in.Metadata}
	x.Text = strings.TrimPrefix(in.Text, "\uFEFF") // Strip the byte order mark of a schema that was read from a file.
	switch {
	// Reject rule sets. If an encryption rule were silently ignored, clients would send the field as plain text.
	case !schemaformats.IsEmpty(in.RuleSet) || !schemaformats.IsEmpty(in.TagsToAdd):
		return x, schema.Errorf(schema.InvalidRuleSet, "this registry has no rule sets and adds no tags: register the schema without them")
	case strings.TrimSpace(in.Text) == "":
		return x, schema.Errorf(schema.InvalidSchema, "Empty schema")
	case len(in.References) > schema.ReferencesMax:
		return x, schema.Errorf(schema.TooLarge, "Schema is too large: it may have %d references", schema.ReferencesMax)
	}
	for _, to := range in.References {
		to.Subject = strings.TrimPrefix(to.Subject, defaultContext)
		if err := r.require(Describe, to.Subject); err != nil {
			return x, err
		}
		v, err := r.version(to.Subject, to.Version, schemastore.Live)
		if err != nil {
			return x, schema.Errorf(schema.InvalidSchema, "Invalid schema: its reference %.200q is version %d of subject %.600q, "+
				"which does not exist. Register that first", to.Name, to.Version, to.Subject)
		}
		to.Version, to.ID, to.Sum = v.Number, v.ID, v.Sum
		x.References = append(x.References, to)
	}
	return x, nil
}

func lookUp(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err != nil {
		return nil, err
	}
	if len(r.Versions(subject, r.scope())) == 0 {
		return nil, schemastore.NoSubject(subject)
	}
	d, _, err := r.draft(ctx, subject, r.scope())
	if err != nil {
		return nil, err
	}
	v, ok := r.LookUp(subject, d.Sum, r.scope())
	if !ok && d.MayBeReprint {
		if v, ok, err = r.originalOf(ctx, subject, d); err != nil {
			return nil, err
		}
	}
	if !ok {
		return nil, r.notFound(subject)
	}
	return r.showVersion(ctx, subject, v)
}

// originalOf finds the version that matches a schema that Confluent's Go client has parsed and printed again. It
// returns false unless exactly one schema id matches.
func (r *request) originalOf(ctx context.Context, subject string, d *schemaformats.Draft) (found schema.Version, ok bool, _ error) {
	for _, v := range r.Versions(subject, r.scope()) {
		x, isOriginal := r.Schema(v.ID), false
		if x == nil || x.Sum != v.Sum { // This version's schema is lost, and might be the match.
			return found, false, nil
		}
		err := r.withCPUSlot(ctx, func() (err error) {
			isOriginal, err = d.IsReprintOf(x, r.Schema)
			return err
		})
		switch {
		case err != nil, isOriginal && ok && v.ID != found.ID:
			return found, false, err
		case isOriginal:
			found, ok = r.LookUp(subject, v.Sum, r.scope())
		}
	}
	return found, ok, nil
}

func register(ctx context.Context, r *request) (any, error) {
	subject, err := r.name()
	if err == nil && !r.mayDescribe(subject) {
		err = r.require(Write, subject)
	}
	if err != nil {
		return nil, err
	}
	v, err := r.register(ctx, subject)
	for errors.Is(err, schemastore.ErrStale) { // Retry after a concurrent change. The loop ends at the latest with ctx.
		v, err = r.register(ctx, subject)
	}
	if err != nil || !r.AcceptsGUID {
		return schemaResponse{ID: v.ID}, err
	}
	out, err := r.showVersion(ctx, subject, v)
	out.Subject = ""
	return out, err
}

func (r *request) register(ctx context.Context, subject string) (v schema.Version, _ error) {
	d, number, err := r.draft(ctx, subject, schemastore.Live)
	if err != nil {
		return v, err
	}
	if known, is := r.Registered(subject, d.Sum); is && d.ID == 0 {
		return known, nil
	}
	// Check WRITE only for a new version, because serializers also register the existing shared types that they
	// import.
	if err := r.require(Write, subject); err != nil {
		return v, err
	}
	asked := schemastore.Registration{Subject: subject, Schema: d.Schema, Number: number, Compared: r.Basis(subject)}
	trial := r.DryRun()
	if v, err = trial.Register(asked); err != nil || trial.IsEmpty() {
		return v, err
	}
	if err := r.checkRegistration(ctx, d, &asked); err != nil {
		return v, err
	}
	err = r.change(ctx, "register", subject, func(c *schemastore.Change) (_ string, err error) {
		v, err = c.Register(asked)
		return fmt.Sprintf("version %d, id %d", v.Number, v.ID), err
	})
	return v, err
}

// checkRegistration performs the checks that the schema store's state machine cannot: the permission to choose an
// id, the schema's validity, and its compatibility with earlier versions.
func (r *request) checkRegistration(ctx context.Context, d *schemaformats.Draft, asked *schemastore.Registration) error {
	switch _, isVersion := r.LookUp(asked.Subject, d.Sum, schemastore.Live); {
	case d.ID != 0: // Choosing an id needs an administrator, because records may use an id that is free in this registry.
		return r.require(AlterCluster, "")
	case isVersion: // The version exists, and only its records in __schemas have to be written again.
		asked.Compared = schemastore.Basis{}
		return nil
	case d.StrictErr != nil:
		return d.StrictErr
	}
	reasons, err := r.compare(ctx, d, asked.Compared)
	if err != nil || len(reasons) == 0 {
		return err
	}
	return schema.Errorf(schema.Incompatible, "Schema being registered is incompatible with an earlier schema for subject %q, "+
		"whose level is %s: %s", asked.Subject, asked.Compared.Config.Level, strings.Join(reasons, "; "))
}

// compare checks the draft against earlier versions, newest first, and returns the reasons for the first
// incompatibility. Each comparison acquires its own CPU slot, so that other requests can run in between.
func (r *request) compare(ctx context.Context, d *schemaformats.Draft, b schemastore.Basis) (reasons []string, err error) {
	for _, older := range slices.Backward(b.Older) {
		err = r.withCPUSlot(ctx, func() (err error) {
			reasons, err = d.Compare(older, b.Config, r.Schema)
			return err
		})
		if err != nil || len(reasons) > 0 {
			break
		}
	}
	return reasons, err
}

func testCompatibility(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err != nil {
		return nil, err
	}
	d, _, err := r.draft(ctx, subject, schemastore.Live)
	if err != nil {
		return nil, err
	}
	basis := r.Basis(subject)
	switch _, isVersion := r.LookUp(subject, d.Sum, schemastore.Live); {
	case d.StrictErr != nil && !isVersion:
		return nil, d.StrictErr
	case len(r.args) > 1:
		if basis.Older, err = r.namedVersion(); err != nil {
			return nil, err
		}
	case isVersion: // A schema that is already a version of the subject counts as compatible.
		basis.Older = nil
	}
	reasons, err := r.compare(ctx, d, basis)
	verdict := map[string]any{"is_compatible": len(reasons) == 0}
	if r.flag("verbose") {
		verdict["messages"] = append([]string{}, reasons...)
	}
	if err != nil {
		return nil, err
	}
	return verdict, r.addWarnings(ctx, verdict, d, subject)
}

// namedVersion returns the version that the URL path names, as a list with one element. The list is empty for
// "latest" of a subject without versions, with which any schema is compatible.
func (r *request) namedVersion() ([]schema.Version, error) {
	subject, number, err := r.subjectVersion(Describe)
	if err != nil {
		return nil, err
	}
	v, err := r.Version(subject, number, schemastore.Live)
	switch {
	case err == nil:
		return []schema.Version{v}, nil
	case number == schema.Latest:
		return nil, nil
	}
	return nil, schemastore.NoVersion(number)
}
