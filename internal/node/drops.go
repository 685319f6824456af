package node

import (
	"context"
	"errors"
	"net/url"

	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropsvc"
	"holdfast/internal/serving/report"
)

func newDropStore(n *Node) *dropsvc.Store {
	return dropsvc.Open(dropsvc.Options{Self: n.dir.Identity().NodeID, Env: n.o.Env, DataDir: n.dir.Path(), Log: n.o.Log,
		Settings: n.o.Config.Signs, Image: n.quorum.Image, Partition: n.broker.ServedByID, Send: n.send, Faults: n.plant.bookkeeper()})
}

// producersReport returns, as JSON, the cluster-wide report of producers and the records that they have dropped, or
// that of refused clients. It implements admin.Options.Producers.
func (n *Node) producersReport(ctx context.Context, _ string, query url.Values) ([]byte, error) {
	if !n.built.Load() {
		return nil, errors.New("the broker is starting")
	}
	if query.Has(report.RefusedQuery) {
		return asJSON(n.signs.Refusals(ctx), nil)
	}
	return asJSON(n.signs.Report(ctx, drop.Call{List: new(drop.FilterOf(query))}), nil)
}
