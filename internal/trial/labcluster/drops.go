package labcluster

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/report"
)

const dropPollInterval = 20 * Step

// watchDrops polls the brokers round-robin for evidence that the producer has dropped records, with the request
// that `holdfast producer list` uses.
func (t *Cluster) watchDrops(ctx context.Context) {
	c := t.client(operatorHost)
	defer c.close()
	for clock.Wait(ctx, c.time, dropPollInterval, nil) {
		t.seenWriter.Store(c.fetchDropEvidence(c.next()))
	}
}

// fetchDropEvidence returns the cluster's report about the lab's producer. It returns nil if there is no report, or
// if any broker failed to contribute.
func (c *client) fetchDropEvidence(broker kafka.BrokerID) (found *drop.Producer) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, report.ProducersRoute.Path))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, int32(broker)))
	resp, err := request[*kmsg.DescribeClusterResponse](c, broker, q, slowLimit)
	if err != nil {
		return nil
	}
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		var report drop.Report
		if tag != wire.ReportTag || json.Unmarshal((&kbin.Reader{Src: value}).CompactBytes(), &report) != nil ||
			len(report.BlindSpots) > 0 {
			return
		}
		for _, p := range report.Producers {
			if p.Topic == Topic && p.ClientID == writerHost {
				found = &p
			}
		}
	})
	return found
}
