//go:build rig

package install_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// TestImage unpacks the image as a container engine does, and runs what it says as the user
// that it says, who owns nothing but the data directory.
func TestImage(t *testing.T) {
	if os.Getuid() != 0 {
		rig.Missing(t, "root", "the image's file system is entered by root only")
	}
	began := time.Now()
	dir := rig.TempDir(t)
	archive := find(t, release(t), "_image.tar")
	if said, err := exec.Command("tar", "-xf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	var top, images struct{ Manifests []descriptor }
	decode(t, filepath.Join(dir, "index.json"), &top)
	decode(t, blob(dir, top.Manifests[0].Digest), &images)
	i := slices.IndexFunc(images.Manifests, func(d descriptor) bool { return d.Platform == platform{"linux", runtime.GOARCH} })
	if i < 0 {
		t.Fatalf("no image for this machine: %v", images)
	}
	var manifest struct {
		Config descriptor
		Layers []descriptor
	}
	decode(t, blob(dir, images.Manifests[i].Digest), &manifest)
	var image struct {
		Config struct {
			User            string
			Env, Entrypoint []string
			Cmd             []string
		}
	}
	decode(t, blob(dir, manifest.Config.Digest), &image)
	s := &system{root: filepath.Join(dir, "root")}
	if err := os.Mkdir(s.root, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, layer := range manifest.Layers {
		unpack := exec.Command("tar", "-xzpf", blob(dir, layer.Digest), "-C", s.root, "--numeric-owner")
		if said, err := unpack.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
	}
	port, admin := rig.FreePort(t), rig.FreePort(t)
	user, _, _ := strings.Cut(image.Config.User, ":")
	if user == "0" || user == "" {
		t.Fatalf("the image runs as root: %q", image.Config.User)
	}
	env := append(image.Config.Env,
		fmt.Sprintf("HOLDFAST_LISTENERS=PLAINTEXT://127.0.0.1:%d", port), fmt.Sprintf("HOLDFAST_ADMIN_LISTEN=127.0.0.1:%d", admin))
	broker := s.spawn(t, user, slices.Concat(image.Config.Entrypoint, image.Config.Cmd), env...)
	for _, line := range [][]string{{"cluster", "health", "--wait", "30s"}, {"topic", "create", "a"}} {
		p := s.spawn(t, user, slices.Concat(image.Config.Entrypoint, line), fmt.Sprintf("HOLDFAST_BROKERS=127.0.0.1:%d", port))
		if status, err := p.WaitExit(time.Minute); err != nil || status != 0 {
			t.Fatalf("%v: status %d, %v\n%s", line, status, err, p.Tail(3000))
		}
	}
	if _, err := os.Stat(s.path(data + "/a-0")); err != nil {
		t.Errorf("the topic is not in the data directory: %v", err)
	}
	if err := broker.Terminate(time.Minute); err != nil {
		t.Error(err)
	}
	rig.Record(t, rig.Result{What: "the file system of the container image, without privileges",
		Rounds: 1, Seconds: time.Since(began).Seconds()})
}

type descriptor struct {
	Digest   string
	Platform platform
}

type platform struct{ OS, Architecture string }

func blob(dir, digest string) string {
	return filepath.Join(dir, "blobs", strings.Replace(digest, ":", "/", 1))
}

func decode(t *testing.T, path string, into any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}
