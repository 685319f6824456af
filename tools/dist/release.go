package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const summary = "Kafka-compatible log broker that never loses an acknowledged write"

// release is what is built, and from what.
type release struct {
	root    string // of the repository
	work    string // for files that do not stay
	version string
	commit  string
	time    time.Time
	manual  []file // man pages and completions
	docs    []file
	notices map[string]string // licences by module and version

	consoleLicences string // of the libraries in its pages
	goflags         string // what tools/goflags prints
}

// file is one file of an archive, or a directory, whose path ends in a slash.
type file struct {
	path    string
	mode    os.FileMode
	owner   int // user and group
	content []byte
	link    string // what a symbolic link points to; only in a tar
}

func newRelease(work string) (*release, error) {
	root, err := command("", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	r := &release{root: root, work: work, notices: map[string]string{}}
	if r.goflags, err = command(root, "sh", "tools/goflags"); err != nil {
		return nil, err
	}
	said, err := command(root, "git", "log", "-1", "--format=%H %ct")
	if err != nil {
		return nil, err
	}
	commit, seconds, _ := strings.Cut(said, " ")
	when, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil || len(commit) < 12 {
		return nil, fmt.Errorf("git log says %q: want a commit and its time", said)
	}
	r.commit, r.time = commit[:12], time.Unix(when, 0).UTC()
	changed, err := command(root, "git", "status", "--porcelain")
	if err != nil {
		return nil, err
	}
	if changed != "" {
		r.commit += "-changed"
		fmt.Fprintln(os.Stderr, "dist: files differ from the last commit, so this is not a release that others can repeat")
	}
	if r.docs, err = r.readDocs(); err != nil {
		return nil, err
	}
	return r, r.readManual()
}

// name is how files of the release begin.
func (r *release) name() string { return "holdfast_" + r.version }

// read takes files of the repository into an archive or a package.
func (r *release) read(from, to string) (file, error) {
	content, err := os.ReadFile(filepath.Join(r.root, from))
	return file{path: to, mode: 0o644, content: content}, err
}

// command runs a program and returns what it says, without the last line's end.
func command(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	return output(cmd)
}

func output(cmd *exec.Cmd) (string, error) {
	said, err := cmd.Output()
	if failed, ok := err.(*exec.ExitError); ok {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(failed.Stderr)))
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
	}
	return strings.TrimRight(string(said), "\n"), nil
}
