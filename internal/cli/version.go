package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
)

// Version is the number of this release, or that of the next one with "-dev". `holdfast
// version`, the metric holdfast_info, archives, packages and images take it from here.
const Version = "0.9.0"

// commit is what a release was built from. `make dist` sets it, because the bytes of a
// release must not depend on the state of somebody's clone.
var commit string

// builtFrom is the commit that this program was built from, or "" where the build does
// not say.
func builtFrom() string {
	if commit != "" {
		return commit
	}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	revision, changed := "", ""
	for _, s := range build.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			revision = s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = " with changes"
		}
	}
	if revision == "" {
		return ""
	}
	return revision + changed
}

func (a *app) versionCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "version", Short: "Show the version", Example: "  holdfast version\n  holdfast version -O json",
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions, RunE: command.Run(func(*cobra.Command, []string) error {
			v := struct {
				Version  string `json:"version"`
				Commit   string `json:"commit,omitempty"`
				Go       string `json:"go"`
				Platform string `json:"platform"`
			}{a.Version, builtFrom(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
			return a.Print(command.Listing{Value: v, Text: func(bool) error {
				from := ""
				if v.Commit != "" {
					from = "commit " + v.Commit + ", "
				}
				_, err := fmt.Fprintf(a.Streams.Out, "holdfast %s (%s%s, %s)\n", v.Version, from, v.Go, v.Platform)
				return err
			}})
		})}
	a.OutputFlag(cmd)
	return cmd
}
