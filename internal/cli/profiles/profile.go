package profiles

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

const profileLong = `Profiles are kept in one file: HOLDFAST_CONFIG, else $XDG_CONFIG_HOME/holdfast/config.yaml, else
~/.config/holdfast/config.yaml.

Flags, including --profile, take precedence over HOLDFAST_BROKERS, HOLDFAST_ADMIN and
HOLDFAST_SCHEMA_REGISTRY. These take precedence over the profile in HOLDFAST_PROFILE, and that
over the one chosen with "use".

Passwords are saved, too, in this file that only its owner can read, and are never printed. A
login is used only for the brokers of its profile, unless --profile is given. So is its schema
registry, whose login goes to no other registry.

HOLDFAST_COMMAND_CONFIG names a file with client properties. A variable can also set a single
one: HOLDFAST_CLIENT_SASL_PASSWORD sets sasl.password.

A command that can change a cluster names its profile on stderr. If a profile or a variable points
to another cluster than the command's, the commands that it suggests have -b, -F or --profile.

If the only broker that is named does not answer, commands ask another broker of its cluster.
They know it from profiles and from earlier answers, which are kept in
$XDG_CACHE_HOME/holdfast/clusters.json, else ~/.cache/holdfast/clusters.json.`

func (a *app) profileCommand() *cobra.Command {
	c := command.Parent("profile", "Save addresses and options of clusters under names", []string{"profiles", "context"},
		a.profileCreateCommand(), a.profileUseCommand(), a.profileListCommand(), a.profileShowCommand(), a.profileDeleteCommand())
	c.Long = profileLong
	c.Example = "  holdfast profile create prod -b broker-1:9092,broker-2:9092 --admin broker-1:9644\n  holdfast profile use prod\n  holdfast topic list --profile prod"
	return c
}

func (a *app) profileCreateCommand() *cobra.Command {
	var p connect.Profile
	var force bool
	var file string
	cmd := &cobra.Command{Use: "create NAME", Short: "Create a profile and use it", Args: command.ArgRange(1, 1),
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast profile create local -b 127.0.0.1:9092\n  holdfast profile create prod -b broker-1:9093,broker-2:9093 -F " +
			"client.properties",
		RunE: command.Run(func(_ *cobra.Command, args []string) error {
			all, err := a.LoadProfiles()
			if err != nil {
				return err
			}
			if _, exists := all.Profiles[args[0]]; exists && !force {
				return failure.WithFix(fmt.Errorf("profile %s exists", args[0]), "--force replaces it.")
			}
			if args[0] == "" || strings.ContainsAny(args[0], " \t\n") {
				return failure.Usagef("the name of a profile must be a single word")
			}
			if file != "" {
				of, err := a.PropertiesIn(file, len(p.Brokers) > 0)
				if err != nil {
					return err
				}
				p = withFile(p, of)
			}
			if len(p.Brokers) == 0 {
				return failure.Usagef("-b HOST:PORT is missing: a profile needs at least one broker")
			}
			if p.Options, err = connect.WithFullPaths(p.Options); err != nil {
				return err
			}
			c, err := a.WithOptions(ops.DefaultClient(), p.Options)
			if err != nil {
				return err
			}
			if err := c.Security.Check(); err != nil {
				return failure.Usagef("%v", err)
			}
			if err := p.CheckRegistry(); err != nil {
				return err
			}
			all.Profiles[args[0]], all.Current = p, args[0]
			if err := a.SaveProfiles(all); err != nil {
				return err
			}
			a.Talk("profile %s is in use", args[0])
			a.tellOutranked(args[0])
			return nil
		})}
	f := cmd.Flags()
	f.StringSliceVarP(&p.Brokers, "brokers", "b", nil, "HOST:PORT of one or more brokers")
	f.StringVar(&p.Admin, "admin", "", "HOST:PORT of a broker's admin listener")
	f.StringVar(&p.SchemaRegistry, "schema-registry", "", "URL of the schema registry, for consume --decode")
	f.StringArrayVarP(&p.Options, "client-option", "X", nil, "client property KEY=VALUE; may be repeated")
	f.StringVarP(&file, "command-config", "F", "", "save the client properties of this file, too")
	f.BoolVar(&force, "force", false, "replace an existing profile")
	return cmd
}

// withFile adds the properties of a client file to a profile. The file's brokers count only if -b has named none.
func withFile(p connect.Profile, properties []string) connect.Profile {
	var brokers, options []string
	for _, property := range properties {
		if list, isBrokers := strings.CutPrefix(property, "bootstrap.servers="); isBrokers {
			brokers = strings.Fields(strings.ReplaceAll(list, ",", " "))
		} else {
			options = append(options, property)
		}
	}
	if len(p.Brokers) == 0 {
		p.Brokers = brokers
	}
	p.Options = append(options, p.Options...)
	return p
}

