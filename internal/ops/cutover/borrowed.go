package cutover

import (
	"context"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
)

// Among are the chosen topics of a link, sorted.
func (c Choice) Among(s mirrorcall.Status) []mirrorcall.Topic { return c.here(s) }

// Await is await, for the way back.
func (l Link) Await(ctx context.Context, look func() (waits string, _ error)) (string, error) {
	return l.await(ctx, look)
}

// StepBack stores a step of a way back.
func (l Link) StepBack(ctx context.Context, step mirrorcall.ReturnStep) error {
	_, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.StepBack, Step: &step})
	return err
}

func isClosed(t mirrorcall.Topic) bool { return t.Back.IsClosed() }

// closedError is for a step forward with a topic that is on its way back, or has gone.
func closedError(t mirrorcall.Topic) *source.Error {
	if t.Back.Phase == mirrorcall.Returning {
		return source.Errorf(source.Refused, "topic %s is closed here for a way back; finish that, or give it up", t.Name)
	}
	return source.Errorf(source.Refused, "topic %s is closed here, and has gone back to the source; delete it, keep it under another "+
		"name with `holdfast topic undelete --as`, and copy it anew", t.Name)
}
