package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

var noticeFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)`)

// readNotices keeps the licences of modules: they ask to go wherever the program goes.
func (r *release) readNotices(modules []*debug.Module) error {
	for _, m := range modules {
		if r.notices[m.Path+" "+m.Version] != "" {
			continue
		}
		said, err := command(r.root, "go", "mod", "download", "-json", m.Path+"@"+m.Version)
		if err != nil {
			return err
		}
		var where struct{ Dir string }
		if err := json.Unmarshal([]byte(said), &where); err != nil {
			return err
		}
		text, err := noticesIn(where.Dir)
		if err != nil {
			return fmt.Errorf("licence of %s: %w", m.Path, err)
		}
		r.notices[m.Path+" "+m.Version] = text
	}
	return nil
}

func noticesIn(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for _, e := range entries {
		if e.IsDir() || !noticeFile.MatchString(e.Name()) {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&text, "%s\n\n", strings.TrimSpace(strings.ReplaceAll(string(content), "\r\n", "\n")))
	}
	if text.Len() == 0 {
		return "", errors.New("its module has none")
	}
	return text.String(), nil
}

// noticesOf is the file of licences that goes with a program.
func (r *release) noticesOf(p program) file {
	text := "Holdfast contains these works of others, and the runtime and library of Go, which have the licence of golang.org/x/sys.\n\n"
	names := make([]string, len(p.modules))
	for i, m := range p.modules {
		names[i] = m.Path + " " + m.Version
	}
	slices.Sort(names)
	for _, name := range names {
		text += "==== " + name + "\n\n" + r.notices[name]
	}
	text += r.consoleLicences
	return file{path: "THIRD_PARTY_LICENSES", mode: 0o644, content: []byte(text)}
}
