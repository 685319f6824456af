package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/serving/report"
)

// addWriters adds the clients that have produced with acks=0 or acks=1 since the brokers started.
func addWriters(ctx context.Context, endpoints []ops.Door, c *risk.Cluster) {
	endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(d ops.Door) bool {
		return slices.ContainsFunc(c.Members, func(m risk.Member) bool { return int32(m.ID) == d.Broker && (m.Down || m.OnlyController) })
	})
	topics := byName(c.Topics)
	route := report.WeakAcksRoute.With(report.TopicsQuery(slices.Collect(maps.Keys(topics))))
	var silent []string
	for _, r := range ops.ReadEach(ctx, endpoints, route) {
		if r.Err != nil {
			silent = append(silent, fmt.Sprintf("broker %d has not said who writes with weak acks: %v", r.From.Broker, r.Err))
			continue
		}
		takeWriters(topics, r.Value)
	}
	slices.Sort(silent)
	c.UnknownOfClients = append(c.UnknownOfClients, silent...)
}

func takeWriters(topics map[string]*risk.Topic, said report.WeakAckStatus) {
	for _, w := range said.Clients {
		if t := topics[w.Topic]; t != nil {
			t.Writers = append(t.Writers, risk.WeakAcksProducer{ClientID: w.ClientID, Acks: w.Acks})
		}
	}
	for name, counts := range said.Topics { // A broker tracks only 1,000 client ids, so add an unnamed writer for the rest.
		t := topics[name]
		for acks, count := range [...]int64{counts.Zero, counts.One} {
			if t != nil && count > 0 && !slices.ContainsFunc(t.Writers, func(w risk.WeakAcksProducer) bool { return int(w.Acks) == acks }) {
				t.Writers = append(t.Writers, risk.WeakAcksProducer{Acks: int16(acks)})
			}
		}
	}
}
