package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// catchUpInterval is how often a broker that is catching up asks the leaders for the sizes of their logs.
const catchUpInterval = 5 * time.Second

// measureCatchUp keeps `progress` up to date with the bytes that this broker still has to copy and the estimated
// time, until ctx ends. The progress is nil while some leader does not report its sizes.
func (n *Node) measureCatchUp(ctx context.Context, progress *atomic.Pointer[string]) {
	var estimate healthcheck.CatchUp
	began := n.o.Env.Clock.Now()
	for pause := insyncSlow; n.wait(ctx, pause) == nil; pause = catchUpInterval {
		left, known := n.bytesToCatchUp(ctx)
		if !known {
			progress.Store(nil)
			continue
		}
		estimate.Add(n.o.Env.Clock.Since(began), left)
		progress.Store(new(estimate.String()))
	}
}

// bytesToCatchUp returns by how many bytes this broker's out-of-sync replicas are smaller than their leaders' logs. It
// leaves out diverged replicas, which copy nothing.
func (n *Node) bytesToCatchUp(ctx context.Context) (left int64, known bool) {
	self := n.dir.Identity().NodeID
	ownSizes := map[kafka.BrokerID]map[kafka.TopicIDPartition]int64{} // The outer key is the partition's leader.
	for t, state := range n.quorum.Image().Hosted(self) {
		if t.Deleted != nil || state.InSync(self) || state.Leader == kafka.NoBroker {
			continue
		}
		if p, _ := n.broker.ByID(t.ID, state.Index); p != nil && divergence(p) == nil {
			if ownSizes[state.Leader] == nil {
				ownSizes[state.Leader] = map[kafka.TopicIDPartition]int64{}
			}
			ownSizes[state.Leader][p.ID()] = p.Log().Size()
		}
	}
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, peerStatusTimeout)
	defer cancel()
	var sum atomic.Int64
	var failed atomic.Bool
	var all sync.WaitGroup
	for leader, own := range ownSizes {
		all.Go(func() {
			disk, err := n.diskOf(ctx, leader, true)
			if err != nil {
				failed.Store(true)
				return
			}
			for _, t := range disk.Topics {
				for i, index := range t.Partitions[:min(len(t.Partitions), len(t.Bytes))] {
					if size, behind := own[kafka.TopicIDPartition{TopicID: t.ID, Partition: index}]; behind {
						sum.Add(max(0, t.Bytes[i]-size))
					}
				}
			}
		})
	}
	all.Wait()
	return sum.Load(), !failed.Load()
}
