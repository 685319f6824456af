package cli_test

import (
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/internal/cli/connect"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

// featureLines returns the lines of a file in testdata/all_features, without comments and empty lines.
func featureLines(t *testing.T, name string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "all_features", name))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestAllFeatures_EveryCommandIsListed(t *testing.T) {
	t.Parallel()
	root, listed := cli.Commands(cli.Program{}), map[string]bool{}
	for _, line := range featureLines(t, "commands.txt") {
		cmd, _, err := root.Find(strings.Fields(strings.TrimPrefix(line, "skip ")))
		if err != nil || !cmd.HasParent() {
			t.Fatalf("%q names no command: %v", line, err)
		}
		listed[cmd.CommandPath()] = true
	}
	for queue := root.Commands(); len(queue) > 0; queue = queue[1:] {
		cmd := queue[0]
		if !cmd.Hidden && !cmd.HasSubCommands() && !listed[cmd.CommandPath()] {
			t.Errorf("add `%s` to testdata/all_features/commands.txt", cmd.CommandPath())
		}
		queue = append(queue, cmd.Commands()...)
	}
}

func TestAllFeatures_EveryPageIsListed(t *testing.T) {
	t.Parallel()
	mux, missing := http.NewServeMux(), map[string]bool{}
	for _, set := range pages.All() {
		for pattern := range set.Routes {
			if !strings.HasPrefix(pattern, "POST ") {
				mux.Handle(pattern, http.NotFoundHandler())
				missing[pattern] = true
			}
		}
	}
	for _, line := range featureLines(t, "pages.txt") {
		path := strings.Fields(strings.TrimPrefix(line, "skip "))[0]
		_, pattern := mux.Handler(httptest.NewRequest(http.MethodGet, path, nil))
		delete(missing, pattern)
	}
	for pattern := range missing {
		t.Errorf("add a URL for %q to testdata/all_features/pages.txt", pattern)
	}
}

// featureCluster is a healthy cluster of six brokers that uses all features. It mirrors one cluster, and has another as its
// standby.
type featureCluster struct {
	t         *testing.T
	browser   *consoletest.Browser
	target    string // target holds the flags that connect a command to the cluster.
	bySecret  string // bySecret holds the flags of a command on a broker's machine, which has the secret but no login.
	variables *strings.Replacer
}

func startAllFeatures(t *testing.T) featureCluster {
	source, store, dir := startCluster(t, brokertest.LoopbackOptions{Set: quickGroups}), t.TempDir(), t.TempDir()
	settings := append(featureLines(t, "server.properties"), "archive.url="+store, "mirror.link.old.bootstrap.servers="+source.Addresses[0])
	c := consoletest.Start(t, consoletest.Options{Brokers: 6, Secure: true, Set: settings}, pages.All()...)
	standby := startCluster(t, brokertest.LoopbackOptions{Secure: true,
		Set: append(linkTo(c.Addresses[0], brokertest.Password), quickGroups...)})
	login := filepath.Join(dir, "admin.properties")
	c.Must(os.WriteFile(login, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password="+
		brokertest.Password+"\n"), 0o600))
	f := featureCluster{t: t, browser: c.Login("admin"), target: " -F " + login + " -b " + c.Addresses[0],
		bySecret: " -X broker.secret.file=" + filepath.Join(filepath.Dir(c.Dir(0)), "secret") + " -b " + c.Addresses[0],
		variables: strings.NewReplacer("$SOURCE", source.Addresses[0], "$STANDBY", standby.Addresses[0], "$LOGIN", login,
			"$STORE", store, "$DIR", dir)}
	for _, line := range featureLines(t, "setup.txt") {
		// A step is repeated, because the step before it may not have reached every broker.
		polling.Backoff(forever).UntilNil(t, line, func() error { _, err := expectText(line, f.run); return err })
	}
	return f
}

