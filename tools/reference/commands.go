package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli"
)

// commonFlags are documented once, with the help text that they have in the command commonTo. A command that
// defines one of these flags differently lists that flag in its own section.
var (
	commonFlags = []string{"brokers", "client-option", "command-config", "profile", "output"}
	commonTo    = []string{"topic", "list"}
)

var flagColumns = []string{"flag", "value", "default", "meaning"}

func writeCommands(p *page) error {
	root := cli.Commands(cli.Program{})
	example, _, err := root.Find(commonTo)
	if err != nil {
		return fmt.Errorf("find the common flags: %w", err)
	}
	var common [][]string
	for _, name := range commonFlags {
		f := example.Flags().Lookup(name)
		if f == nil {
			return fmt.Errorf("%s has no flag --%s: correct commonFlags", example.CommandPath(), name)
		}
		common = append(common, flagRow(f))
	}
	p.add("# Commands\n\nEvery command and flag of `holdfast`. `--help` after a command prints its section.")
	p.verbatim(root.Example)
	p.verbatim(root.Long)
	writeFlags(p, root, common)
	writeChildren(p, root)
	p.add("## Common flags\n\nEach command says which of these it has.")
	p.table(flagColumns, common)
	for _, c := range root.Commands() {
		writeCommand(p, c, "##", common)
	}
	return nil
}

// writeCommand writes the section of a command, followed by the sections of its subcommands.
func writeCommand(p *page, c *cobra.Command, heading string, common [][]string) {
	p.add("%s %s", heading, c.CommandPath())
	usage := code(strings.TrimSuffix(c.UseLine(), " [flags]"))
	if len(c.Aliases) > 0 {
		usage += " (also " + code(c.Aliases...) + ")"
	}
	p.add("%s: %s.", usage, prose(c.Short))
	for _, text := range []string{c.Example, c.Long} {
		if text != "" {
			p.verbatim(text)
		}
	}
	writeFlags(p, c, common)
	writeChildren(p, c)
	for _, child := range c.Commands() {
		writeCommand(p, child, "###", common)
	}
}

func writeChildren(p *page, c *cobra.Command) {
	var rows [][]string
	for _, child := range c.Commands() {
		link := fmt.Sprintf("[%s](#%s)", child.Name(), strings.ReplaceAll(child.CommandPath(), " ", "-"))
		rows = append(rows, []string{link, prose(child.Short)})
	}
	p.table([]string{"command", "what it does"}, rows)
}

func writeFlags(p *page, c *cobra.Command, common [][]string) {
	var rows [][]string
	var shared []string
	add := func(f *pflag.Flag) {
		row := flagRow(f)
		if slices.ContainsFunc(common, func(other []string) bool { return slices.Equal(row, other) }) {
			shared = append(shared, "--"+f.Name)
			return
		}
		rows = append(rows, row)
	}
	c.LocalFlags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	p.table(flagColumns, rows)
	if len(shared) > 0 {
		p.add("[Common flags](#common-flags): %s.", code(shared...))
	}
}

func flagRow(f *pflag.Flag) []string {
	names := code("--" + f.Name)
	if f.Shorthand != "" {
		names = code("-"+f.Shorthand, "--"+f.Name)
	}
	value, usage := pflag.UnquoteUsage(f)
	if f.Hidden {
		names += " (not in `--help`)"
	}
	initial := code(f.DefValue)
	if slices.Contains([]string{"false", "[]", "0", "0s"}, f.DefValue) {
		initial = "" // Zero defaults are omitted, as in --help.
	}
	return []string{names, value, initial, prose(usage)}
}
