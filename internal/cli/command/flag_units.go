package command

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/platform/units"
)

// AcceptUnits makes the flags of cmd and all its subcommands accept the same units as settings. It covers every
// duration flag, and every flag whose name ends in "-size".
func AcceptUnits(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch {
		case f.Value.Type() == "duration":
			f.Value = durationFlag{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0" // The help omits a default of "0s" only for pflag's own type.
			}
		case strings.HasSuffix(f.Name, "-size"):
			f.Value = sizeFlag{f.Value}
		}
	})
	for _, child := range cmd.Commands() {
		AcceptUnits(child)
	}
}

type durationFlag struct{ pflag.Value }

// Set implements pflag.Value.
func (f durationFlag) Set(text string) error {
	d, err := units.ParseDuration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

type sizeFlag struct{ pflag.Value }

// Set implements pflag.Value.
func (f sizeFlag) Set(text string) error {
	if n, ok := units.Bytes(text); ok {
		text = n.RatString()
	}
	if f.Value.Set(text) != nil {
		return errors.New("expected a whole number of bytes, or a size such as " + units.SizeExample)
	}
	return nil
}