// run runs a command line, and returns an error if the command fails.
func (f featureCluster) run(line string) (string, error) {
	line, input, _ := strings.Cut(f.variables.Replace(line), " <<< ")
	if !strings.Contains(line, " -b ") && !strings.Contains(line, " --url ") {
		line += f.target
	}
	c := newCall(strings.ReplaceAll(input, `\n`, "\n") + "\n")
	c.env = []string{f.variables.Replace("XDG_CONFIG_HOME=$DIR")}
	code := c.run(f.t, strings.Fields(line)...)
	findsRisks := code == 10 && strings.HasPrefix(line, "doctor -") // The brokers share a machine and a temporary directory.
	if code != 0 && !findsRisks {
		return "", fmt.Errorf("exit status %d: %s%s", code, c.out, c.err)
	}
	return c.out.String() + c.err.String(), nil
}

// open returns the text of a page, and an error unless its HTTP status is 200.
func (f featureCluster) open(line string) (string, error) {
	path, from, isLink := strings.Cut(line, " from ")
	if isLink {
		link := regexp.MustCompile(regexp.QuoteMeta(path) + `\?[^"]*`).FindString(f.browser.Get(from).Body)
		if path = html.UnescapeString(link); path == "" {
			return "", fmt.Errorf("%s has no such link", from)
		}
	}
	page := f.browser.Get(path)
	if page.Status != http.StatusOK || page.URL.Path == "/login" {
		return "", fmt.Errorf("status %d: %s", page.Status, page.Text())
	}
	return page.Text(), nil
}

// expectText splits a line at " => ", passes the first part to read, and checks that the output has the other parts. It
// returns the output without them.
func expectText(line string, read func(string) (string, error)) (string, error) {
	parts := strings.Split(line, " => ")
	text, err := read(parts[0])
	if err != nil {
		return "", err
	}
	text = strings.Join(strings.Fields(text), " ")
	for _, want := range parts[1:] {
		if !strings.Contains(text, want) {
			return "", fmt.Errorf("it does not say %q: %s", want, text)
		}
		text = strings.ReplaceAll(text, want, "")
	}
	return text, nil
}

var saysUnknown = regexp.MustCompile(`(?i)\b(unknown|not known|has not (said|reported)|cannot be read)\b`)

// mayBeUnknown matches the version of franz-go in a test program, and the traffic in a cluster's first minutes.
var mayBeUnknown = regexp.MustCompile(`(?i)kgo unknown|traffic is not known[:.] the brokers have been running for less than`)

// linesThatUseTheSecret returns the lines of commands.txt whose commands declare that the broker secret replaces a login.
func linesThatUseTheSecret(t *testing.T) (lines []string) {
	root := cli.Commands(cli.Program{})
	for _, line := range featureLines(t, "commands.txt") {
		cmd, _, err := root.Find(strings.Fields(line))
		if err == nil && connect.SecretUseOf(cmd) != connect.SecretNever && !strings.Contains(line, " --url ") {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestAllFeatures_NothingFailsOrIsUnknown(t *testing.T) {
	t.Parallel()
	f := startAllFeatures(t)
	pending := map[string]func(string) (string, error){}
	for file, read := range map[string]func(string) (string, error){"commands.txt": f.run, "pages.txt": f.open} {
		for _, line := range featureLines(t, file) {
			if !strings.HasPrefix(line, "skip ") {
				pending[line] = read
			}
		}
	}
	for _, line := range linesThatUseTheSecret(t) {
		words, _, _ := strings.Cut(line, " => ")
		pending[words+f.bySecret+line[len(words):]] = f.run
	}
	// Failed lines are repeated, because some figures appear only after the brokers' next sample.
	polling.Within(forever).Every(time.Second).UntilNil(t, "all commands and pages work", func() (all error) {
		for line, read := range pending {
			text, err := expectText(line, read)
			text = mayBeUnknown.ReplaceAllString(text, "")
			if found := saysUnknown.FindString(text); err == nil && found != "" {
				err = fmt.Errorf("it says %q: %s", found, text)
			}
			if err != nil {
				all = errors.Join(all, fmt.Errorf("%s: %w", line, err))
			} else {
				delete(pending, line)
			}
		}
		return all
	})
}
