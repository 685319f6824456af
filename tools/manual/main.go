// Command manual prints, as JSON, the parts of a release that are generated from the CLI's code: the version, the
// man pages, the shell completions and the licences of the web console's libraries. tools/dist runs it with the
// time of the commit:
//
//	go run ./tools/manual 2026-01-02T15:04:05Z
//
// It is separate from tools/dist, because the module of tools/dist would otherwise have to list and recompile all
// of the product's dependencies.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"holdfast/internal/cli"
	"holdfast/internal/console/web"
)

type file struct {
	Path    string
	Content []byte
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("give the date of the man pages, such as 2026-01-02T15:04:05Z")
	}
	date, err := time.Parse(time.RFC3339, args[0])
	if err != nil {
		return err
	}
	files, err := manual(date)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"Version": cli.Version, "Licences": web.Licences(), "Files": files})
}

// manual generates the man pages and shell completions from the CLI's command tree.
func manual(date time.Time) ([]file, error) {
	dir, err := os.MkdirTemp("", "holdfast-man-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // A leftover temporary directory is harmless.
	root := cli.Commands(cli.Program{})
	forEach(root, func(c *cobra.Command) { c.DisableAutoGenTag = true })
	header := &doc.GenManHeader{Section: "1", Manual: "Holdfast", Source: "holdfast " + cli.Version, Date: &date}
	if err := doc.GenManTree(root, header, dir); err != nil {
		return nil, fmt.Errorf("man pages: %w", err)
	}
	var files []file
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		content, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		files = append(files, file{"man/" + e.Name(), content})
	}
	for _, c := range []struct {
		path  string
		write func(*bytes.Buffer) error
	}{
		{"completions/holdfast.bash", func(b *bytes.Buffer) error { return root.GenBashCompletionV2(b, true) }},
		{"completions/_holdfast", func(b *bytes.Buffer) error { return root.GenZshCompletion(b) }},
		{"completions/holdfast.fish", func(b *bytes.Buffer) error { return root.GenFishCompletion(b, true) }},
		{"completions/holdfast.ps1", func(b *bytes.Buffer) error { return root.GenPowerShellCompletionWithDesc(b) }},
	} {
		var text bytes.Buffer
		if err := c.write(&text); err != nil {
			return nil, fmt.Errorf("%s: %w", c.path, err)
		}
		files = append(files, file{c.path, text.Bytes()})
	}
	return files, nil
}

func forEach(c *cobra.Command, do func(*cobra.Command)) {
	do(c)
	for _, child := range c.Commands() {
		forEach(child, do)
	}
}
