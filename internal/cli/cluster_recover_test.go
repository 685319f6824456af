//go:build unix

package cli_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/tests/harness/brokertest"
)

// The test runs `cluster recover` on a copy of a running broker's data directory. Only --as-copy may succeed.
func TestClusterRecover_BesideTheCluster(t *testing.T) {
	home := t.TempDir()
	original, restored, secret := filepath.Join(home, "original"), filepath.Join(home, "restored"), filepath.Join(home, "secret")
	sources := config.Sources{Hostname: "localhost",
		Flags: []config.Setting{{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"}, {Key: "admin.listen", Value: ""}}}
	n := brokertest.StartNode(t, sources, node.Options{Env: env.NewReal(), DataDir: original, UserSecret: secret})
	await(t, "a copy during which the broker renames no file", func() bool {
		return os.RemoveAll(restored) == nil && os.CopyFS(restored, os.DirFS(original)) == nil
	})
	run := func(args ...string) result {
		return hf(t, "", append([]string{"cluster", "recover", restored, "--yes"}, args...)...)
	}
	run("--remake-lost", "--broker-secret-file", secret).want(t, 1, "nothing was changed", "the cluster works")
	run("--broker-secret-file", secret+".missing", "--remake-lost").want(t, 1, "secret.missing")
	run("--as-copy", "--join", "1-0123456789ab").want(t, 2, "is no copy")
	run("--as-copy", "--dry-run").want(t, 0, "Nothing has been changed yet")
	run("--as-copy").want(t, 0, "Recovering cluster", "the copy has what was acknowledged until",
		"It is a copy of cluster "+n.Identity().ClusterID.String(), "deletion is paused")
}

func TestClusterRecover_SaysThatOldMetadataNeedsAMigration(t *testing.T) {
	dir := t.TempDir()
	unpack := exec.CommandContext(t.Context(), "tar", "-xzf", "../../tests/brokers/testdata/level24/level24.tar.gz", "-C", dir)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack the sample: %v: %s", err, out)
	}
	for _, flag := range []string{"--dry-run", "--yes"} {
		hf(t, "", "cluster", "recover", dir, "--as-copy", "--remake-lost", flag).want(t, 0, "feature level 24", "metadata.migrate=true")
	}
}

func TestClusterRecover_SaysThatTheStoreIsNotCompared(t *testing.T) {
	// Not parallel: a child process of another test would briefly inherit the data directory's lock.
	p := startOn(t, t.TempDir(), brokertest.LoopbackOptions{Brokers: 2})
	p.steps("archive init", "topic create tiered -p 1 -r 2 -c remote.storage.enable=true", "produce tiered"+tenRecords, "archive point")
	p.Stop(0)
	p.Stop(1)
	plan := func(more ...string) result {
		return hf(t, "", append([]string{"cluster", "recover", p.Dir(0), "--remake-lost", "--dry-run"}, more...)...)
	}
	const notice = "not compared with this directory"
	plan().want(t, 0, notice, "copy the directory first")
	for _, flag := range []string{"--as-copy", "--survivors=2"} {
		if r := plan(flag).want(t, 0); strings.Contains(r.out, notice) {
			t.Errorf("with %s no broker is excluded, but the plan says: %s", flag, r.out)
		}
	}
}
