package kerberos

import (
	"context"
	"time"

	"holdfast/internal/platform/clock"
)

// pollInterval is how often the keytab is checked for changes.
const pollInterval = 5 * time.Second

// Run polls the keytab for changes until ctx is cancelled.
func (a *Acceptor) Run(ctx context.Context) {
	for clock.Wait(ctx, a.o.Clock, pollInterval, a.reloadNow) {
		a.refresh()
	}
}

// Reload asks Run to read the keytab immediately. It never blocks.
func (a *Acceptor) Reload() { clock.Signal(a.reloadNow) }
