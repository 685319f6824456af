package schemacmd

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/schema"
)

const registerLong = `Register a schema as the next version of a subject. One that the subject has already changes
nothing. The file's ending gives the type: .avsc is Avro, .proto is Protobuf, and .json is JSON
Schema. The file - is stdin.

--dry-run only compares the schema with the subject's versions, and needs only the Describe
permission. The exit status is 0 if the schema fits, 10 if it is incompatible or invalid, and 1 if
the registry could not be asked.

A warning names a change that Avro allows but common readers fail on, such as a new namespace. It
does not change the exit status.`

func (a *app) registerCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "register SUBJECT FILE", Aliases: []string{"create"}, Short: "Register a schema, or test whether it fits",
		Long: registerLong, Args: command.ArgRange(2, 2),
		Example: "  holdfast schema register orders-value order.avsc\n  holdfast schema register orders-value order.avsc --dry-run\n" +
			"  holdfast schema register orders-value order.proto --reference money.proto=money:1"}
	format := cmd.Flags().String("type", "", "avro, protobuf or json (default: by the file's ending)")
	references := cmd.Flags().StringArray("reference", nil, "NAME=SUBJECT:VERSION of a type, an import or a $ref; repeatable")
	isDry := cmd.Flags().Bool("dry-run", false, "say whether and why the schema is incompatible, and change nothing")
	return a.withFlags(cmd, func(args []string) error {
		subject, err := subjectOf(args)
		if err != nil {
			return err
		}
		body, err := a.readSchema(args[1], *format, *references)
		if err != nil {
			return err
		}
		return a.withCluster(cmd, func(ctx context.Context) error {
			if err := a.checkPadding(ctx, subject); err != nil {
				return err
			}
			r := registration{Registration: schemainfo.Registration{Subject: subject}, Cluster: a.Target}
			if err := r.Run(ctx, a.registry(), body, *isDry); err != nil {
				return fmt.Errorf("register in %s: %w", subject, err)
			}
			if err := a.Show(r, r.write); err != nil || r.Result != schemainfo.Incompatible && r.Result != schemainfo.Invalid {
				return err
			}
			switch reasons := strings.Join(r.Reasons, "\n"); {
			case r.Result == schemainfo.Invalid && *format == "" && strings.EqualFold(filepath.Ext(args[1]), ".json"):
				a.Say("The file was read as JSON Schema. If it is Avro, add --type avro.")
			case r.Result == schemainfo.Invalid && len(*references) == 0:
				a.Say("If it uses another schema, add --reference NAME=SUBJECT:VERSION.")
			case strings.Contains(reasons, string(schema.Lenient)):
				a.Say("To set that policy, run `%s`.", shell.Holdfast("schema compatibility", subject).With("--policy", schema.Lenient))
			}
			return command.Exit(command.ExitBad)
		})
	})
}

// registration is the output of `schema register`.
type registration struct {
	schemainfo.Registration
	Cluster string `json:"cluster"`
}

func (r *registration) write(p *connect.Page, _ bool) {
	switch {
	case r.Result == schemainfo.Registered, r.Result == schemainfo.Unchanged:
		p.Line("%s: %s (version %d, id %d) on %s", r.Subject, r.Result, r.Version, r.ID, r.Cluster)
	case r.Result == schemainfo.NewSubject:
		p.Line("%s: valid, and the subject has no version to compare it with; nothing was registered", r.Subject)
	case r.Result == schemainfo.Invalid, r.Level == "":
		p.Line("%s: %s; nothing was registered", r.Subject, r.Result)
	default:
		p.Line("%s: %s at level %s; nothing was registered", r.Subject, r.Result, r.Level)
	}
	for _, reason := range r.Reasons {
		p.Line("  %s", reason)
	}
	for _, warning := range r.Warnings {
		p.Line("  warning: %s", warning)
	}
	if r.Result == schemainfo.Incompatible && r.Version != 0 {
		p.Line("The schema is already version %d (id %d), but is not safe to deploy again.", r.Version, r.ID)
	}
}
