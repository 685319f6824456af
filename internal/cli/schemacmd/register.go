package schemacmd

import (
	"context"
	"fmt"
	"net/http"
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
			r := registration{Subject: subject, Cluster: a.Target}
			if err := r.run(ctx, a.registry(), body, *isDry); err != nil {
				return fmt.Errorf("register in %s: %w", subject, err)
			}
			if err := a.Show(r, r.write); err != nil || r.Result != incompatible && r.Result != invalid {
				return err
			}
			switch reasons := strings.Join(r.Reasons, "\n"); {
			case r.Result == invalid && *format == "" && strings.EqualFold(filepath.Ext(args[1]), ".json"):
				a.Say("The file was read as JSON Schema. If it is Avro, add --type avro.")
			case r.Result == invalid && len(*references) == 0:
				a.Say("If it uses another schema, add --reference NAME=SUBJECT:VERSION.")
			case strings.Contains(reasons, string(schema.Lenient)):
				a.Say("To set that policy, run `%s`.", shell.Holdfast("schema compatibility", subject).With("--policy", schema.Lenient))
			}
			return command.Exit(command.ExitBad)
		})
	})
}

// result is the outcome of `schema register`.
type result string

const (
	registered   result = "registered"
	unchanged    result = "unchanged"
	compatible   result = "compatible"
	newSubject   result = "new-subject" // newSubject means that a dry run found no earlier version to compare with.
	incompatible result = "incompatible"
	invalid      result = "invalid"
)

type registration struct {
	Subject string       `json:"subject"`
	Result  result       `json:"result"`
	Version int32        `json:"version,omitzero"`
	ID      schema.ID    `json:"id,omitzero"`
	Level   schema.Level `json:"compatibilityLevel,omitzero"`
	Reasons []string     `json:"reasons,omitempty"`
	// Warnings name what the specification allows but common readers fail on. They do not change the result.
	Warnings []string `json:"warnings,omitempty"`
	Cluster  string   `json:"cluster"`
}

// run registers the schema, or only checks it in a dry run, and sets r.Result. An incompatible or invalid schema is
// a result, not an error.
func (r *registration) run(ctx context.Context, at schemainfo.Registry, body schemainfo.Version, isDry bool) error {
	err := r.lookUp(ctx, at, body)
	switch {
	case schema.CodeOf(err) == schema.Forbidden && !isDry: // The refusal of a registration names WRITE, which includes DESCRIBE.
		err = r.register(ctx, at, body)
	case err != nil:
	case isDry: // Compare a known schema too, because an older version may be unable to read the records of the latest.
		err = r.compare(ctx, at, body)
	default: // Register even a schema that is already known, because a recovery may have lost its references.
		r.fetchWarnings(ctx, at, body)
		err = r.register(ctx, at, body)
	}
	if schema.CodeOf(err) == schema.InvalidSchema {
		r.Result, r.Reasons, err = invalid, []string{err.Error()}, nil
	}
	return err
}

func (r *registration) lookUp(ctx context.Context, at schemainfo.Registry, body schemainfo.Version) error {
	var v schemainfo.Version
	switch err := at.Do(ctx, http.MethodPost, schemainfo.SubjectPath(r.Subject), body, &v); {
	case err == nil:
		r.Result, r.Version, r.ID = unchanged, v.Number, v.ID
	case schema.CodeOf(err) == schema.NoSubject:
		r.Result = newSubject
	case !schemainfo.IsNotFound(err):
		return err
	}
	return nil
}

// fetchWarnings asks for the warnings about a new schema, which must happen before the schema becomes the latest
// version. A failure does not prevent the registration, and becomes a warning itself.
func (r *registration) fetchWarnings(ctx context.Context, at schemainfo.Registry, body schemainfo.Version) {
	if r.Result == unchanged {
		return
	}
	var verdict struct {
		Warnings []string `json:"warnings"`
	}
	err := at.Do(ctx, http.MethodPost, "/compatibility"+schemainfo.SubjectPath(r.Subject)+"/versions/latest?warnings=true", body, &verdict)
	if r.Warnings = verdict.Warnings; err != nil && schema.CodeOf(err) != schema.InvalidSchema {
		r.Warnings = []string{"the schema was not checked for changes that common readers fail on: " + err.Error()}
	}
}

func (r *registration) register(ctx context.Context, at schemainfo.Registry, body schemainfo.Version) error {
	var v schemainfo.Version
	err := at.Do(ctx, http.MethodPost, schemainfo.SubjectPath(r.Subject)+"/versions", body, &v)
	if schema.CodeOf(err) != schema.Incompatible {
		if v.Number != r.Version || v.ID != r.ID {
			r.Result, r.Version, r.ID = registered, v.Number, v.ID
		}
		return err
	}
	// Run the compatibility check only to get each reason on a line of its own. If that fails, use the error's
	// text.
	if r.compare(ctx, at, body) != nil || r.Result != incompatible {
		r.Result, r.Reasons = incompatible, []string{err.Error()}
	}
	return nil
}

func (r *registration) compare(ctx context.Context, at schemainfo.Registry, body schemainfo.Version) error {
	settings, err := at.Settings(ctx, r.Subject)
	if err != nil {
		return err
	}
	r.Level = settings.Level
	var verdict struct {
		IsCompatible bool     `json:"is_compatible"`
		Messages     []string `json:"messages"`
		Warnings     []string `json:"warnings"`
	}
	err = at.Do(ctx, http.MethodPost, "/compatibility"+schemainfo.SubjectPath(r.Subject)+"/versions?verbose=true&warnings=true", body,
		&verdict)
	switch r.Warnings = verdict.Warnings; {
	case err != nil:
		return err
	case !verdict.IsCompatible:
		r.Result, r.Reasons = incompatible, verdict.Messages
	case r.Result != newSubject && r.Result != unchanged:
		r.Result = compatible
	}
	return nil
}

func (r *registration) write(p *connect.Page, _ bool) {
	switch {
	case r.Result == registered, r.Result == unchanged:
		p.Line("%s: %s (version %d, id %d) on %s", r.Subject, r.Result, r.Version, r.ID, r.Cluster)
	case r.Result == newSubject:
		p.Line("%s: valid, and the subject has no version to compare it with; nothing was registered", r.Subject)
	case r.Result == invalid, r.Level == "":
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
	if r.Result == incompatible && r.Version != 0 {
		p.Line("The schema is already version %d (id %d), but is not safe to deploy again.", r.Version, r.ID)
	}
}
