package cli_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

// withBrokerIn starts a broker on `dir`, without an admin listener, and lets `do` run commands against it.
func withBrokerIn(t *testing.T, dir string, do func(run func(input string, args ...string) result)) {
	t.Helper()
	sources := config.Sources{Hostname: "broker", Flags: []config.Setting{{Key: "admin.listen"},
		{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:0"}, {Key: "broker.secret.file", Value: filepath.Join(dir, "secret")}}}
	n := brokertest.StartNode(t, sources, node.Options{Env: env.NewReal(), DataDir: filepath.Join(dir, "data"),
		Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))})
	defer func() {
		if err := n.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	do(func(input string, args ...string) result {
		t.Helper()
		return hf(t, input, append(args, "-b", n.Listeners()[0].Advertised.String())...)
	})
}

// rememberMore edits a stopped broker's checkpoint file to claim 9 records for a log that has 3, which simulates
// data loss.
func rememberMore(t *testing.T, dir string) {
	t.Helper()
	name := filepath.Join(dir, "data", "holdfast.points")
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	b, _, _ = bytes.Cut(b, []byte("checksum="))
	b = regexp.MustCompile(`(?m) 3 \d$`).ReplaceAll(b, []byte(" 3 9"))
	if err := os.WriteFile(name, fmt.Appendf(b, "checksum=%08x\n", bin.CRC32C(b)), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestLoss_HealthFailsUntilItIsAccepted(t *testing.T) {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	withBrokerIn(t, dir, func(run func(string, ...string) result) {
		run("", "loss", "list", "-O", "json").want(t, 0, "[]")
		run("", "topic", "create", "orders", "scratch", "-p", "1").want(t, 0)
		run("", "topic", "delete", "scratch", "--yes").want(t, 0)
		run("a\nb\nc\n", "produce", "orders").want(t, 0)
	})
	rememberMore(t, dir)
	withBrokerIn(t, dir, func(run func(string, ...string) result) {
		run("", "cluster", "health").want(t, 10, "losses: ", "orders-0 offsets 3 to 8", "holdfast loss accept")
		run("d\n", "produce", "orders").want(t, 0)
		run("", "loss", "list").want(t, 0, "topic-deleted", "User:ANONYMOUS", "scratch", "records-lost", "open")
		run("", "loss", "list", "--open", "-O", "yaml").want(t, 0, "number: 2", "to: 9")
		run("", "loss", "accept").want(t, 2, "--all")
		run("", "loss", "accept", "x").want(t, 2, "expected the number")
		run("", "loss", "accept", "2", "3").want(t, 1, "no entry 3")
		run("", "loss", "accept", "2", "--reason", strings.Repeat("x", 129)).want(t, 1, "at most 128")
		run("", "loss", "accept", "1").want(t, 0, "was not open")

		mode := func(mode string) {
			run("", "cluster", "config", "set", "security.mode="+mode, "-X", "broker.secret.file="+secret).want(t, 0)
		}
		mode("enforce")
		run("", "loss", "list").want(t, 1, "no broker")
		run("", "acl", "create", "ANONYMOUS", "--allow", "describe", "--cluster", "-X", "broker.secret.file="+secret).want(t, 0)
		run("", "loss", "list").want(t, 0, "records-lost")
		run("", "loss", "accept", "2").want(t, 1, "needs the ALTER permission on the cluster")
		mode("off")

		run("", "cluster", "health").want(t, 10)
		run("", "loss", "accept", "--all", "--reason", "replayed").want(t, 0, "entry 2: accepted")
		run("", "cluster", "health").want(t, 0)
	})
	withBrokerIn(t, dir, func(run func(string, ...string) result) {
		var list []report.Incident
		err := json.Unmarshal([]byte(run("", "loss", "list", "-O", "json").want(t, 0).out), &list)
		if err != nil || len(list) != 2 || list[1].Open || list[1].Accepted.Reason != "replayed" || list[1].Accepted.Principal == "" {
			t.Errorf("%v: %+v", err, list)
		}
		run("", "loss", "list", "-O", "wide").want(t, 0, "by User:ANONYMOUS: replayed")
	})
}
