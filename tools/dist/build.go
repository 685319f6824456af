package main

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
)

// program is the product, built for one platform.
type program struct {
	platform
	path    string
	modules []*debug.Module
}

// goCommand is go build or go run in the repository. The environment's own settings for Go builds do not count:
// they would change the bytes. The flags are those of the Makefile, whose build cache it shares.
func (r *release) goCommand(p platform, verb string, args ...string) *exec.Cmd {
	cmd := exec.Command("go", append([]string{verb, "-buildvcs=false"}, args...)...)
	cmd.Dir = r.root
	for _, line := range os.Environ() {
		name, _, _ := strings.Cut(line, "=")
		switch name {
		case "GOFLAGS", "GOEXPERIMENT", "GOAMD64", "GOARM64", "GOFIPS140":
		default:
			cmd.Env = append(cmd.Env, line)
		}
	}
	cmd.Env = append(cmd.Env, "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS="+r.goflags, "GOOS="+p.os, "GOARCH="+p.arch)
	return cmd
}

// build builds the product.
func (r *release) build(p platform) (program, error) {
	built := program{platform: p, path: filepath.Join(r.work, p.os+"_"+p.arch, executable(p))}
	cmd := r.goCommand(p, "build", "-ldflags", "-s -w -buildid= -X holdfast/internal/cli.commit="+r.commit,
		"-o", built.path, "./cmd/holdfast")
	if said, err := cmd.CombinedOutput(); err != nil {
		return built, fmt.Errorf("build for %s: %w\n%s", p, err, said)
	}
	info, err := buildinfo.ReadFile(built.path)
	if err != nil {
		return built, err
	}
	built.modules = info.Deps
	return built, r.readNotices(built.modules)
}

func executable(p platform) string {
	if p.os == "windows" {
		return "holdfast.exe"
	}
	return "holdfast"
}
