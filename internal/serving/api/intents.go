package api

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// intentBrokersMax is the maximum number of brokers in one drain or decommission request.
const intentBrokersMax = 1000

// handleIntent handles an AlterPartitionReassignments request with the tagged field Intent, which asks for an
// operation such as a drain, decommission, balance or demotion. The caller has already authorized the request.
func (a *API) handleIntent(r *Request, q *wire.AlterPartitionAssignmentsRequest) Pending {
	return a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		out := wire.NewAlterPartitionAssignmentsResponse()
		out.AllowReplicationFactorChange, out.Intent = q.AllowReplicationFactorChange, q.Intent
		command, err := a.intentCommand(ctx, q)
		if err == nil {
			_, err = a.submitFor(ctx, r, command)
		}
		if err != nil {
			out.ErrorCode, out.ErrorMessage = int16(codeOf(err)), new(reasonOf(err))
		}
		return &out
	})
}

// intentCommand returns the controller command for the request's Intent. It returns an error if the request is
// invalid, or if the reassignment planner finds that the operation cannot be carried out.
func (a *API) intentCommand(ctx context.Context, q *wire.AlterPartitionAssignmentsRequest) (controller.Command, error) {
	refuse := func(code kafka.ErrorCode, why string) error { return &controller.Error{Code: code, Message: why} }
	stages := map[int8]meta.Stage{wire.IntentCancelDrain: meta.Staying, wire.IntentDrain: meta.Draining,
		wire.IntentDecommission: meta.Leaving}
	stage, marks := stages[q.Intent]
	switch {
	case len(q.Topics) == 0 && (q.Intent == wire.IntentDemote || q.Intent == wire.IntentPromote):
		return demotionCommand(q)
	case len(q.Topics) > 0:
		return nil, refuse(kafka.ErrInvalidRequest, "a request has an intent or topics, not both")
	case q.Intent == wire.IntentBalance, q.Intent == wire.IntentStopBalance:
		return controller.SetBalancing{On: q.Intent == wire.IntentBalance}, nil
	case !marks:
		return nil, refuse(kafka.ErrInvalidRequest, fmt.Sprintf("intent %d is not known", q.Intent))
	case len(q.Brokers) == 0 || len(q.Brokers) > intentBrokersMax || slices.Min(q.Brokers) < 0:
		return nil, refuse(kafka.ErrInvalidRequest, fmt.Sprintf("name 1 to %d brokers by their ids", intentBrokersMax))
	}
	mark := controller.MarkBrokers{Brokers: ids(q.Brokers), Stage: stage}
	if stage == meta.Staying || a.o.Refusal == nil {
		return mark, nil
	}
	switch why, err := a.o.Refusal(ctx, mark); {
	case err != nil:
		return nil, refuse(kafka.ErrRequestTimedOut, "nothing was changed, because no plan could be made: "+err.Error())
	case why != "":
		return nil, refuse(kafka.ErrPolicyViolation, why)
	}
	return mark, nil
}

func demotionCommand(q *wire.AlterPartitionAssignmentsRequest) (controller.Command, error) {
	switch {
	case len(q.Brokers) != 1:
		return nil, &controller.Error{Code: kafka.ErrInvalidRequest, Message: "name one broker: only one can be demoted"}
	case q.Intent == wire.IntentDemote:
		return controller.DemoteBroker{Broker: kafka.BrokerID(q.Brokers[0]), ByHand: true}, nil
	}
	return controller.PromoteBroker{Broker: kafka.BrokerID(q.Brokers[0]), ByHand: true}, nil
}
