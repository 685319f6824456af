//go:build rig

package install_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/tests/harness/engine"
	"holdfast/tests/harness/rig"
)

const (
	plainImage  = "holdfast:" + cli.Version
	compatImage = plainImage + "-compat"
)

// secret is the environment variable from which Compose files take the broker secret.
var secret = []string{"HOLDFAST_SECRET=" + strings.Repeat("5e", 32)}

// podman is the container engine that all tests share. TestMain closes it.
var podman *engine.Engine

// engineWith returns the container engine with the given release image loaded. Containers and volumes are removed
// when the test ends.
func engineWith(t *testing.T, image string) *engine.Engine {
	t.Helper()
	if podman == nil {
		podman = engine.Start(t)
	}
	t.Cleanup(func() { podman.Clear(t) })
	switch {
	case podman.OnHost(t.Context(), "podman", "image", "exists", image).Run() == nil:
	case image == compatImage:
		podman.Build(t, find(t, release(t), "_compat.Dockerfile"), image)
	default:
		t.Log(podman.Podman(t, "load", "-i", find(t, release(t), "_image.tar")))
	}
	return podman
}

// kcat runs kcat on the engine's host. The flag -E makes it retry while a broker starts, as applications do.
func kcat(t *testing.T, e *engine.Engine, brokers, input string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := e.OnHost(ctx, append([]string{"kcat", "-E", "-b", brokers, "-X", "broker.address.family=v4"}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	said, err := engine.Output(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return said
}

// The image must run without any settings or privileges.
func TestImage(t *testing.T) {
	e, began := engineWith(t, plainImage), time.Now()
	e.Podman(t, "run", "--detach", "--name", "broker", "--cap-drop", "all", "--read-only", "--volume", "records:"+data, plainImage)
	e.Podman(t, "exec", "broker", "holdfast", "cluster", "health", "--wait", "1m")
	e.Podman(t, "exec", "broker", "holdfast", "topic", "create", "a")
	e.Podman(t, "stop", "--time", "60", "broker")
	if got := e.Podman(t, "inspect", "--format", "{{.Config.User}} {{.State.ExitCode}}", "broker"); got != "65532:65532 0\n" {
		t.Errorf("user and exit status are %q", got)
	}
	volume := strings.TrimSpace(e.Podman(t, "volume", "inspect", "--format", "{{.Mountpoint}}", "records"))
	if _, err := os.Stat(filepath.Join(volume, "a-0")); err != nil {
		t.Errorf("the topic is not in the volume: %v", err)
	}
	rig.Record(t, rig.Result{What: "the container image without privileges, on " + e.Version(t),
		Rounds: 1, Seconds: time.Since(began).Seconds()})
}

// The brokers of deploy/compose.yaml must keep their records when one is killed, when all are killed, and when
// their containers are replaced.
func TestOurComposeFile(t *testing.T) {
	e, began := engineWith(t, plainImage), time.Now()
	compose := func(line string) {
		t.Helper()
		args := append([]string{"-f", filepath.Join(rig.Root(), "deploy/compose.yaml")}, strings.Fields(line)...)
		if _, err := e.Compose(t, append([]string{"HOLDFAST_IMAGE=" + plainImage}, secret...), args...); err != nil {
			t.Fatal(err)
		}
	}
	const brokers = "localhost:9092,localhost:9093,localhost:9094"
	steps := [][]string{
		{"up --wait", "exec -T broker-1 holdfast topic create orders --partitions 3 --replicas 3 -b broker-1:19092"},
		{"kill broker-1"},
		{"kill", "up --wait"},
		{"down", "up --wait"},
	}
	var written []string
	for _, step := range steps {
		for _, line := range step {
			compose(line)
		}
		from := len(written)
		for i := range 500 {
			written = append(written, fmt.Sprintf("%04d:record\n", from+i))
		}
		kcat(t, e, brokers, strings.Join(written[from:], ""), "-P", "-t", "orders", "-K", ":", "-X", "enable.idempotence=true")
		read := slices.Sorted(strings.Lines(kcat(t, e, brokers, "", "-C", "-t", "orders", "-K", ":", "-e")))
		if !slices.Equal(read, written) {
			t.Fatalf("after %q, the %d records that were read are not the %d that were written", step, len(read), len(written))
		}
	}
	rig.Record(t, rig.Result{What: "deploy/compose.yaml through kill, down and up, on " + e.Version(t), Rounds: len(steps),
		Sent: int64(len(written)), Acknowledged: int64(len(written)), Seconds: time.Since(began).Seconds()})
}
