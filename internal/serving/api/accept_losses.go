package api

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// acceptLosses handles an ElectLeaders request of type wire.ElectionAccept, with which an operator accepts entries
// of the loss ledger. It needs ALTER on the cluster, like a forced recovery. Authentication with the broker secret
// also suffices, because the request changes no records.
func (a *API) acceptLosses(r *Request, q *wire.ElectLeadersRequest) (*Reply, Pending) {
	answer := func(code kafka.ErrorCode, why string) *wire.ElectLeadersResponse {
		out := wire.NewElectLeadersResponse()
		out.ErrorCode, out.Message = int16(code), why
		return &out
	}
	switch {
	case !r.Conn.IsOperator() && !a.may(r.Conn, wire.KeyElectLeaders, "", ""):
		return respond(r, answer(kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyElectLeaders, "", ""))), nil
	case len(q.AcceptLosses) == 0 || len(q.AcceptLosses) > meta.RingSize:
		return respond(r, answer(kafka.ErrInvalidRequest, fmt.Sprintf("name 1 to %d losses to accept", meta.RingSize))), nil
	}
	return nil, a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		if _, err := a.submitFor(ctx, r, controller.AcceptLosses{Numbers: q.AcceptLosses, Reason: q.AcceptReason}); err != nil {
			return answer(codeOf(err), reasonOf(err))
		}
		return answer(kafka.ErrNone, "")
	})
}
