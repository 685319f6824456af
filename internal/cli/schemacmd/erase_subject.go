package schemacmd

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/schema"
)

// subjectErasure is the plan, and then the result, of `schema erase --subject`.
type subjectErasure struct {
	Subject string            `json:"subject"`
	IDs     []schema.StoredID `json:"ids"`
	Reason  string            `json:"reason"`
	IsDry   bool              `json:"dry_run"`
	Cluster string            `json:"cluster"`
}

var keptTexts = map[schema.KeptBecause]string{
	schema.KeptVersion:    "keep: a version has it",
	schema.KeptShared:     "keep: another subject has or had it",
	schema.KeptReferenced: "keep: another schema refers to it",
}

func (a *app) eraseSubject(ctx context.Context, e subjectErasure, yes bool) error {
	e.Cluster = a.Target
	if err := a.registry().Get(ctx, schema.StoredIDsRoute+url.PathEscape(e.Subject), &e.IDs); err != nil {
		return fmt.Errorf("list the ids of subject %q: %w", e.Subject, err)
	}
	if e.IsDry {
		return a.Show(e, e.writePlan)
	}
	if err := a.Preview(yes, e.writePlan); err != nil {
		return err
	}
	ids, _ := e.erasable()
	if len(ids) == 0 {
		return failure.WithFix(fmt.Errorf("no schema of subject %q can be erased", e.Subject),
			"The list of ids, which --dry-run also shows, says why.")
	}
	what := display.Clean(fmt.Sprintf("%s of subject %s on %s", units.Plural(len(ids), "schema"), e.Subject, e.Cluster))
	if err := a.Confirm(yes, "Erase "+what+"? Records with these ids become unreadable."); err != nil {
		return err
	}
	erased := 0
	for batch := range slices.Chunk(ids, schema.EraseIDsMax) {
		target := schema.EraseRoute + display.Joined(batch, ",") + "?reason=" + url.QueryEscape(e.Reason)
		if err := a.registry().Do(ctx, http.MethodDelete, target, nil, new(any)); err != nil {
			return fmt.Errorf("erase %s, after %d of them: %w", what, erased, err)
		}
		erased += len(batch)
	}
	return a.Show(e, func(p *connect.Page, _ bool) { p.Line("erased %s", what) })
}

func (e *subjectErasure) erasable() (ids []int32, bytes int64) {
	for _, x := range e.IDs {
		if x.Kept == "" {
			ids = append(ids, int32(x.ID))
			bytes += x.Bytes
		}
	}
	return ids, bytes
}

func (e *subjectErasure) writePlan(p *connect.Page, _ bool) {
	var rows [][]any
	for _, x := range e.IDs {
		action := "erase"
		if x.Kept != "" {
			action = keptTexts[x.Kept]
		}
		rows = append(rows, []any{int32(x.ID), units.Size(x.Bytes), action})
	}
	p.Grid([]any{"ID", "SIZE", "ACTION"}, rows)
	ids, bytes := e.erasable()
	p.Line("%d of %s can be erased (%s). Records with an erased id become unreadable.", len(ids), units.Plural(len(e.IDs), "schema"),
		units.Size(bytes))
	if slices.ContainsFunc(e.IDs, func(x schema.StoredID) bool { return x.Kept == schema.KeptVersion }) {
		p.Line("To erase a version's schema, first delete the version permanently; `%s` names them all.",
			shell.Holdfast("schema delete", e.Subject).With("--permanent", "--dry-run"))
	}
}
