package commands

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/connect"
	"holdfast/tests/manual/pages"
)

const (
	loginSection  = "security.md#log-in-as-an-administrator"
	secretSection = "security.md#use-the-secret-instead-of-a-login"
)

// operatingGuides returns the guides that the manual's index lists for operating, backing up and migrating a cluster.
func operatingGuides(t *testing.T) (names []string) {
	index, err := os.ReadFile("../../../docs/README.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?s)## Operate a cluster\n.*## Reference\n`).FindString(string(index))
	for _, link := range regexp.MustCompile(`(?m)^\| \[[^]]+\]\(guide/([^)#]+)`).FindAllStringSubmatch(rows, -1) {
		names = append(names, link[1])
	}
	if !slices.Contains(names, "upgrade.md") {
		t.Fatalf("the operating guides were not found in the index: %q", names)
	}
	return names
}

// needingLogin returns the commands in a text that connect to a cluster, and cannot use the broker secret.
func (c *checker) needingLogin(text string) (names []string) {
	for _, s := range snippetsOf(text) {
		calls := s.calls()
		if words := wordsOf(s.text); s.isInline && c.isShortCall(words) {
			calls = append(calls, words)
		}
		for _, words := range calls {
			if cmd, _, err := c.root.Find(words); err == nil && connects(cmd) && connect.SecretUseOf(cmd) == connect.SecretNever {
				names = append(names, cmd.CommandPath())
			}
		}
	}
	return names
}

func connects(cmd *cobra.Command) bool { return cmd.Flags().Lookup("profile") != nil }

// TestAllFeatures in package cli shows that the commands work with the secret if they declare so.
func TestOperatingGuides_SayWhichLoginTheirCommandsNeed(t *testing.T) {
	c := newChecker()
	for _, name := range operatingGuides(t) {
		page := pages.Guide(t, name)
		if commands := c.needingLogin(page); len(commands) > 0 && !strings.Contains(page, "login]("+loginSection+")") {
			t.Errorf("%s must say that a login is needed, with a link to %s, for %q", name, loginSection, commands)
		}
	}
}

func TestOperatingGuides_ARollingRestartNeedsOnlyTheSecret(t *testing.T) {
	for _, section := range []string{"upgrade.md#restart-brokers", "upgrade.md#1-upgrade-each-broker"} {
		blocks := "```\n" + strings.Join(pages.Blocks(t, section, "console"), "")
		if commands := newChecker().needingLogin(blocks); len(commands) > 0 {
			t.Errorf("%s: %q need a login", section, commands)
		}
	}
}

func TestSecurityGuide_ListsTheCommandsThatUseTheSecret(t *testing.T) {
	_, list, _ := strings.Cut(pages.Guide(t, secretSection), "\n- ")
	list, _, _ = strings.Cut(list, "\n\n")
	for queue := newChecker().root.Commands(); len(queue) > 0; queue = queue[1:] {
		cmd := queue[0]
		if cmd.Hidden {
			continue
		}
		queue = append(queue, cmd.Commands()...)
		name := strings.TrimPrefix(cmd.CommandPath(), "holdfast ")
		family, _, _ := strings.Cut(name, " ")
		isListed := strings.Contains(list, "`"+name+"`") || strings.Contains(list, "`"+family+"`")
		if use := connect.SecretUseOf(cmd); connects(cmd) && isListed != (use != connect.SecretNever) {
			t.Errorf("`%s` declares the use %q of the secret, which differs from the list in %s", name, use, secretSection)
		}
	}
}
