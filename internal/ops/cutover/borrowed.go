package cutover

import (
	"context"

	"holdfast/internal/copying/mirrorcall"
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
