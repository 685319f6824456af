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
	writeFlags(p, root, common, nil)
	var index [][]string
	for _, c := range root.Commands() {
		index = append(index, []string{commandLink(c), prose(c.Short)})
	}
	p.table([]string{"command", "what it does"}, index)
	p.add("## Common flags\n\nEach command says which of these it has.")
	p.table(flagColumns, common)
	for _, c := range root.Commands() {
		writeCommand(p, c, "##", common, nil)
	}
	return nil
}

// flagTable is the table of flags in a command's section.
type flagTable struct {
	command *cobra.Command
	rows    [][]string
}

// minSharedFlags is how many flags a command must share with an earlier one before a link replaces their rows.
const minSharedFlags = 4

// writeCommand writes the section of a command, followed by the sections of its subcommands. `siblings` holds the
// tables of the earlier commands with the same parent.
func writeCommand(p *page, c *cobra.Command, heading string, common [][]string, siblings []flagTable) flagTable {
	p.add("%s %s", heading, c.CommandPath())
	for _, other := range c.Root().Commands() {
		if other != c && other.Use == c.Use && other.Short == c.Short {
			p.add("The same as %s.", commandLink(other))
			return flagTable{}
		}
	}
	usage := code(strings.TrimSuffix(c.UseLine(), " [flags]"))
	if len(c.Aliases) > 0 {
		usage += " (also " + code(c.Aliases...) + ")"
	}
	p.add("%s: %s.", usage, prose(c.Short))
	for _, text := range []string{c.Example, strings.TrimSpace(strings.TrimPrefix(c.Long, c.Short+"."))} {
		if text != "" {
			p.verbatim(text)
		}
	}
	table := writeFlags(p, c, common, siblings)
	var links []string
	for _, child := range c.Commands() {
		links = append(links, commandLink(child))
	}
	if len(links) > 0 {
		p.add("Commands: %s.", strings.Join(links, ", "))
	}
	var tables []flagTable
	for _, child := range c.Commands() {
		tables = append(tables, writeCommand(p, child, "###", common, tables))
	}
	return table
}

func commandLink(c *cobra.Command) string {
	return fmt.Sprintf("[%s](#%s)", c.Name(), strings.ReplaceAll(c.CommandPath(), " ", "-"))
}

// writeFlags writes the table of a command's flags, and links to those that the page has already explained.
func writeFlags(p *page, c *cobra.Command, common [][]string, siblings []flagTable) flagTable {
	var flags []*pflag.Flag
	add := func(f *pflag.Flag) { flags = append(flags, f) }
	c.LocalFlags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	var links []string
	commonNames, flags := splitFlags(flags, common)
	for _, sibling := range siblings {
		if names, rest := splitFlags(flags, sibling.rows); len(names) >= minSharedFlags {
			links = append(links, fmt.Sprintf("Flags as in %s: %s.", commandLink(sibling.command), code(names...)))
			flags = rest
		}
	}
	if len(commonNames) == len(common) {
		links = append(links, "All [common flags](#common-flags) apply.")
	} else if len(commonNames) > 0 {
		links = append(links, fmt.Sprintf("[Common flags](#common-flags): %s.", code(commonNames...)))
	}
	table := flagTable{command: c}
	for _, f := range flags {
		table.rows = append(table.rows, flagRow(f))
	}
	p.table(flagColumns, table.rows)
	if len(links) > 0 {
		p.add("%s", strings.Join(links, " "))
	}
	return table
}

// splitFlags returns the names of the flags that have an identical row in `rows`, and the other flags.
func splitFlags(flags []*pflag.Flag, rows [][]string) (names []string, rest []*pflag.Flag) {
	for _, f := range flags {
		if slices.ContainsFunc(rows, func(row []string) bool { return slices.Equal(row, flagRow(f)) }) {
			names = append(names, "--"+f.Name)
		} else {
			rest = append(rest, f)
		}
	}
	return names, rest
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
