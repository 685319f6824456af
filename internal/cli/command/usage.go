package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/config"
)

// InWords takes the words of a Go function out of what a flag says of its value.
func InWords(err error) error {
	before, after, ok := strings.Cut(err.Error(), "strconv.")
	_, why, whole := strings.Cut(after, `": `)
	if !ok || !whole {
		return err
	}
	expected := "expected a number"
	if strings.HasPrefix(after, "ParseInt") || strings.HasPrefix(after, "ParseUint") {
		expected = "expected a whole number"
	}
	return errors.New(before + strings.Replace(why, "invalid syntax", expected, 1))
}

// UsageFix says how a command line that was refused is meant.
func UsageFix(cmd *cobra.Command, err error) string {
	if name := oneDash(cmd, err); name != "" {
		return fmt.Sprintf("Use two dashes: --%s.", name)
	}
	text := fmt.Sprintf("`%s --help` shows the usage.", cmd.CommandPath())
	near := ""
	if _, name, ok := strings.Cut(err.Error(), "unknown flag: --"); ok {
		near = nearFlag(cmd, name)
	} else if _, name, ok := strings.Cut(err.Error(), "unknown shorthand flag: '"); ok {
		near = flagOfOtherTool(cmd, name[:1])
	}
	if near != "" {
		return fmt.Sprintf("Did you mean %s? %s", near, text)
	}
	return text
}

// oneDash is the flag that was meant where a long one was given with one dash, as Go's own
// programs take it.
func oneDash(cmd *cobra.Command, err error) string {
	_, name, _ := strings.Cut(err.Error(), " in -")
	name, _, _ = strings.Cut(name, "=")
	if name == "" || cmd.Flags().Lookup(name) == nil {
		return ""
	}
	return name
}

// nearFlag is what an unknown flag was perhaps meant to be; empty: nobody knows.
func nearFlag(cmd *cobra.Command, name string) string {
	if known := flagOfOtherTool(cmd, name); known != "" {
		return known
	}
	if (name == "execute" || name == "no-confirm") && cmd.Flags().Lookup("yes") != nil {
		return "--yes"
	}
	near, ok := config.Nearest(name, func(yield func(string) bool) {
		on := true
		cmd.Flags().VisitAll(func(f *pflag.Flag) { on = on && (f.Hidden || yield(f.Name)) })
	})
	if !ok {
		return ""
	}
	return "--" + near
}
