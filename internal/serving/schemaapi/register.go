package schemaapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

func register(ctx context.Context, r *request) (any, error) {
	subject, err := r.name()
	if err != nil {
		return nil, err
	}
	ctx = r.timeWork(ctx)
	// Serializers also register the existing shared types that they import.
	v, isImport, err := r.findImport(ctx, subject, toRegister)
	if err == nil && !isImport && !r.mayDescribe(subject) {
		err = r.require(Write, subject)
	}
	if err == nil && !isImport {
		v, err = r.register(ctx, subject)
	}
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
	d, err := r.draft(ctx, r.Versions(subject, schemastore.Live))
	if err != nil {
		return v, err
	}
	if err := r.checkFormat(d.Type); err != nil {
		return v, err
	}
	candidates := r.Candidates(subject, d.number)
	if d.ID == 0 {
		switch found, err := r.find(ctx, d.Draft, candidates, toRegister); {
		case err != nil:
			return v, err
		case len(found) == 1 && r.IsIntact(subject, found[0]):
			return found[0], nil
		}
	}
	// Check WRITE only for a new version, because a producer may register a schema that it can only read.
	if err := r.require(Write, subject); err != nil {
		return v, err
	}
	_, isVersion := schemastore.Newest(candidates, d.Sum)
	if !isVersion {
		if err := r.requireReferences(&d.Schema); err != nil {
			return v, err
		}
	}
	asked := schemastore.Registration{Subject: subject, Schema: d.Schema, Number: d.number, Compared: r.Basis(subject)}
	trial := r.DryRun()
	if v, err = trial.Register(asked); err != nil || trial.IsEmpty() {
		return v, err
	}
	if err := r.checkRegistration(ctx, d.Draft, &asked, isVersion); err != nil {
		return v, err
	}
	err = r.change(ctx, "register", subject, func(c *schemastore.Change) (_ string, err error) {
		if !isVersion {
			c.Admit = r.chargeQuotas
		}
		v, err = c.Register(asked)
		return fmt.Sprintf("version %d, id %d", v.Number, v.ID), err
	})
	return v, err
}

// checkRegistration performs the checks that the schema store's state machine cannot: the permission to choose an
// id, the schema's validity, and its compatibility with earlier versions.
func (r *request) checkRegistration(ctx context.Context, d *schemaformats.Draft, asked *schemastore.Registration, isVersion bool) error {
	switch {
	case d.ID != 0: // Choosing an id needs an administrator, because records may use an id that is free in this registry.
		return r.require(AlterCluster, "")
	case isVersion: // The version exists, and only its records in __schemas have to be written again.
		asked.Compared = schemastore.Basis{}
		return nil
	}
	if err := r.checkValid(ctx, d, asked.Subject); err != nil {
		return err
	}
	reasons, err := r.compare(ctx, d, asked.Compared)
	if err != nil || len(reasons) == 0 {
		return err
	}
	return schema.Errorf(schema.Incompatible, "Schema being registered is incompatible with an earlier schema for subject %q, "+
		"whose level is %s: %s", asked.Subject, asked.Compared.Config.Level, strings.Join(reasons, "; "))
}

// checkValid returns an error if the draft is not valid as the subject's next version.
func (r *request) checkValid(ctx context.Context, d *schemaformats.Draft, subject string) error {
	if d.StrictErr == nil {
		return nil
	}
	return withSlot(ctx, r.s.cpuSlots, func() error {
		d.TolerateFlawsOf(r.latestSchema(subject), r.Schema)
		return d.StrictErr
	})
}

// compare checks the draft against earlier versions, newest first, and returns the reasons for the first
// incompatibility. Each comparison acquires its own CPU slot, so that other requests can run in between.
func (r *request) compare(ctx context.Context, d *schemaformats.Draft, b schemastore.Basis) (reasons []string, err error) {
	for _, older := range slices.Backward(b.Older) {
		err = withSlot(ctx, r.s.cpuSlots, func() (err error) {
			reasons, err = d.Compare(older, b.Config, r.Schema)
			return err
		})
		if err != nil || len(reasons) > 0 {
			break
		}
	}
	return reasons, err
}

// testCompatibility answers whether the schema is safe to deploy. A schema that is already an older version of the
// subject is compared like a new one, because it may be unable to read the records of later versions.
func testCompatibility(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err != nil {
		return nil, err
	}
	versions := r.Versions(subject, schemastore.Live)
	d, err := r.draft(ctx, versions)
	if err != nil {
		return nil, err
	}
	found, err := r.find(ctx, d.Draft, versions, toRegister)
	if err == nil && len(found) != 1 {
		err = cmp.Or(r.checkValid(ctx, d.Draft, subject), r.CheckReferences(d.References))
	}
	basis := r.Basis(subject)
	if err == nil && len(r.args) > 1 {
		basis.Older, err = r.namedVersion()
	}
	if err != nil {
		return nil, err
	}
	basis.Older = slices.DeleteFunc(basis.Older, func(v schema.Version) bool { return len(found) == 1 && v.ID == found[0].ID })
	reasons, err := r.compare(ctx, d.Draft, basis)
	verdict := map[string]any{"is_compatible": len(reasons) == 0}
	if r.flag("verbose") {
		verdict["messages"] = append([]string{}, reasons...)
	}
	if err != nil {
		return nil, err
	}
	return verdict, r.addWarnings(ctx, verdict, d.Draft, subject)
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
