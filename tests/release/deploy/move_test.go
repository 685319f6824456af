//go:build rig

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/tests/manual/pages"
)

// The test installs the first values of the migration guide and runs the guide's mirror commands. The source is a
// Holdfast broker.
func TestPods_MoveInAsInTheGuide(t *testing.T) {
	if os.Getenv(inside) == "" {
		enter(t)
		return
	}
	const source = "10.99.0.1:9092"
	guide := pages.Guide(t, "move-on-kubernetes.md")
	page := strings.NewReplacer("my-cluster-kafka-bootstrap.kafka.svc:9092", source, "'", "").Replace(guide)
	values := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(page, -1)
	install(t, values[1][1]) // The values with TLS are only rendered, not run.
	k := newKubelet(t, install(t, values[0][1]))
	binary := filepath.Join(k.dir, "holdfast")
	old := exec.CommandContext(t.Context(), binary, "server", "--data-dir", t.TempDir(), "--admin-listen", "none",
		"--listeners", "PLAINTEXT://"+source)
	k.must(old.Start())
	t.Cleanup(func() { _ = old.Wait() }) // Wait returns an error, because the process is killed.
	k.run(binary, "cluster", "health", "--wait", "1m", "-b", source)
	k.run(binary, "topic", "create", "orders", "-b", source)
	k.run("sh", "-c", `seq 0 999 | "$0" produce orders -b "$1"`, binary, source)
	for _, line := range regexp.MustCompile("hf (mirror [^`\n]+)").FindAllStringSubmatch(page, -1) {
		t.Logf("%s\n%s", line[0], k.exec(strings.Fields(line[1])...))
		if strings.HasPrefix(line[1], "mirror create") {
			k.awaitCaughtUp()
		}
	}
	w := k.startWriting()
	time.Sleep(time.Second)
	k.expect(1000, w.finish())
}

func (k *kubelet) awaitCaughtUp() {
	for began := time.Now(); ; time.Sleep(time.Second) {
		said, err := k.container(0, k.pods[0].root, k.spec, []string{"mirror", "status", "old"}).CombinedOutput()
		if err == nil && strings.Contains(string(said), "caught-up") {
			return
		}
		if time.Since(began) > 2*time.Minute {
			k.t.Fatalf("the mirror does not catch up: %v\n%s", err, said)
		}
	}
}
