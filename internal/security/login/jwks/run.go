package jwks

import "context"

// Run fetches the key set at once, and then periodically or on request, until ctx is cancelled.
func (k *Keys) Run(ctx context.Context) {
	for ctx.Err() == nil {
		k.refresh(ctx)
		t := k.o.Clock.NewTimer(k.nextFetchDelay())
		select {
		case <-t.C():
		case <-k.wake:
		case <-ctx.Done():
		}
		t.Stop()
	}
}
