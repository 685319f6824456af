package api

import (
	"context"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/wire"
)

// intentBrokersMax is the maximum number of brokers in one drain or decommission request.
const intentBrokersMax = 1000

// intend begins or ends a drain, a decommission, a balance or a demotion.
func (a *API) intend(ctx context.Context, r *Request, q operation.Intent) (operation.None, error) {
	command, err := a.intentCommand(ctx, q)
	if err == nil {
		_, err = a.submitFor(ctx, r, command)
	}
	return operation.None{}, err
}

// intentCommand returns the controller command for an intent. It returns an error if the request is
// invalid, or if the reassignment planner finds that the operation cannot be carried out.
func (a *API) intentCommand(ctx context.Context, q operation.Intent) (controller.Command, error) {
	stages := map[int8]meta.Stage{wire.IntentCancelDrain: meta.Staying, wire.IntentDrain: meta.Draining,
		wire.IntentDecommission: meta.Leaving}
	stage, marks := stages[q.Kind]
	switch {
	case q.Kind == wire.IntentDemote, q.Kind == wire.IntentPromote:
		return demotionCommand(q)
	case q.Kind == wire.IntentBalance, q.Kind == wire.IntentStopBalance:
		return controller.SetBalancing{On: q.Kind == wire.IntentBalance}, nil
	case !marks:
		return nil, refusalf(kafka.ErrInvalidRequest, "intent %d is not known", q.Kind)
	case len(q.Brokers) == 0 || len(q.Brokers) > intentBrokersMax || slices.Min(q.Brokers) < 0:
		return nil, refusalf(kafka.ErrInvalidRequest, "name 1 to %d brokers by their ids", intentBrokersMax)
	}
	mark := controller.MarkBrokers{Brokers: ids(q.Brokers), Stage: stage}
	if stage == meta.Staying || a.o.Refusal == nil {
		return mark, nil
	}
	switch why, err := a.o.Refusal(ctx, mark); {
	case err != nil:
		return nil, refusalf(kafka.ErrRequestTimedOut, "nothing was changed, because no plan could be made: %v", err)
	case why != "":
		return nil, refusalf(kafka.ErrPolicyViolation, "%s", why)
	}
	return mark, nil
}

func demotionCommand(q operation.Intent) (controller.Command, error) {
	switch {
	case len(q.Brokers) != 1:
		return nil, refusalf(kafka.ErrInvalidRequest, "name one broker: only one can be demoted")
	case q.Kind == wire.IntentDemote:
		return controller.DemoteBroker{Broker: kafka.BrokerID(q.Brokers[0]), ByHand: true}, nil
	}
	return controller.PromoteBroker{Broker: kafka.BrokerID(q.Brokers[0]), ByHand: true}, nil
}
