package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"holdfast/internal/config"
)

// writeImage writes one OCI archive with an image for each platform: the program and
// nothing else that runs.
func (r *release) writeImage(out string, programs []program) error {
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, p := range programs {
		image, err := r.image(p)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.os, Architecture: p.arch}}})
	}
	// The archive's own index has one entry, the image with its name: that is what
	// `podman load`, `skopeo copy oci-archive:` and `ctr image import` look for.
	dir := filepath.Join(r.work, "image")
	top, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	if err := top.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": r.version, "io.containerd.image.name": "docker.io/library/holdfast:" + r.version,
	})); err != nil {
		return err
	}
	files, err := filesBelow(dir)
	if err != nil {
		return err
	}
	return create(filepath.Join(out, r.name()+"_image.tar"), func(w io.Writer) error { return writeTar(w, files, r.time) })
}

// image is the image for one platform.
func (r *release) image(p program) (v1.Image, error) {
	layer, err := r.layer(p)
	if err != nil {
		return nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	when := v1.Time{Time: r.time}
	image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: when, CreatedBy: "make dist"}})
	if err != nil {
		return nil, err
	}
	c, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	c = c.DeepCopy()
	c.OS, c.Architecture, c.Created = p.os, p.arch, when
	c.Config = v1.Config{
		User: fmt.Sprintf("%d:%[1]d", config.ImageUser), WorkingDir: config.ImageData,
		Env:        []string{"PATH=/usr/bin", "HOME=" + config.ImageData},
		Entrypoint: []string{"/usr/bin/holdfast"}, Cmd: []string{"server", "--config", "/etc/holdfast/server.properties"},
		ExposedPorts: map[string]struct{}{"9092/tcp": {}, "9644/tcp": {}}, StopSignal: "SIGTERM",
		Labels: map[string]string{
			"org.opencontainers.image.title": "holdfast", "org.opencontainers.image.description": summary,
			"org.opencontainers.image.version": r.version, "org.opencontainers.image.revision": r.commit,
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
	return mutate.ConfigFile(image, c)
}

// layer is the file system of the image.
func (r *release) layer(p program) (v1.Layer, error) {
	own, err := r.programFiles(p)
	if err != nil {
		return nil, err
	}
	user := fmt.Sprintf("holdfast:x:%d:%[1]d:Holdfast:/var/lib/holdfast:/sbin/nologin\n", config.ImageUser)
	files := []file{
		{path: "etc/", mode: 0o755},
		{path: "etc/group", mode: 0o644, content: fmt.Appendf(nil, "root:x:0:\nholdfast:x:%d:\n", config.ImageUser)},
		{path: "etc/holdfast/", mode: 0o755},
		{path: "etc/holdfast/server.properties", mode: 0o644, content: []byte(config.ImageSettings)},
		{path: "etc/passwd", mode: 0o644, content: []byte("root:x:0:0:root:/:/sbin/nologin\n" + user)},
		{path: "etc/ssl/", mode: 0o755},
		{path: "etc/ssl/certs/", mode: 0o755},
		{path: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, content: authorities()},
		{path: "run/", mode: 0o755},
		{path: "tmp/", mode: 0o1777},
		{path: "usr/", mode: 0o755},
		{path: "usr/bin/", mode: 0o755},
		{path: "usr/share/", mode: 0o755},
		{path: "usr/share/doc/", mode: 0o755},
		{path: "usr/share/doc/holdfast/", mode: 0o755},
		{path: "var/", mode: 0o755},
		{path: "var/lib/", mode: 0o755},
	}
	files = withOpenDirectories(append(files, own...), openDirectories(), config.ImageUser)
	var layer bytes.Buffer
	if err := writeTar(&layer, files, r.time); err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer.Bytes())), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
}

// programFiles are the program and its licences, where an image has them.
func (r *release) programFiles(p program) ([]file, error) {
	content, err := os.ReadFile(p.path)
	if err != nil {
		return nil, err
	}
	licence, err := r.read("LICENSE", "usr/share/doc/holdfast/LICENSE")
	if err != nil {
		return nil, err
	}
	notices := r.noticesOf(p)
	notices.path = "usr/share/doc/holdfast/" + notices.path
	return []file{{path: "usr/bin/holdfast", mode: 0o755, content: content}, licence, notices}, nil
}

// openDirectories are where a broker in an image may have to write.
func openDirectories() []string {
	return append(config.KafkaDataDirs(), config.ImageData, path.Dir(config.ImageSecret))
}

// withOpenDirectories adds directories that every user may write to, with those above them that are missing. A new volume
// takes its mode from the directory that it covers, and files for Kafka's images often name a user of their own.
func withOpenDirectories(files []file, dirs []string, owner int) []file {
	for _, dir := range dirs {
		files = withDirectories(files, dir, file{mode: 0o777, owner: owner})
	}
	return sorted(files)
}

// withDirectories adds dir and those above it, where they are missing, with the mode and owner of like.
func withDirectories(files []file, dir string, like file) []file {
	for ; dir != "/"; dir = path.Dir(dir) {
		like.path = dir[1:] + "/"
		if !slices.ContainsFunc(files, func(f file) bool { return f.path == like.path }) {
			files = append(files, like)
		}
	}
	return files
}

func sorted(files []file) []file {
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.path, b.path) })
	return files
}

// authorities are those that Mozilla trusts, as PEM. One that it trusts only with a limit is left out: PEM cannot say so.
func authorities() []byte {
	text := []byte("# The certificate authorities of Mozilla's NSS, from golang.org/x/crypto/x509roots/fallback.\n" +
		"# Their list is under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

// filesBelow reads a directory with all that is below it, sorted.
func filesBelow(dir string) (files []file, err error) {
	err = filepath.WalkDir(dir, func(at string, d fs.DirEntry, err error) error {
		if err != nil || at == dir {
			return err
		}
		name, err := filepath.Rel(dir, at)
		if err != nil {
			return err
		}
		if d.IsDir() {
			files = append(files, file{path: filepath.ToSlash(name) + "/", mode: 0o755})
			return nil
		}
		content, err := os.ReadFile(at)
		files = append(files, file{path: filepath.ToSlash(name), mode: 0o644, content: content})
		return err
	})
	return files, err
}
