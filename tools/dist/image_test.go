package main

import (
	"archive/tar"
	"crypto/x509"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/config"
)

func TestLayer_HasKafkasDirectoriesAndAuthorities(t *testing.T) {
	p := program{path: filepath.Join(t.TempDir(), "holdfast")}
	if err := os.WriteFile(p.path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	layer, err := (&release{root: "../.."}).layer(p)
	if err != nil {
		t.Fatal(err)
	}
	content, err := layer.Uncompressed()
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	modes, pool, trusts := map[string]int64{"/": 0o755}, x509.NewCertPool(), false
	for archive := tar.NewReader(content); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		name := "/" + strings.TrimSuffix(h.Name, "/")
		if modes[name] != 0 || modes[path.Dir(name)] == 0 {
			t.Errorf("%s comes twice, or before its directory", name)
		}
		if modes[name] = h.Mode; name == "/etc/ssl/certs/ca-certificates.crt" {
			text, err := io.ReadAll(archive)
			trusts = err == nil && pool.AppendCertsFromPEM(text)
		}
	}
	for _, dir := range append(config.KafkaDataDirs(), "/bitnami", config.ImageData, path.Dir(config.ImageSecret)) {
		if modes[dir] != 0o777 {
			t.Errorf("%s has mode %o", dir, modes[dir])
		}
	}
	if !trusts || modes["/var/lib"] != 0o755 || modes["/run"] != 0o755 {
		t.Errorf("authorities: %v, modes: %v", trusts, modes)
	}
}
