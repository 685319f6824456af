package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// platforms of a release. Brokers run on Linux and macOS; on Windows there are the commands
// that use them.
var platforms = []platform{
	{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"}, {"windows", "arm64"},
}

type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }

func main() {
	out := flag.String("out", "dist", "directory for the release; what an earlier run left there is removed")
	only := flag.String("platforms", "", "comma-separated platforms, such as linux/amd64; empty: all")
	flag.Parse()
	if err := run(*out, *only); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(out, only string) error {
	chosen, err := choose(only)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "holdfast-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r, err := newRelease(work)
	if err != nil {
		return err
	}
	if err := clean(out); err != nil {
		return err
	}
	var linux []program
	for _, p := range chosen {
		built, err := r.build(p)
		if err != nil {
			return err
		}
		if err := r.writeArchive(out, built); err != nil {
			return fmt.Errorf("archive for %s: %w", p, err)
		}
		if p.os != "linux" {
			continue
		}
		linux = append(linux, built)
		if err := r.writePackages(out, built); err != nil {
			return fmt.Errorf("packages for %s: %w", p, err)
		}
	}
	if len(linux) > 0 {
		if err := r.writeImage(out, linux); err != nil {
			return fmt.Errorf("image: %w", err)
		}
		if err := r.writeCompat(out, linux); err != nil {
			return fmt.Errorf("compat image: %w", err)
		}
	}
	if err := r.writeComponents(out); err != nil {
		return fmt.Errorf("list of components: %w", err)
	}
	return writeChecksums(out)
}

// choose finds the platforms of a comma-separated list.
func choose(only string) ([]platform, error) {
	if only == "" {
		return platforms, nil
	}
	var chosen []platform
	for _, name := range strings.Split(only, ",") {
		i := slices.IndexFunc(platforms, func(p platform) bool { return p.String() == name })
		if i < 0 {
			return nil, fmt.Errorf("no platform is called %q: choose from %v", name, platforms)
		}
		chosen = append(chosen, platforms[i])
	}
	return chosen, nil
}

const checksums = "SHA256SUMS"

// clean makes the directory, and removes what earlier runs left in it. It refuses anything else.
func clean(out string) error {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	left, err := os.ReadDir(out)
	if err != nil {
		return err
	}
	for _, e := range left {
		name := e.Name()
		if name != checksums && !strings.HasPrefix(name, "holdfast_") && !strings.HasPrefix(name, "holdfast-") {
			return fmt.Errorf("%s holds %s, which is not part of a release: remove it, or choose another directory with -out", out, name)
		}
		if err := os.Remove(filepath.Join(out, name)); err != nil {
			return err
		}
	}
	return nil
}

// writeChecksums writes SHA256SUMS as `sha256sum -c` reads it.
func writeChecksums(out string) error {
	entries, err := os.ReadDir(out) // sorted
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, e := range entries {
		if e.Name() == checksums {
			continue
		}
		content, err := os.ReadFile(filepath.Join(out, e.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&text, "%x  %s\n", sha256.Sum256(content), e.Name())
	}
	fmt.Print(text.String())
	return os.WriteFile(filepath.Join(out, checksums), []byte(text.String()), 0o644)
}
