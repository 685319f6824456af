package schemacmd

import (
	"cmp"
	"context"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/schema"
)

const compatibilityLong = `Without a subject, this is the global level, for all subjects that have none of their own.

  BACKWARD   the new version reads records of the latest one: update consumers first (the default)
  FORWARD    the latest version reads records of the new one: update producers first
  FULL       both
  NONE       nothing is compared

BACKWARD_TRANSITIVE, FORWARD_TRANSITIVE and FULL_TRANSITIVE compare with all earlier versions.
To test a schema, use "holdfast schema register --dry-run".`

const modeLong = `Without a subject, this is the global mode, for all subjects that have none of their own.

  READWRITE           it takes changes (the default)
  READONLY            it takes none
  READONLY_OVERRIDE   as the global mode: no subject takes any, whatever its own mode
  IMPORT              schemas come with their ids, and are not compared`

func (a *app) compatibilityCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "compatibility [SUBJECT]", Short: "Show or set the compatibility level", Long: compatibilityLong,
		Example: "  holdfast schema compatibility\n  holdfast schema compatibility orders-value --set FULL_TRANSITIVE"}
	level := cmd.Flags().String("set", "", "the new level")
	policy := cmd.Flags().String("policy", "", "STRICT, or LENIENT, which lets an open object of JSON Schema get optional properties")
	return a.withSetting(cmd, schemainfo.ConfigRoute, func() (schema.Settings, string) {
		return schema.Settings{Config: schema.Config{Level: enumValue[schema.Level](*level), Policy: enumValue[schema.Policy](*policy)}}, ""
	})
}

func (a *app) modeCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "mode [SUBJECT]", Short: "Show or set whether schemas may be changed", Long: modeLong,
		Example: "  holdfast schema mode\n  holdfast schema mode orders-value --set READONLY"}
	mode := cmd.Flags().String("set", "", "the new mode")
	force := cmd.Flags().Bool("force", false, "set IMPORT although there are versions")
	return a.withSetting(cmd, schemainfo.ModeRoute, func() (schema.Settings, string) {
		return schema.Settings{Mode: enumValue[schema.Mode](*mode)}, "?force=" + strconv.FormatBool(*force)
	})
}

// enumValue converts user input such as full-transitive to the registry's spelling, FULL_TRANSITIVE.
func enumValue[S ~string](typed string) S {
	return S(strings.ToUpper(strings.ReplaceAll(typed, "-", "_")))
}

// withSetting makes cmd set or reset the setting at the registry path `route`, as its flags say, and then print the
// effective value.
func (a *app) withSetting(cmd *cobra.Command, route string, wanted func() (_ schema.Settings, query string)) *cobra.Command {
	cmd.Args = command.ArgRange(0, 1)
	reset := cmd.Flags().Bool("reset", false, "remove the setting, so that the global one or the default holds")
	return a.withFlags(cmd, func(args []string) error {
		subject, err := subjectOf(args)
		next, query := wanted()
		isSet := next != schema.Settings{}
		switch err := cmp.Or(err, next.Check()); {
		case err != nil:
			return failure.Usagef("%v", err)
		case isSet && *reset:
			return failure.Usagef("give a new value or --reset, not both")
		case !isSet && cmd.Flags().Changed("set"):
			return failure.Usagef("--set needs a value; --reset removes the setting")
		}
		path := route + url.PathEscape(subject)
		return a.withCluster(cmd, func(ctx context.Context) (err error) {
			if isSet {
				if err := a.checkPadding(ctx, subject); err != nil {
					return err
				}
				err = a.registry().Set(ctx, path+query, next)
			} else if *reset {
				err = a.registry().Reset(ctx, path)
			}
			if err != nil {
				return err
			}
			return a.showSetting(ctx, subject, path)
		})
	})
}

func (a *app) showSetting(ctx context.Context, subject, path string) error {
	shown := struct {
		Subject string `json:"subject,omitzero"`
		schema.Settings
		IsInherited bool `json:"inherited"`
	}{Subject: subject}
	var err error
	if shown.Settings, shown.IsInherited, err = a.registry().Setting(ctx, path); err != nil {
		return err
	}
	return a.Show(shown, func(p *connect.Page, _ bool) {
		text := cmp.Or(string(shown.Level), string(shown.Mode))
		if shown.Policy != "" {
			text += ", policy " + string(shown.Policy)
		}
		if shown.IsInherited {
			text += " (the global setting)"
		}
		p.Line("%s: %s", cmp.Or(subject, "global"), text)
	})
}
