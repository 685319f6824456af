package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

const (
	assets      = "tools/dist/files/"
	docDir      = "/usr/share/doc/holdfast"
	description = `Any Kafka client works with it. Nothing is acknowledged before it is on stable
storage, on every replica that counts as in sync. One program holds the broker
and its tools.`
)

// writePackages writes a .deb and an .rpm for systems with systemd.
func (r *release) writePackages(out string, p program) error {
	// A hyphen has a special meaning in both deb and rpm versions. Given the prerelease separately, nfpm writes
	// 1.0.0~dev, which sorts before 1.0.0.
	version, prerelease, _ := strings.Cut(r.version, "-")
	for _, kind := range []string{"deb", "rpm"} {
		contents, err := r.contents(p, kind)
		if err != nil {
			return err
		}
		info := &nfpm.Info{
			Name: "holdfast", Arch: p.arch, Platform: p.os, Version: version, Prerelease: prerelease,
			Section: "net", Priority: "optional",
			Maintainer: "The Holdfast authors", License: "Apache-2.0", MTime: r.time, DisableGlobbing: true,
			Description: map[string]string{"deb": summary + "\n" + description, "rpm": description}[kind],
			Overridables: nfpm.Overridables{
				Contents: contents,
				Scripts: nfpm.Scripts{
					PostInstall: r.asset("postinstall.sh"), PreRemove: r.asset("preremove.sh"), PostRemove: r.asset("postremove.sh"),
				},
				Depends: map[string][]string{"deb": {"passwd"}, "rpm": {"shadow-utils"}}[kind],
				RPM:     nfpm.RPM{BuildHost: "localhost", Summary: summary, Group: "System Environment/Daemons"},
			},
		}
		packager, err := nfpm.Get(kind)
		if err != nil {
			return err
		}
		name := filepath.Join(out, packager.ConventionalFileName(info))
		if err := create(name, func(w io.Writer) error { return packager.Package(info, w) }); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
	}
	return nil
}

// asset returns the path of a source file that only the .deb and .rpm packages use.
func (r *release) asset(name string) string { return filepath.Join(r.root, assets, name) }

// contents returns the files of a package, at the paths that are conventional for `kind` ("deb" or "rpm").
func (r *release) contents(p program, kind string) (files.Contents, error) {
	zsh, licence := "/usr/share/zsh/vendor-completions/", docDir+"/copyright"
	if kind == "rpm" {
		zsh, licence = "/usr/share/zsh/site-functions/", "/usr/share/licenses/holdfast/LICENSE"
	}
	places := map[string]string{
		"completions/holdfast.bash": "/usr/share/bash-completion/completions/holdfast",
		"completions/_holdfast":     zsh + "_holdfast",
		"completions/holdfast.fish": "/usr/share/fish/vendor_completions.d/holdfast.fish",
		"LICENSE":                   licence,
		"THIRD_PARTY_LICENSES":      filepath.Dir(licence) + "/THIRD_PARTY_LICENSES",
	}
	c := files.Contents{r.content(p.path, "/usr/bin/holdfast", files.TypeFile, 0o755)}
	placed, folders := r.docsIn(docDir)
	for _, f := range r.shared(p) {
		to := places[f.path]
		if page, is := strings.CutPrefix(f.path, "man/"); is {
			to = "/usr/share/man/man1/" + page + ".gz"
			content, err := zipped(f.content)
			if err != nil {
				return nil, err
			}
			f.content = content
		}
		if to != "" {
			placed = append(placed, file{path: to, content: f.content})
		}
	}
	for _, f := range placed {
		from := filepath.Join(r.work, kind, p.arch, f.path)
		if err := os.MkdirAll(filepath.Dir(from), 0o755); err != nil {
			return nil, err
		}
		if err := os.WriteFile(from, f.content, 0o644); err != nil {
			return nil, err
		}
		c = append(c, r.content(from, f.path, files.TypeFile, 0o644))
	}
	for _, folder := range folders { // List the directories too, because rpm only removes directories that the package lists.
		c = append(c, r.content("", folder, files.TypeDir, 0o755))
	}
	c = append(c, r.content(r.asset("holdfast.service"), "/usr/lib/systemd/system/holdfast.service", files.TypeFile, 0o644),
		r.content("", "/etc/holdfast", files.TypeDir, 0o755),
		r.content(r.asset("server.properties"), "/etc/holdfast/server.properties", files.TypeConfigNoReplace, 0o644))
	if kind == "deb" {
		c = append(c, r.content(r.asset("needrestart.conf"), "/etc/needrestart/conf.d/holdfast.conf", files.TypeConfigNoReplace, 0o644))
	}
	return c, nil
}

func (r *release) content(from, to, kind string, mode os.FileMode) *files.Content {
	info := &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: r.time}
	return &files.Content{Source: from, Destination: to, Type: kind, FileInfo: info}
}

// zipped compresses `content` with gzip, the format in which man pages are installed.
func zipped(content []byte) ([]byte, error) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(content); err != nil {
		return nil, err
	}
	err = w.Close()
	return b.Bytes(), err
}
