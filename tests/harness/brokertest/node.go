package brokertest

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/tests/harness/flock"
)

// StartNode starts one broker for a test that chooses all its settings and options, as flock.Start takes them. When the
// test ends, the broker must shut down without an error.
func StartNode(t testing.TB, sources config.Sources, o node.Options, adjust ...func(*node.Options)) *node.Node {
	t.Helper()
	n, err := flock.Start(context.Background(), sources, o, adjust...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		if err := n.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	return n
}
