package node

import (
	"fmt"
	"math"
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// throttledReplicas names the replicas that are not in sync and copy no faster than a
// throttle of this broker lets them, one sentence for each side. Throttles are set for a
// move and easily forgotten.
func (n *Node) throttledReplicas() (list []string) {
	image, settings, self := n.quorum.Image(), n.broker.Settings(), n.dir.Identity().NodeID
	if settings.LeaderThrottle == math.MaxInt64 && settings.FollowerThrottle == math.MaxInt64 {
		return nil
	}
	var leads, follows []string
	for t, state := range image.Unsettled() {
		p, _ := n.broker.ByID(t.ID, state.Index)
		if p == nil || t.Deleted != nil {
			continue
		}
		c, name := p.Config(), fmt.Sprintf("%s-%d", t.Name, state.Index)
		for _, r := range copying(image, state) {
			if state.Leader == self && c.LeaderThrottled.Has(state.Index, self) {
				leads = append(leads, fmt.Sprintf("%s on broker %d", name, r))
			}
			if r == self && c.FollowerThrottled.Has(state.Index, self) {
				follows = append(follows, name)
			}
		}
	}
	return append(throttleText(self, "leader", settings.LeaderThrottle, leads), throttleText(self, "follower", settings.FollowerThrottle, follows)...)
}

// copying are the replicas that are not in sync and could be: their brokers run.
func copying(image *meta.Image, p meta.Partition) (list []kafka.BrokerID) {
	for _, r := range p.Replicas {
		if b := image.Broker(r); b != nil && !b.Fenced && !slices.Contains(p.ISR, r) {
			list = append(list, r)
		}
	}
	return list
}

func throttleText(self kafka.BrokerID, side string, rate int64, replicas []string) []string {
	if len(replicas) == 0 || rate == math.MaxInt64 {
		return nil
	}
	slices.Sort(replicas)
	key := side + ".replication.throttled.rate"
	return []string{fmt.Sprintf("%s=%d bytes per second slows down replicas that are not in sync: %s. `%s` raises it",
		key, rate, healthcheck.ListNames(replicas), shell.Holdfast("cluster config set", key+"=RATE").With("--broker", self))}
}
