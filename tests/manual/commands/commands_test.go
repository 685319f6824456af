package commands

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/internal/cli/compat"
)

var (
	placeholder = regexp.MustCompile(`^[A-Z<]|\$|\.\.\.|…`)
	commandName = regexp.MustCompile(`^[a-z][a-z-]*$`)
	longFlag    = regexp.MustCompile(`^--([a-z][a-z-]*)(?:[ =]|$)`)
	// otherProgram matches a page that mentions another program. On such a page, a flag without a command may
	// belong to that program.
	otherProgram = regexp.MustCompile("(?m)(?:^ *|`|\\$ )(?:kafka-[a-z-]{4,}|rpk|helm|kubectl|docker|podman)\\b")
	// lookalikes matches text that only resembles holdfast commands or flags: log messages, and flags of systemctl
	// and Docker.
	lookalikes = regexp.MustCompile(`^(?:topic deleted|group deleted|log recovered|--no-block|--ulimit.*)$`)
)

// checker holds holdfast's command tree and counts the command lines that it has checked.
type checker struct {
	root    *cobra.Command
	checked int
}

func newChecker() *checker {
	root := cli.Commands(cli.Program{})
	root.AddCommand(compat.Command(&command.App{}))
	return &checker{root: root}
}

func (c *checker) faultsOf(page string) (faults []string) {
	namesOthers := otherProgram.MatchString(page)
	for _, s := range snippetsOf(page) {
		if lookalikes.MatchString(s.text) {
			continue
		}
		calls := s.calls()
		if words := wordsOf(s.text); s.isInline && c.isShortCall(words) {
			calls = append(calls, words)
		}
		for _, words := range calls {
			if err := c.parse(words, s.isInline); err != nil {
				faults = append(faults, fmt.Sprintf("%d: %s: %v", s.line, s.text, err))
			}
		}
		if flag := longFlag.FindStringSubmatch(s.text); flag != nil && s.isInline && !namesOthers && !hasFlag(c.root, flag[1]) {
			faults = append(faults, fmt.Sprintf("%d: no command has --%s", s.line, flag[1]))
		}
	}
	return faults
}

// isShortCall reports whether the words are a command without the program's name, such as `cluster health` or
// `produce --resume`. More than two words without a flag are a message, such as `topic orders is full`.
func (c *checker) isShortCall(words []string) bool {
	if len(words) < 2 || !slices.ContainsFunc(c.root.Commands(), func(cmd *cobra.Command) bool { return cmd.Name() == words[0] }) {
		return false
	}
	return len(words) == 2 || slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, "-") })
}

// parse checks a command line against holdfast's commands and flags. Inline code may name a flag without its value.
// Positional arguments are not counted, because prose omits them too.
func (c *checker) parse(words []string, isInline bool) error {
	c.checked++
	cmd, rest, err := c.root.Find(words)
	if err != nil || cmd.DisableFlagParsing || slices.Equal(words, []string{"--version"}) {
		return err
	}
	if cmd.HasSubCommands() && len(rest) > 0 && commandName.MatchString(rest[0]) {
		if err := cmd.ValidateArgs(rest[:1]); err != nil {
			return err
		}
	}
	if cmd.HasSubCommands() && len(rest) > 0 && placeholder.MatchString(rest[0]) {
		return nil
	}
	if isInline {
		rest = append(rest, "VALUE")
	}
	cmd.InitDefaultHelpFlag()
	return cmd.Flags().ParseAll(rest, func(f *pflag.Flag, value string) error {
		if placeholder.MatchString(value) {
			return nil
		}
		return cmd.Flags().Set(f.Name, value)
	})
}

func hasFlag(cmd *cobra.Command, name string) bool {
	return name == "help" || cmd.Flags().Lookup(name) != nil ||
		slices.ContainsFunc(cmd.Commands(), func(child *cobra.Command) bool { return hasFlag(child, name) })
}

func TestManual_NamesOnlyWhatTheParserKnows(t *testing.T) {
	repository, c := os.DirFS("../../.."), newChecker()
	for _, top := range []string{"README.md", "docs"} {
		err := fs.WalkDir(repository, top, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".md") {
				return err
			}
			page, err := fs.ReadFile(repository, name)
			for _, fault := range c.faultsOf(string(page)) {
				t.Errorf("%s:%s", name, fault)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d command lines", c.checked)
	if c.checked < 500 {
		t.Error("too few command lines were found")
	}
}

func TestManual_MistakesAreFound(t *testing.T) {
	c := newChecker()
	for _, page := range []string{
		"Ask `holdfast can-stop 1`.",
		"Ask `cluster helth`.",
		"Use `produce --nonsense`.",
		"Add `--nonsense`.",
		"    holdfast topic create orders -p many",
		"    holdfast topic create orders -p",
		"```sh\nseq 3 | bin/holdfast produce orders -f '%k | %v' \\\n  --nonsense\n```",
		"```console\n$ docker compose exec kafka holdfast user make root\n```",
	} {
		if faults := c.faultsOf(page); len(faults) != 1 {
			t.Errorf("%q: want one fault, got %q", page, faults)
		}
	}
}
