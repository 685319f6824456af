package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/serving/admin"
)

// addWriters adds the clients that have produced with acks=0 or acks=1 since the brokers started.
func addWriters(ctx context.Context, endpoints []ops.Door, c *risk.Cluster) {
	endpoints = slices.DeleteFunc(slices.Clone(endpoints), func(d ops.Door) bool {
		return slices.ContainsFunc(c.Members, func(m risk.Member) bool { return int32(m.ID) == d.Broker && (m.Down || m.OnlyController) })
	})
	topics := byName(c.Topics)
	route := admin.WeakAcksRoute + admin.TopicsQuery(slices.Collect(maps.Keys(topics)))
	var silent []string
	ops.AskDoors(ctx, endpoints, route, func(d ops.Door, body []byte, why string) {
		var said admin.WeakAckStatus
		if why == "" && json.Unmarshal(body, &said) != nil {
			why = "it answers something else"
		}
		if why != "" {
			silent = append(silent, fmt.Sprintf("broker %d has not said who writes with weak acks: %s", d.Broker, why))
			return
		}
		takeWriters(topics, said)
	})
	slices.Sort(silent)
	c.UnknownOfClients = append(c.UnknownOfClients, silent...)
}

func takeWriters(topics map[string]*risk.Topic, said admin.WeakAckStatus) {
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
