package schemacmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/schema"
)

func (a *app) getCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "get [SUBJECT]", Short: "Print only the text of a schema, as for a file",
		Example: "  holdfast schema get orders-value > order.avsc\n  holdfast schema get --id 482911370"}
	return a.withSchema(cmd, func(_ context.Context, v schemainfo.Version) error { return a.printSchema(v, "", v) })
}

func (a *app) describeCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "describe [SUBJECT]", Aliases: []string{"show"}, Short: "Show a schema with its id, references and settings",
		Example: "  holdfast schema describe orders-value --version 2\n  holdfast schema describe --id 482911370"}
	return a.withSchema(cmd, a.describe)
}

// withSchema makes cmd fetch the schema named by a subject and --version, or by --id, and pass it to `run`.
func (a *app) withSchema(cmd *cobra.Command, run func(context.Context, schemainfo.Version) error) *cobra.Command {
	cmd.Args = command.ArgRange(0, 1)
	version := cmd.Flags().String("version", "latest", "the version of the subject; a number also finds a soft-deleted one")
	id := cmd.Flags().String("id", "", "the id or the GUID of a schema, in the place of a subject")
	return a.withFlags(cmd, func(args []string) error {
		subject, badSubject := subjectOf(args)
		number, badNumber := schemainfo.ParseVersion(*version)
		if err := cmp.Or(badSubject, badNumber); err != nil {
			return err
		}
		if (*id == "") == (len(args) == 0) || *id != "" && cmd.Flags().Changed("version") {
			return failure.Usagef("name a subject, perhaps with --version, or give only --id")
		}
		return a.withCluster(cmd, func(ctx context.Context) (err error) {
			var v schemainfo.Version
			if *id != "" {
				v, err = a.registry().ByID(ctx, *id)
			} else {
				v, err = a.registry().Version(ctx, subject, number, number != schema.Latest)
			}
			if err != nil {
				return err
			}
			return run(ctx, v)
		})
	})
}

// printSchema prints a schema's text after the header `head`. It bypasses App.Show and the command's own stream, which
// would add flags to any holdfast command mentioned in the schema's doc strings.
func (a *app) printSchema(value any, head string, v schemainfo.Version) error {
	return a.Print(command.Listing{Value: value, Text: func(bool) error {
		out := command.Verbatim(a.Streams.Out)
		// Write redirected output unescaped, because escaping an invisible character would change the schema in the
		// file.
		if head != "" || a.Streams.OutTTY {
			out = command.Visibly{To: out}
		}
		_, err := fmt.Fprintln(out, head+v.Indented())
		return err
	}})
}

type description struct {
	schemainfo.Version
	schema.Settings
	Versions []int32 `json:"versions,omitzero"` // all live versions of the subject
	// UsedAs lists the subject versions that use the schema, if it was looked up by id.
	UsedAs []schemainfo.Version `json:"used_as,omitzero"`
}

func (a *app) describe(ctx context.Context, v schemainfo.Version) (err error) {
	d, r := description{Version: v}, a.registry()
	switch {
	case v.Subject != "":
		if d.Versions, err = r.Numbers(ctx, v.Subject, schemainfo.Live); err == nil || schemainfo.IsNotFound(err) {
			d.Settings, err = r.Settings(ctx, v.Subject)
		}
	case v.ID != 0:
		err = r.Get(ctx, schemainfo.IDPath(fmt.Sprint(v.ID))+"/versions", &d.UsedAs)
	}
	if err != nil {
		return err
	}
	return a.printSchema(d, d.head(), v)
}

func (d description) head() string {
	var p connect.Page
	if d.Subject != "" {
		p.Line("Subject:        %s", d.Subject)
		p.Line("Versions:       %s", display.Dash(display.Joined(d.Versions, ", ")))
		p.Line("Compatibility:  %s", d.Level)
		p.Line("Mode:           %s", d.Mode)
		p.Line("Version:        %d (%s)", d.Number, stateOf(d.Version))
	}
	if d.ID != 0 {
		p.Line("Id:             %d", d.ID)
	}
	p.Line("GUID:           %s", display.Dash(d.GUID))
	p.Line("Type:           %s", d.Type)
	for _, v := range d.UsedAs {
		p.Line("Used as:        version %d of %s", v.Number, v.Subject)
	}
	for _, to := range d.References {
		p.Line("Refers to:      %s, which is version %d of %s", to.Name, to.Version, to.Subject)
	}
	if len(d.Metadata) > 0 {
		p.Line("Metadata:       %s", d.Metadata)
	}
	return p.String() + "\n"
}
