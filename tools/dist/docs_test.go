package main

import (
	"archive/zip"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The binary is an empty placeholder, so nothing is compiled.
func TestRelease_HasTheManual(t *testing.T) {
	r, err := newRelease(t.TempDir())
	check(t, err)
	p := program{platform: platform{"windows", "amd64"}, path: filepath.Join(r.work, "program")}
	check(t, os.WriteFile(p.path, nil, 0o755))

	t.Run("archive", func(t *testing.T) {
		name := r.name() + "_windows_amd64"
		check(t, r.writeArchive(r.work, p))
		z, err := zip.OpenReader(filepath.Join(r.work, name+".zip"))
		check(t, err)
		defer func() { check(t, z.Close()) }()
		top, err := fs.Sub(z, name)
		check(t, err)
		checkManual(t, r, top)
	})
	for _, kind := range []string{"deb", "rpm"} {
		t.Run(kind, func(t *testing.T) {
			contents, err := r.contents(p, kind)
			check(t, err)
			installed := fstest.MapFS{}
			for _, c := range contents {
				if name, is := strings.CutPrefix(c.Destination, "/usr/share/doc/holdfast/"); is && c.Source != "" {
					data, err := os.ReadFile(c.Source)
					check(t, err)
					installed[name] = &fstest.MapFile{Data: data}
				}
			}
			checkManual(t, r, installed)
		})
	}
}

// checkManual checks that the packaged manual has the pages that the source code refers to, and the target of every
// link and image.
func checkManual(t *testing.T, r *release, top fs.FS) {
	named, err := command(r.root, "git", "grep", "-ohE", `docs/[a-z0-9/_-]+\.md`, "--", "internal/*.go", ":!*_test.go", "deploy", assets)
	check(t, err)
	for _, name := range append(strings.Fields(named), "README.md", "deploy/prometheus/alerts.yml", "docs/internals/pictures/accident.svg") {
		if _, err := fs.Stat(top, name); err != nil {
			t.Errorf("%s is not packed", name)
		}
	}
	links, target := 0, regexp.MustCompile(`\]\(([^):#\s]+)[)#]`)
	check(t, fs.WalkDir(top, ".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(page, ".md") {
			return err
		}
		text, err := fs.ReadFile(top, page)
		for _, m := range target.FindAllStringSubmatch(string(text), -1) {
			links++
			if _, err := fs.Stat(top, path.Join(path.Dir(page), m[1])); err != nil {
				t.Errorf("%s links to %s, which is not packed", page, m[1])
			}
		}
		return err
	}))
	if links < 100 {
		t.Errorf("only %d links are left in the manual", links)
	}
}

func TestUnlinkSource(t *testing.T) {
	const kept = "[a](a.md#top), [all](../guide/), [here](#top), [web](https://example.com/x), "
	got := unlinkSource("docs/guide/b.md", kept+"[tests](../../tests/README.md#rigs)", []string{"docs/guide", "docs/guide/a.md"})
	if want := kept + "tests (`tests/README.md` in the source)"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
