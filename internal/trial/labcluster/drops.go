package labcluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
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
	drops, err := report.ProducersRoute.Read(context.Background(), brokerReports{c, broker})
	if err != nil || len(drops.BlindSpots) > 0 {
		return nil
	}
	for _, p := range drops.Producers {
		if p.Topic == Topic && p.ClientID == writerHost {
			found = &p
		}
	}
	return found
}

// brokerReports is the source for one broker's reports over the lab's network.
type brokerReports struct {
	client *client
	broker kafka.BrokerID
}

// FetchReport implements report.Source. Its timeout is slowLimit.
func (b brokerReports) FetchReport(_ context.Context, path string) (body []byte, _ error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, path))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, int32(b.broker)))
	resp, err := request[*kmsg.DescribeClusterResponse](b.client, b.broker, q, slowLimit)
	if err != nil {
		return nil, err
	}
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wire.ReportTag {
			body = (&kbin.Reader{Src: value}).CompactBytes()
		}
	})
	return body, kerr.ErrorForCode(resp.ErrorCode)
}
