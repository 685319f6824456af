package failbacksteps

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorclient"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// Schemas describes which of this cluster's schemas a failback copies to the source.
type Schemas struct {
	// IDs is the number of schema ids that the source gets.
	IDs int `json:"ids,omitzero"`
	// Left has a warning for each set of schemas that is not, or may not be, copied to the source.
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
		out.Left = append(out.Left, fmt.Sprintf("%d subjects or ids here are hidden from this login, and do not go back", here.Hidden))
	}
	if len(here.Schemas) == 0 {
		return out, nil
	}
	merged, err := schema.MergeResult{}, schemacopy.ErrNoRegistry
	if watch.Schemas.URL == "" && watch.Schemas.State != mirrorcall.RegistryOff {
		merged, err = w.mergeThere(ctx, p, here.Bundle, isDry)
	}
	switch code := schema.CodeOf(err); {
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

func (w Failback) mergeThere(ctx context.Context, p *Plan, here schema.Bundle, isDry bool) (schema.MergeResult, error) {
	registry := mirrorclient.RegistryOf(w.Source, p.snapshot.status.Source)
	there, err := registry.Export(ctx, "")
	if err != nil {
		return schema.MergeResult{}, err
	}
	held := schemacopy.InventoryOf(there.Bundle)
	due := held.Lacking(here)
	for _, s := range here.Subjects {
		isChanged := s.Settings.Link == "" && !held.HasVersions(s)
		if isChanged && slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.Topic == schema.TopicOf(s.Name) }) {
			due.Subjects = append(due.Subjects, s)
		}
	}
	return registry.Merge(ctx, schema.Merge{Bundle: due, Mode: schema.MergeImport, IsDryRun: isDry})
}
