package security

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
)

func (a *App) userExportCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "export", Short: `Print all users, ACLs and quotas as a file for "user apply"`,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "The file is YAML, unless you add -O json. It has no passwords, because the brokers store only their\n" +
			"hashes. It lists each user's mechanisms, so that --check finds a deleted password. To create the\n" +
			"users in another cluster, add password_file or password_env.\n\n" +
			"The exit status is 11 if a file cannot state everything. A warning says what is left out.",
		Example: "  holdfast user export > users.yaml\n  holdfast user apply -f users.yaml --check",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.exportUsers(ctx) })
		})}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) exportUsers(ctx context.Context) error {
	export, err := cutover.ExportOwnAccess(ctx, a.Conn)
	if err != nil {
		return err
	}
	if a.IsText() {
		a.Format = command.FormatYAML
	}
	if err := a.Print(command.Listing{Value: export.File}); err != nil {
		return err
	}
	for _, text := range export.NotExported {
		a.Talk("warning: not in the file: %s", display.Clean(text))
	}
	if len(export.NotExported) > 0 {
		return command.Exit(command.ExitUnknown)
	}
	return nil
}
