package failbacksteps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

// Schemas describes which of this cluster's schemas a failback copies to the source.
type Schemas struct {
	// IDs is the number of schema ids that the source gets.
	IDs int `json:"ids,omitzero"`
	// Left has a warning for each set of schemas that is not, or may not be, copied to the source, and for each
	// setting that stays different there.
	Left []string `json:"left,omitzero"`
}

const exportThem = "Before consumers start there, run `holdfast schema export URL` for their registry"

// failBackSchemas copies every schema id that the source lacks, because a record may use any id. It also copies the
// subjects of the failed-back topics.
func (w Failback) failBackSchemas(ctx context.Context, p *Plan, isDry bool) (out Schemas, _ error) {
	status, err := w.Link.Status(ctx)
	watch := status.Controller
	switch {
	case err != nil:
		return out, err
	// Nothing is copied if there is no topic, or if the brokers run a version without a schema registry.
	case len(p.Topics) == 0, watch != nil && watch.Schemas == nil:
		return out, nil
	case watch == nil:
		return out, errors.New("the controller has not said which schema registry the link follows")
	}
	here, err := schemacopy.Registry(w.Link.Conn.CallSchemas).Export(ctx, "")
	if err != nil {
		return out, fmt.Errorf("read the schemas here: %w", err)
	}
	if here.Hidden > 0 {
		out.Left = append(out.Left, fmt.Sprintf("%s not go back", units.PluralAs(here.Hidden,
			"subject or id here is hidden from this login, and does", "subjects or ids here are hidden from this login, and do")))
	}
	if len(here.Schemas)+len(here.Subjects) == 0 {
		return out, nil
	}
	merged, err := schema.MergeResult{}, schemacopy.ErrNoRegistry
	if watch.Schemas.URL == "" && watch.Schemas.State != mirrorcall.RegistryOff {
		var other []string
		merged, other, err = w.mergeThere(ctx, p, here.Bundle, isDry)
		out.Left = append(out.Left, other...)
	}
	switch code := schema.CodeOf(err); {
	case errors.Is(err, schemacopy.ErrNoRegistry) && len(here.Schemas) == 0:
	case errors.Is(err, schemacopy.ErrNoRegistry):
		out.Left = append(out.Left, "schemas that were registered here do not go back to this source. "+exportThem)
	case code == schema.Forbidden || code == schema.NotPermitted:
		out.Left = append(out.Left, fmt.Sprintf("the source refuses the schemas that it lacks: %v. %s", err, exportThem))
	case err != nil:
		return out, fmt.Errorf("return the schemas: %w", err)
	}
	out.IDs = merged.Schemas
	for _, o := range merged.Obstacles {
		if o.ID != 0 {
			return out, mirrorsource.Errorf(mirrorcall.SchemasRefused, "the source says: %s. Its records would be misread there", o.Text)
		}
		out.Left = append(out.Left, "the source says: "+o.Text)
	}
	return out, nil
}

// mergeThere merges the schemas into the source's registry. `other` describes the settings that stay different there.
func (w Failback) mergeThere(ctx context.Context, p *Plan, here schema.Bundle, isDry bool) (_ schema.MergeResult, other []string, _ error) {
	registry := mirrorclient.RegistryOf(w.Source, p.snapshot.status.Source)
	there, err := registry.Export(ctx, "")
	if err != nil {
		return schema.MergeResult{}, nil, err
	}
	held := schemacopy.InventoryOf(there.Bundle)
	due, subjects := held.Lacking(here), here.Subjects
	if !slices.ContainsFunc(subjects, func(s schema.Subject) bool { return s.Name == schema.Global }) {
		subjects = append(slices.Clip(subjects), schema.Subject{Name: schema.Global})
	}
	for _, s := range subjects {
		after, exists := held.Settings(s.Name)
		isChanged := s.Settings.Link == "" && !held.HasVersions(s)
		if isChanged && slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.Topic == schema.TopicOf(s.Name) }) {
			due.Subjects = append(due.Subjects, s)
			after.Config, after.Mode = cmp.Or(s.Settings.Config, after.Config), cmp.Or(s.Settings.Mode, after.Mode)
		}
		if !exists {
			continue
		}
		for _, o := range schemacopy.OtherSettings(s.Name, s.Settings, after) {
			other = append(other, fmt.Sprintf("%s is %s here and %s at the source", o.Name, o.Original, o.Copy))
		}
	}
	merged, err := registry.Merge(ctx, schema.Merge{Bundle: due, Mode: schema.MergeImport, IsDryRun: isDry})
	return merged, other, err
}
