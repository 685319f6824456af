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

// composeVersion is the version of Docker Compose that is installed from conda-forge.
const composeVersion = "5.5.1"

// Compose runs `docker compose` with the additional environment variables `env`, and returns its standard output.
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

// runHealthChecks runs the containers' health checks every two seconds until `stop` is closed. Podman normally
// relies on systemd timers for this.
func (e *Engine) runHealthChecks(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(2 * time.Second):
		}
		// The result is ignored here. Podman stores the health status, and Compose reports it.
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		_ = e.OnHost(ctx, "sh", "-c", `for id in $(podman ps --quiet --filter health=starting --filter health=unhealthy); do
			podman healthcheck run "$id"; done`).Run()
		cancel()
	}
}

// Container holds part of the output of `podman inspect` for one container.
type Container struct {
	Name  string
	State struct {
		Running  bool
		ExitCode int
	}
	Config struct{ Labels map[string]string }
}

// Services returns the containers that Compose has created, keyed by service name.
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
