package worlds_test

import (
	"context"
	"fmt"

	"holdfast/internal/ops"
	"holdfast/internal/serving/drop"
)

// retryingClientID is the client id of the producers that retry every record forever.
const retryingClientID = "patient"

// judgeDropEvidence checks that the cluster reports no dropped records for the producers that retry forever.
func (w *world) judgeDropEvidence() {
	dice := w.dice("signs")
	w.insist("no producer is said to drop records", func(ctx context.Context) error {
		return w.main.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error {
			r, err := ops.Producers(ctx, c, drop.Filter{ClientID: new(retryingClientID)})
			if err != nil || len(r.BlindSpots) > 0 {
				return fmt.Errorf("the report is incomplete: %v, %v", r.BlindSpots, err)
			}
			for _, p := range r.Producers {
				switch {
				case len(p.Evidence) > 0:
					w.fail("a false alarm of dropped records: %+v", p)
				case p.Waiting > 0:
					return fmt.Errorf("records are still in doubt: %+v", p)
				case p.Retried+p.Unknown > 0:
					w.tried("no sign after refusals")
				}
			}
			return nil
		})
	})
}
