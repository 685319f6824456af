//go:build rig

package engine

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/stores"
)

// composeVersion is that of Docker Compose, from conda-forge.
const composeVersion = "5.5.1"

// Compose runs `docker compose` with further variables, and returns its standard output.
func (e *Engine) Compose(tb testing.TB, env []string, args ...string) (string, error) {
	tb.Helper()
	program := stores.Program(tb, "docker-compose", composeVersion, "docker-compose")
	ctx, cancel := context.WithTimeout(tb.Context(), 5*time.Minute)
	var checks sync.WaitGroup
	defer checks.Wait()
	defer cancel()
	checks.Go(func() { e.runHealthChecks(ctx.Done()) })
	cmd := e.OnHost(ctx, append([]string{program}, args...)...)
	cmd.Env = append(cmd.Env, env...)
	return Output(cmd)
}

// runHealthChecks does the work of systemd's timers, without which Podman runs no health check.
func (e *Engine) runHealthChecks(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(2 * time.Second):
		}
		// Podman stores the verdict, and Compose reports it.
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		_ = e.OnHost(ctx, "sh", "-c", `for id in $(podman ps --quiet --filter health=starting --filter health=unhealthy); do
			podman healthcheck run "$id"; done`).Run()
		cancel()
	}
}

// Container is what `podman inspect` says of one.
type Container struct {
	Name  string
	State struct {
		Running  bool
		ExitCode int
	}
	Config struct{ Labels map[string]string }
}

// Services are the containers that Compose has made, by the name of their service.
func (e *Engine) Services(tb testing.TB) map[string]Container {
	tb.Helper()
	const label = "com.docker.compose.service"
	ids := strings.Fields(e.Podman(tb, "ps", "--all", "--quiet", "--filter", "label="+label))
	if len(ids) == 0 {
		return nil
	}
	var containers []Container
	must(tb, json.Unmarshal([]byte(e.Podman(tb, append([]string{"container", "inspect"}, ids...)...)), &containers))
	services := map[string]Container{}
	for _, c := range containers {
		services[c.Config.Labels[label]] = c
	}
	return services
}
