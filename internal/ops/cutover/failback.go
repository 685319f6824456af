package cutover

import (
	"context"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

// Among returns the link's topics that the selector matches, sorted by name.
func (c TopicSelector) Among(s mirrorcall.Status) []mirrorcall.Topic { return c.here(s) }

// Await calls `poll` until `poll` reports nothing left to wait for, or until Link.Wait has elapsed. It exports
// await for package failbacksteps.
func (l Link) Await(ctx context.Context, poll func() (waits string, _ error)) (string, error) {
	return l.await(ctx, poll)
}

// StoreFailbackStep stores one step of a failback in the cluster's metadata.
func (l Link) StoreFailbackStep(ctx context.Context, step mirrorcall.FailbackStep) error {
	_, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.StoreFailbackStep, Step: &step})
	return err
}

func isClosed(t mirrorcall.Topic) bool { return t.Failback.IsClosed() }

// closedError returns the error for a migration step on a topic that a running or finished failback has closed for
// writes.
func closedError(t mirrorcall.Topic) *mirrorsource.Error {
	if t.Failback.Phase == mirrorcall.FailingBack {
		return mirrorsource.Errorf(mirrorsource.Refused, "topic %s is closed here for a failback; finish that, or give it up", t.Name)
	}
	return mirrorsource.Errorf(mirrorsource.Refused,
		"topic %s is closed here, and has gone back to the source; delete it, keep it under another "+
			"name with `holdfast topic undelete --as`, and copy it anew", t.Name)
}
