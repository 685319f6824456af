package api

// This file handles the calls about records that producers have dropped (decisions/0062).

import (
	"context"

	"holdfast/internal/serving/drop"
)

// acceptDrops applies to the whole cluster.
func (a *API) acceptDrops(ctx context.Context, _ *Request, call drop.Call) (drop.Report, error) {
	report := a.o.Signs.Report(ctx, call)
	var err error
	report.DeletedTopics, err = a.acceptDeletedTopics(ctx, *call.Accept)
	return report, err
}

// localDrops answers another broker, and applies only to this one.
func (a *API) localDrops(_ context.Context, _ *Request, call drop.Call) (any, error) {
	switch {
	case call.Streams != nil:
		return a.o.Signs.ProducerStates(call.Streams), nil
	case call.Refusals:
		return a.o.Signs.RefusalPart(), nil
	}
	return a.o.Signs.Part(call), nil
}
