package schemacmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/copying/schemaweb"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/units"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

const importLong = `Copy schemas with their ids, versions and settings from a registry with Confluent's API, or from
a file of "holdfast schema export". No id that is here changes its meaning. It can be repeated.

If anything cannot be taken, such as a rule set or a context, the command names it, changes nothing
and fails. A login is part of the URL, or -X schema.registry.basic.auth.user.info=USER:PASSWORD.`

// transfer holds the flags and the result of one run of `schema import` or `schema export`.
type transfer struct {
	// Other is the file name, or the other registry's URL without credentials.
	Other string `json:"other"`
	// IDs and Subjects count the schema ids and subjects that the transfer adds or changes.
	IDs        int      `json:"ids"`
	Subjects   int      `json:"subjects"`
	Left       []string `json:"left_out,omitzero"`
	OtherGUIDs int      `json:"other_guids,omitzero"`
	IsDry      bool     `json:"dry_run"`
	IsComplete bool     `json:"complete"`

	*app           `json:"-"`
	web            *schemaweb.Client // web is the client of the other registry, or nil if Other is a file.
	yes, isPartial bool
}

func (a *app) importCommand() *cobra.Command {
	return a.transferCommand(&cobra.Command{Use: "import URL|FILE", Short: "Copy schemas with their ids from another registry or a file",
		Long: importLong, Example: "  holdfast schema import http://registry:8081 --dry-run\n  holdfast schema import schemas.json --yes"},
		(*transfer).runImport)
}

func (a *app) transferCommand(cmd *cobra.Command, run func(*transfer, context.Context) error) *cobra.Command {
	t := &transfer{app: a}
	cmd.Args, cmd.ValidArgsFunction = command.ArgRange(1, 1), cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	cmd.Flags().BoolVar(&t.IsDry, "dry-run", false, "show the plan, and change nothing")
	cmd.Flags().BoolVar(&t.isPartial, "partial", false, "copy the rest if something is left out; the command still fails")
	cmd.Flags().BoolVarP(&t.yes, "yes", "y", false, "do not ask")
	return a.withFlags(cmd, func(args []string) error {
		if t.Other = args[0]; strings.Contains(t.Other, "://") {
			settings, err := a.RegistryAt(t.Other)
			if err != nil {
				return err
			}
			if t.web, err = schemaweb.New(settings, env.Env{FS: vfs.OS{}}); err != nil {
				return err
			}
			defer t.web.Close()
			t.Other = t.web.String()
		}
		return a.withCluster(cmd, func(ctx context.Context) error { return run(t, ctx) })
	})
}

func (t *transfer) leaveOut(hidden int, obstacles ...[]schema.Obstacle) {
	if t.Left = nil; hidden > 0 {
		t.Left = append(t.Left,
			fmt.Sprintf("%s hidden from the login that read them", units.PluralAs(hidden, "subject or id was", "subjects or ids were")))
	}
	for _, o := range slices.Concat(obstacles...) {
		t.Left = append(t.Left, o.Text)
	}
}

func (t *transfer) writer(verb string) func(*connect.Page, bool) {
	return func(p *connect.Page, _ bool) {
		p.Line("%s %s: %s, %s", verb, t.Other, units.Plural(t.IDs, "id"), units.Plural(t.Subjects, "subject"))
		for _, text := range t.Left {
			p.Line("left out: %s", text)
		}
		if t.OtherGUIDs > 0 {
			p.Line("warning: %s GUID there. Records that name their schema in a header cannot be decoded there",
				units.PluralAs(t.OtherGUIDs, "id lacks its", "ids lack their"))
		}
	}
}

// showResult prints the counts of the transfer. It returns an error with the advice `fix` if anything was left out.
func (t *transfer) showResult(verb, fix string) error {
	if err := t.Show(t, t.writer(verb)); err != nil || len(t.Left) == 0 {
		return err
	}
	return failure.WithFix(fmt.Errorf("not all schemas can be copied: %s", display.Clean(t.Left[0])), "%s", fix)
}

// execute shows the plan, asks `question` unless it is empty, runs `work` and shows the result. It stops after the
// plan in a dry run, or if something would be left out without --partial.
func (t *transfer) execute(planned, question, done string, work func() error) error {
	if t.IsDry || len(t.Left) > 0 && !t.isPartial {
		return t.showResult(planned, "Nothing was changed. --partial copies the rest.")
	}
	if question != "" && !t.yes {
		if err := t.Preview(false, t.writer(planned)); err != nil {
			return err
		}
		if err := t.Confirm(false, display.Clean(question)); err != nil {
			return err
		}
	}
	if err := work(); err != nil {
		return err
	}
	t.IsComplete = len(t.Left) == 0
	return t.showResult(done,
		"Records that name what was left out cannot be decoded from the copy. Put that right, and run the command again.")
}

func (t *transfer) runImport(ctx context.Context) error {
	there, err := t.readOther(ctx)
	if err != nil {
		return failure.WithFix(fmt.Errorf("read the schemas of %s: %w", schemaweb.ShowURL(t.Other), err),
			"Name a file of `holdfast schema export`, or the URL and the login that serializers use, such as http://registry:8081.")
	}
	// Recompute the schemas' checksums, because those from outside are not trusted.
	bundle, unsealed := schemaformats.Seal(there.Bundle)
	merge := func(isDry bool) error {
		merged, err := t.registry().Merge(ctx, schema.Merge{Bundle: bundle, Mode: schema.MergeImport, IsDryRun: isDry})
		t.IDs, t.Subjects = merged.Schemas, merged.Subjects
		t.leaveOut(there.Hidden, there.Obstacles, unsealed, merged.Obstacles)
		return err
	}
	if err := merge(true); err != nil {
		return err
	}
	return t.execute("to import from", "This adds them to "+t.Target+". Ids stay for good.", "imported from", func() error {
		if err := merge(false); err != nil {
			return failure.WithFix(err, "A part may have been imported. Run the command again for the rest.")
		}
		return nil
	})
}

func (t *transfer) readOther(ctx context.Context) (*schemacopy.Snapshot, error) {
	if t.web != nil {
		return (&schemacopy.Reader{From: t.web.Ask}).Read(ctx, schemacopy.Thorough)
	}
	f, err := os.Open(t.Other)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var file exportFile
	d := json.NewDecoder(&command.Sniffer{In: io.LimitReader(f, 2*schemacopy.BytesMax), Text: true, Say: func(string, ...any) {}})
	d.DisallowUnknownFields() // Reject unsupported fields, such as a rule set, instead of dropping them silently.
	if err := d.Decode(&file); err != nil {
		return nil, err
	}
	if file.Format != exportFormat || d.More() {
		return nil, fmt.Errorf("it is not one object of the format %s", exportFormat)
	}
	return &schemacopy.Snapshot{Bundle: file.Bundle, Hidden: file.Hidden}, nil
}
