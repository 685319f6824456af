package schemacmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/schema"
)

const exportLong = `The other registry needs Confluent's API and the mode IMPORT, which the command sets for each
subject and ends again. An id without a version goes into a soft-deleted subject holdfast-id-ID. At
the end everything is read back and compared. The command fails if anything is missing there, or
hidden from your login here.`

const exportFormat = "holdfast-schemas/1"

// exportFile is the JSON file that `schema export` writes and `schema import` reads.
type exportFile struct {
	Format string `json:"format"`
	Hidden int    `json:"hidden,omitzero"`
	schema.Bundle
}

func (a *app) exportCommand() *cobra.Command {
	return a.transferCommand(&cobra.Command{Use: "export FILE|URL", Short: "Copy all schemas with their ids to a file or another registry",
		Long: exportLong, Example: "  holdfast schema export schemas.json\n  holdfast schema export http://registry:8081 --dry-run"},
		(*transfer).runExport)
}

func (t *transfer) runExport(ctx context.Context) error {
	here, err := t.registry().Export(ctx, "")
	if err != nil {
		return err
	}
	if t.web != nil {
		return t.push(ctx, here)
	}
	t.IDs = len(here.Schemas)
	for _, s := range here.Subjects {
		if s.Name != schema.Global {
			t.Subjects++
		}
	}
	t.leaveOut(here.Hidden)
	question := ""
	if info, err := os.Lstat(t.Other); err == nil {
		if question = "This replaces " + t.Other + "."; !info.Mode().IsRegular() {
			return failure.Usagef("%q exists, and is no plain file: choose another name", t.Other)
		}
	}
	return t.execute("to export to", question, "exported to", func() error {
		return writeExport(t.Other, exportFile{exportFormat, here.Hidden, here.Bundle})
	})
}

// writeExport writes the export file atomically, so that an existing file stays intact until the new one is
// fsynced.
func writeExport(name string, all exportFile) error {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	e := json.NewEncoder(f)
	e.SetIndent("", " ")
	if err = cmp.Or(e.Encode(all), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return vfs.OS{}.SyncDir(filepath.Dir(name))
}

func (t *transfer) push(ctx context.Context, here schema.Page) error {
	to := schemacopy.Registry(t.web.Ask)
	plan, err := to.PlanPush(ctx, here.Bundle)
	if err != nil {
		return failure.WithFix(fmt.Errorf("read the schemas of %s: %w", t.Other, err), "Check the URL and the login. Nothing was changed.")
	}
	t.IDs, t.Subjects = plan.IDs, len(plan.Subjects)
	t.leaveOut(here.Hidden, plan.Obstacles)
	return t.execute("to export to", "This registers them at "+t.Other+".", "exported to, and read back from", func() error {
		var rest *schemacopy.Push
		refusals, err := plan.Send(ctx)
		if err == nil {
			rest, err = to.PlanPush(ctx, here.Bundle)
		}
		if err != nil {
			return failure.WithFix(fmt.Errorf("export to %s: %w", t.Other, err),
				"Subjects there may still be in the mode IMPORT, in which producers cannot register. Run the command again.")
		}
		t.IDs, t.Subjects, t.OtherGUIDs = max(0, plan.IDs-rest.IDs), max(0, len(plan.Subjects)-len(rest.Subjects)), rest.OtherGUIDs
		t.leaveOut(here.Hidden, rest.Obstacles)
		t.Left = append(t.Left, refusals...)
		for _, s := range rest.Subjects {
			t.Left = append(t.Left, fmt.Sprintf("subject %q is not there as it is here", s.Name))
		}
		if rest.IDs > 0 {
			t.Left = append(t.Left, units.PluralAs(rest.IDs, "id is", "ids are")+" not there")
		}
		return nil
	})
}
