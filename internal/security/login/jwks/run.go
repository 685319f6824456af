package jwks

import "context"

// Run reads the keys until ctx ends.
func (k *Keys) Run(ctx context.Context) {
	for ctx.Err() == nil {
		k.look(ctx)
		t := k.o.Clock.NewTimer(k.wait())
		select {
		case <-t.C():
		case <-k.wake:
		case <-ctx.Done():
		}
		t.Stop()
	}
}
