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

func writeCommands(p *page) error {
	root := cli.Commands(cli.Program{})
	example, _, err := root.Find(commonTo)
	if err != nil {
		return fmt.Errorf("find the common flags: %w", err)
	}
	var common []string
	for _, name := range commonFlags {
		f := example.Flags().Lookup(name)
		if f == nil {
			return fmt.Errorf("%s has no flag --%s: correct commonFlags", example.CommandPath(), name)
		}
		common = append(common, flagItem(f))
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
	p.add("## Common flags\n\nA command has all of these, unless its section says otherwise.")
	p.list(common)
	for _, c := range root.Commands() {
		writeCommand(p, c, "##", common, nil)
	}
	return nil
}

// section is what the page has explained under a command, so that the command's siblings can link to it.
type section struct {
	command    *cobra.Command
	paragraphs []string
	flags      []string
}

// minSharedFlags is how many flags a command must share with an earlier one before a link replaces their items.
const minSharedFlags = 4

// writeCommand writes the section of a command, followed by the sections of its subcommands. `siblings` holds the
// sections of the earlier commands with the same parent.
func writeCommand(p *page, c *cobra.Command, heading string, common []string, siblings []section) section {
	p.add("%s %s", heading, c.CommandPath())
	for _, other := range c.Root().Commands() {
		if other != c && other.Use == c.Use && other.Short == c.Short {
			p.add("The same as %s.", commandLink(other))
			return section{}
		}
	}
	usage := code(strings.TrimSuffix(c.UseLine(), " [flags]"))
	if len(c.Aliases) > 0 {
		usage += " (also " + code(c.Aliases...) + ")"
	}
	p.add("%s: %s.", usage, prose(c.Short))
	if c.CommandPath() == "holdfast completion" {
		// Its subcommands come from cobra, and repeat one text for each shell.
		p.add("Name `bash`, `fish`, `powershell` or `zsh`, and add `--help` to see how to install the script.")
		return section{}
	}
	written := section{command: c}
	written.paragraphs = writeHelp(p, c, siblings)
	written.flags = writeFlags(p, c, common, siblings)
	var links []string
	for _, child := range c.Commands() {
		links = append(links, commandLink(child))
	}
	if len(links) > 0 {
		p.add("Commands: %s.", strings.Join(links, ", "))
	}
	var earlier []section
	for _, child := range c.Commands() {
		earlier = append(earlier, writeCommand(p, child, "###", common, earlier))
	}
	return written
}

// writeHelp writes a command's examples and description, and returns the paragraphs of the description that it has
// written. A link replaces the paragraphs that an earlier sibling has too.
func writeHelp(p *page, c *cobra.Command, siblings []section) []string {
	var paragraphs, links []string
	if description := strings.TrimSpace(strings.TrimPrefix(c.Long, c.Short+".")); description != "" {
		paragraphs = strings.Split(description, "\n\n")
	}
	for _, sibling := range siblings {
		before := len(paragraphs)
		paragraphs = slices.DeleteFunc(paragraphs, func(text string) bool { return slices.Contains(sibling.paragraphs, text) })
		if len(paragraphs) < before {
			links = append(links, commandLink(sibling.command))
		}
	}
	text := strings.Join(paragraphs, "\n\n")
	if strings.TrimSpace(c.Example) != c.CommandPath() { // Such an example only repeats the heading.
		text = strings.TrimRight(c.Example, "\n") + "\n\n" + text
	}
	if strings.TrimSpace(text) != "" {
		p.verbatim(text)
	}
	if len(links) > 0 {
		p.add("See also %s.", strings.Join(links, ", "))
	}
	return paragraphs
}

func commandLink(c *cobra.Command) string {
	return fmt.Sprintf("[%s](#%s)", c.Name(), strings.ReplaceAll(c.CommandPath(), " ", "-"))
}

// writeFlags lists a command's flags, and links to those that the page has already explained. It returns the list.
func writeFlags(p *page, c *cobra.Command, common []string, siblings []section) []string {
	var flags []*pflag.Flag
	add := func(f *pflag.Flag) { flags = append(flags, f) }
	c.LocalFlags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	var links []string
	commonNames, flags := splitFlags(flags, common)
	for _, sibling := range siblings {
		if names, rest := splitFlags(flags, sibling.flags); len(names) >= minSharedFlags {
			links = append(links, fmt.Sprintf("Flags as in %s: %s.", commandLink(sibling.command), code(names...)))
			flags = rest
		}
	}
	switch {
	case len(commonNames) == len(common):
	case len(commonNames) > 0:
		links = append(links, fmt.Sprintf("[Common flags](#common-flags): only %s.", code(commonNames...)))
	case !c.HasSubCommands():
		links = append(links, "No common flags.")
	}
	var items []string
	for _, f := range flags {
		items = append(items, flagItem(f))
	}
	p.list(items)
	if len(links) > 0 {
		p.add("%s", strings.Join(links, " "))
	}
	return items
}

// splitFlags returns the names of the flags that have an identical item in `items`, and the other flags.
func splitFlags(flags []*pflag.Flag, items []string) (names []string, rest []*pflag.Flag) {
	for _, f := range flags {
		if slices.Contains(items, flagItem(f)) {
			names = append(names, "--"+f.Name)
		} else {
			rest = append(rest, f)
		}
	}
	return names, rest
}

// flagItem describes a flag as --help does: its names, the type of its value, its meaning, and any default but zero.
func flagItem(f *pflag.Flag) string {
	item := code("--" + f.Name)
	if f.Shorthand != "" {
		item = code("-"+f.Shorthand, "--"+f.Name)
	}
	value, usage := pflag.UnquoteUsage(f)
	if value != "" {
		item += " *" + value + "*"
	}
	if f.Hidden {
		item += " (not in `--help`)"
	}
	item += ": " + prose(usage)
	if !slices.Contains([]string{"", "false", "[]", "0", "0s"}, f.DefValue) {
		item += " (default " + code(f.DefValue) + ")"
	}
	return item
}
