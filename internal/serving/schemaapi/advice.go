package schemaapi

import (
	"context"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// latestSchema returns the schema of a subject's latest version, or nil if there is none.
func (r *request) latestSchema(subject string) *schema.Schema {
	v, err := r.Version(subject, schema.Latest, schemastore.Live)
	if err != nil {
		return nil
	}
	return r.Schema(v.ID)
}

// addWarnings adds the draft's warnings to the response of a compatibility test. It does so only for a request with
// the parameter warnings=true, because some of Confluent's clients fail on a field that they do not know.
func (r *request) addWarnings(ctx context.Context, verdict map[string]any, d *schemaformats.Draft, subject string) error {
	if !r.flag("warnings") {
		return nil
	}
	return withSlot(ctx, r.s.cpuSlots, func() error {
		verdict["warnings"] = append([]string{}, d.Warnings(r.latestSchema(subject), r.Basis(subject).Config.Level, r.Schema)...)
		return nil
	})
}
