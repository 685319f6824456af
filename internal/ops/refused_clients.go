package ops

import (
	"context"

	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/report"
)

// RefusedClients fetches the clients that the brokers keep refusing, with the short timeout that a survey uses. The error
// is ErrNoSuchReport if the broker that answers does not track them.
func RefusedClients(ctx context.Context, a *Conn) (drop.RefusalReport, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*DoorAnswerMax)
	defer cancel()
	r, err := report.RefusedRoute.Read(ctx, a)
	if err == nil && r.Refusals == nil {
		return r, ErrNoSuchReport
	}
	return r, err
}
