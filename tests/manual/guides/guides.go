// Package guides runs the commands from a page of the user guide in a shell, and compares their output with the
// page. The package's own tests need the build tag rig.
package guides

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

// Shell is the environment in which the commands of a guide page are run.
type Shell struct {
	Dir     string
	Brokers string   // Brokers replaces 127.0.0.1:9092 in the page.
	Here    []string // Here lists further replacements in the page, as pairs of old and new text.
	Path    string   // Path is an optional directory that is added to PATH.
	// Quiet excludes the commands' standard error from the comparison.
	Quiet bool
	// Varying optionally matches text that differs from run to run, such as a time. Any two matches count as equal.
	Varying *regexp.Regexp
}

var (
	savedFile = regexp.MustCompile("(?s)this as `([^`]+)`:\n\n```\\w+\n(.*?)```")
	session   = regexp.MustCompile("(?s)```console\n(.*?)```")
)

// Type writes the files that the guide page `name` tells the reader to save, and runs the page's commands. It fails
// the test unless the output matches the page. It returns the number of commands. The name can select a part of the
// page, as [pages.Guide] describes.
func (s Shell) Type(t *testing.T, name string) int {
	t.Helper()
	page := strings.NewReplacer(append([]string{"127.0.0.1:9092", s.Brokers}, s.Here...)...).Replace(pages.Guide(t, name))
	var err error
	for _, file := range savedFile.FindAllStringSubmatch(page, -1) {
		err = errors.Join(err, os.WriteFile(filepath.Join(s.Dir, file[1]), []byte(file[2]), 0o600))
	}
	if err := errors.Join(err, os.Symlink(rig.Binary(t), filepath.Join(s.Dir, "holdfast"))); err != nil {
		t.Fatal(err)
	}
	var typed, want []string
	for _, block := range session.FindAllStringSubmatch(page, -1) {
		// A pipeline may continue on an indented line.
		for line := range strings.Lines(strings.ReplaceAll(block[1], " |\n  ", " | ")) {
			if command, is := strings.CutPrefix(line, "$ "); is {
				typed = append(typed, command)
			} else {
				want = append(want, line)
			}
		}
	}
	out, err := s.run(t, strings.Join(typed, "")+"wait")
	if err != nil || s.masked(out) != s.masked(strings.Join(want, "")) || len(typed) == 0 {
		t.Fatalf("%s prints (%v)\n%s\nand the page has\n%s", name, err, out, strings.Join(want, ""))
	}
	return len(typed)
}

// masked returns `text` with a fixed word in place of each match of Varying.
func (s Shell) masked(text string) string {
	if s.Varying == nil {
		return text
	}
	return s.Varying.ReplaceAllString(text, "VARYING")
}

func (s Shell) run(t *testing.T, script string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var out strings.Builder
	sh := exec.CommandContext(ctx, "sh", "-c", script)
	sh.Dir, sh.Stdout, sh.Stderr = s.Dir, &out, &out
	if s.Quiet {
		sh.Stderr = t.Output()
	}
	sh.Env = []string{"HOME=" + s.Dir, "HOLDFAST_BROKERS=" + s.Brokers, "PATH=" + s.Dir + ":" + s.Path + ":" + os.Getenv("PATH")}
	sh.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	sh.Cancel = func() error { return syscall.Kill(-sh.Process.Pid, syscall.SIGKILL) }
	err := sh.Run()
	return out.String(), err
}
