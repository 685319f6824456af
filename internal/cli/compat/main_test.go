package compat_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
)

// script runs tools as a shell script would. In command lines, $B expands to the --bootstrap-server option and $A
// to the broker's address.
type script struct {
	*brokertest.Loopback // nil if the script has no cluster
	t                    *testing.T
	address              string
	in                   io.Reader
	out                  io.Writer // if nil, stdout is captured in the result
	env                  []string
	signals              chan os.Signal
}

func start(t *testing.T, o brokertest.LoopbackOptions) script {
	t.Parallel()
	o.Set = append(o.Set, "auto.create.topics.enable=true", "offsets.topic.num.partitions=1")
	c := brokertest.StartLoopback(t, o)
	return script{Loopback: c, t: t, address: c.Addresses[0]}
}

func (s script) typing(text string) script {
	s.in = strings.NewReader(text)
	return s
}

func (s script) file(text string) string {
	name := filepath.Join(s.t.TempDir(), "client.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return name
}

type result struct {
	t        *testing.T
	line     string
	status   int
	out, err string
}

// lockedText is a text buffer that is safe for concurrent writes.
type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (s script) run(line string) result {
	var out, talk lockedText
	streams := command.Streams{In: s.in, Out: s.out, Err: &talk, Env: s.env, Clock: clock.Real{},
		Interrupts: func() <-chan os.Signal { return s.signals }}
	if s.out == nil {
		streams.Out = &out
	}
	args := strings.Fields(strings.NewReplacer("$B", "--bootstrap-server "+s.address, "$A", s.address).Replace("compat " + line))
	status := cli.Run(context.Background(), cli.Program{Version: "test", Streams: streams}, args)
	return result{s.t, line, status, out.text.String(), talk.text.String()}
}

// prints checks that the command succeeded and wrote exactly `out` to stdout.
func (r result) prints(out string) result {
	r.t.Helper()
	if r.status != 0 || r.out != out {
		r.t.Errorf("%s: status %d and %q, want 0 and %q\n%s", r.line, r.status, r.out, out, r.err)
	}
	return r
}

// ends checks the exit status, and that each of `parts` appears on stdout or stderr.
func (r result) ends(status int, parts ...string) result {
	r.t.Helper()
	if r.status != status {
		r.t.Errorf("%s: status %d, want %d\n%s%s", r.line, r.status, status, r.out, r.err)
	}
	for _, part := range parts {
		if !strings.Contains(r.out+r.err, part) {
			r.t.Errorf("%s: %q is missing\n%s%s", r.line, part, r.out, r.err)
		}
	}
	return r
}

// writerFunc adapts a function to io.Writer, so that a test can observe stdout or make it fail.
type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