func (a *app) profileUseCommand() *cobra.Command {
	return &cobra.Command{Use: "use NAME", Short: "Choose the profile that commands use", Args: command.ArgRange(1, 1),
		ValidArgsFunction: a.CompleteProfiles, Example: "  holdfast profile use prod",
		RunE: command.Run(func(_ *cobra.Command, args []string) error {
			all, err := a.LoadProfiles()
			if err != nil {
				return err
			}
			if _, ok := all.Profiles[args[0]]; !ok {
				return connect.UnknownProfile(args[0])
			}
			all.Current = args[0]
			if err := a.SaveProfiles(all); err != nil {
				return err
			}
			a.Talk("profile %s is in use", args[0])
			a.tellOutranked(args[0])
			return nil
		})}
}

// tellOutranked says that the environment outranks the profile that was chosen: whoever
// changes something next would change it elsewhere.
func (a *app) tellOutranked(current string) {
	if brokers := a.Streams.Getenv("HOLDFAST_BROKERS"); brokers != "" {
		a.Talk("warning: HOLDFAST_BROKERS is set and takes precedence: commands use %s. Run `unset HOLDFAST_BROKERS`, or use --profile %s",
			display.Clean(brokers), shell.Word(current))
	} else if name := a.Streams.Getenv("HOLDFAST_PROFILE"); name != "" && name != current {
		a.Talk("warning: HOLDFAST_PROFILE is set and takes precedence: commands use profile %s. "+
			"Run `unset HOLDFAST_PROFILE`, or use --profile %s", display.Clean(name), shell.Word(current))
	}
}

type listedProfile struct {
	Name    string `json:"name"`
	Current bool   `json:"current"`
	connect.Profile
}

func (a *app) profileListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List the profiles", Args: command.ArgRange(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions, Example: "  holdfast profile list\n  holdfast profile list -O json",
		RunE: command.Run(func(*cobra.Command, []string) error {
			all, err := a.LoadProfiles()
			if err != nil {
				return err
			}
			list := []listedProfile{}
			var rows []any
			for _, name := range slices.Sorted(maps.Keys(all.Profiles)) {
				row := listedProfile{Name: name, Current: name == all.Current, Profile: all.Profiles[name].Redacted()}
				list, rows = append(list, row), append(rows, row)
			}
			return a.Print(command.Listing{Value: list, Rows: rows, Text: func(bool) error {
				var grid [][]any
				for _, p := range list {
					mark := ""
					if p.Current {
						mark = "*"
					}
					grid = append(grid, []any{mark, display.Clean(p.Name), display.Clean(strings.Join(p.Brokers, ",")), display.Clean(display.Dash(p.Admin))})
				}
				return a.Grid([]any{"", "NAME", "BROKERS", "ADMIN"}, grid)
			}})
		})}
	a.OutputFlag(cmd)
	return cmd
}

func (a *app) profileShowCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "show [NAME]", Aliases: []string{"print", "current"},
		Short: "Show a profile; without a name, the one in use", Args: command.ArgRange(0, 1), ValidArgsFunction: a.CompleteProfiles,
		Example: "  holdfast profile show\n  holdfast profile show prod -O json",
		RunE: command.Run(func(_ *cobra.Command, args []string) error {
			if len(args) == 1 {
				a.Profile = args[0]
			}
			name, p, err := a.ChosenProfile()
			if err != nil {
				return err
			}
			if name == "" {
				return failure.WithFix(errors.New("no profile is in use"), "Commands then use %s. `holdfast profile create NAME -b HOST:PORT` creates one.", ops.DefaultBroker)
			}
			return a.Print(command.Listing{Value: listedProfile{Name: name, Current: true, Profile: p.Redacted()}, Text: func(bool) error {
				_, err := fmt.Fprintf(a.Streams.Out, "Profile:  %s\nBrokers:  %s\nAdmin:    %s\nOptions:  %s\n", display.Clean(name),
					display.Clean(strings.Join(p.Brokers, ",")), display.Clean(display.Dash(p.Admin)),
					display.Clean(display.Dash(strings.Join(p.Redacted().Options, " "))))
				if err == nil && p.SchemaRegistry != "" {
					_, err = fmt.Fprintf(a.Streams.Out, "Registry: %s\n", display.Clean(p.Redacted().SchemaRegistry))
				}
				return err
			}})
		})}
	a.OutputFlag(cmd)
	return cmd
}

func (a *app) profileDeleteCommand() *cobra.Command {
	return &cobra.Command{Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a profile", Args: command.ArgRange(1, 1),
		ValidArgsFunction: a.CompleteProfiles, Example: "  holdfast profile delete prod",
		RunE: command.Run(func(_ *cobra.Command, args []string) error {
			all, err := a.LoadProfiles()
			if err != nil {
				return err
			}
			if _, ok := all.Profiles[args[0]]; !ok {
				return connect.UnknownProfile(args[0])
			}
			delete(all.Profiles, args[0])
			inUse := all.Current == args[0]
			if inUse {
				all.Current = ""
			}
			if err := a.SaveProfiles(all); err != nil {
				return err
			}
			a.Talk("profile %s is deleted", args[0])
			if inUse {
				a.Talk("no profile is in use now: commands use %s by default; `holdfast profile use NAME` chooses a profile", ops.DefaultBroker)
			}
			return nil
		})}
}
