package schemacmd

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/schema"
)

const deleteLong = `Delete a subject with its settings, or one version. New schemas are no longer compared with it, and
producers that do not register their schema no longer find it.

A soft deletion leaves the version in "schema list --deleted", and --permanent removes it there,
too. Records stay readable in both cases: only "holdfast schema erase" takes an id's schema away.`

// allVersions is the version number that selects the whole subject for deletion.
const allVersions int32 = 0

type deletion struct {
	Subject     string  `json:"subject"`
	Versions    []int32 `json:"versions"`
	IsPermanent bool    `json:"permanent"`
	IsDry       bool    `json:"dry_run"`
	Cluster     string  `json:"cluster"`

	number int32
}

func (a *app) deleteCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "delete SUBJECT", Aliases: []string{"rm"}, Short: "Delete a subject or a version; records stay readable",
		Long: deleteLong, Args: command.ArgRange(1, 1),
		Example: "  holdfast schema delete orders-value --version 3\n  holdfast schema delete orders-value --permanent --yes"}
	var d deletion
	version := cmd.Flags().String("version", "", "only this version: a number, or latest")
	cmd.Flags().BoolVar(&d.IsPermanent, "permanent", false, "also remove it from the deleted ones")
	cmd.Flags().BoolVar(&d.IsDry, "dry-run", false, "name the versions, and change nothing")
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	return a.withFlags(cmd, func(args []string) (err error) {
		if d.Subject, err = subjectOf(args); err == nil && cmd.Flags().Changed("version") {
			d.number, err = schemainfo.ParseVersion(*version)
		}
		if err != nil {
			return err
		}
		return a.withCluster(cmd, func(ctx context.Context) error { return a.delete(ctx, d, *yes) })
	})
}

func (a *app) delete(ctx context.Context, d deletion, yes bool) error {
	d.Cluster = a.Target
	if err := d.choose(ctx, a.registry()); err != nil {
		return err
	}
	if d.IsDry {
		return a.Show(d, func(p *connect.Page, _ bool) { p.Line("would delete %s", d.text()) })
	}
	if err := a.Confirm(yes, display.Clean("Delete "+d.text()+"?")); err != nil {
		return err
	}
	err := d.send(ctx, a.registry(), "")
	if code := schema.CodeOf(err); d.IsPermanent && (err == nil || code == schema.SubjectDeleted || code == schema.VersionDeleted) {
		err = d.send(ctx, a.registry(), "?permanent=true")
	}
	if err != nil {
		return fmt.Errorf("delete %s: %w", d.text(), err)
	}
	return a.Show(d, func(p *connect.Page, _ bool) { p.Line("deleted %s", d.text()) })
}

// choose sets d.Versions to the versions to delete. It resolves "latest" as the registry does: for a permanent
// deletion, soft-deleted versions count too.
func (d *deletion) choose(ctx context.Context, at schemainfo.Registry) (err error) {
	if d.Versions, err = at.Numbers(ctx, d.Subject, schemainfo.Scope(d.IsPermanent)); err != nil || d.number == allVersions {
		return err
	}
	if d.number == schema.Latest && len(d.Versions) > 0 {
		d.number = slices.Max(d.Versions)
	}
	if !slices.Contains(d.Versions, d.number) {
		return schema.Errorf(schema.NoVersion, "subject %q has no version %d", d.Subject, d.number)
	}
	d.Versions = []int32{d.number}
	return nil
}

func (d *deletion) send(ctx context.Context, at schemainfo.Registry, query string) error {
	if d.number == allVersions {
		return at.Do(ctx, http.MethodDelete, schemainfo.SubjectPath(d.Subject)+query, nil, &d.Versions)
	}
	return at.Do(ctx, http.MethodDelete, schemainfo.VersionPath(d.Subject, d.number)+query, nil, new(int32))
}

func (d *deletion) text() string {
	what, how := fmt.Sprintf("version %d of %s", d.number, d.Subject), "softly"
	if d.number == allVersions {
		what = fmt.Sprintf("subject %s (versions: %s)", d.Subject, display.Joined(d.Versions, ", "))
	}
	if d.IsPermanent {
		how = "permanently"
	}
	return fmt.Sprintf("%s %s on %s", what, how, d.Cluster)
}
