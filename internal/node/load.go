package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/serving/chart"
	"holdfast/internal/serving/report"
)

// loadMeter guards the meter of this broker's partitions.
type loadMeter struct {
	mu    sync.Mutex
	meter *loadmeter.Meter
	// diskQuery is held during a query of the file system, and diskPercent is the last result, or nil.
	diskQuery   sync.Mutex
	diskPercent atomic.Pointer[int]
}

// sampleLoad adds the traffic since the last sample to the meter and to the charts. It visits only the partitions that
// had traffic.
func (n *Node) sampleLoad() {
	n.load.mu.Lock()
	defer n.load.mu.Unlock()
	now, image, self := n.o.Env.Clock.Now(), n.quorum.Image(), n.dir.Identity().NodeID
	if n.load.meter == nil {
		n.load.meter = loadmeter.New(now)
	}
	var counts []loadmeter.Count
	var charted []chart.Count
	n.broker.Totals.TakeTraffic(func(id kafka.TopicIDPartition, t partition.Traffic) {
		charted = append(charted, chart.Count{Topic: id.TopicID, BytesIn: t.BytesIn, BytesOut: t.BytesOut, RecordsIn: t.RecordsIn})
		counts = append(counts, loadmeter.Count{Of: id, In: t.BytesIn, Out: t.BytesOut, FollowerOut: t.FollowerOut})
	})
	n.charts.AddTraffic(charted)
	n.load.meter.Sample(counts, now, n.smoothingPeriod())
	if image.Broker(self) != nil && image.LoadOf(self).Replicas == 0 {
		n.load.meter.NoteEmpty()
	}
}

func (n *Node) smoothingPeriod() time.Duration {
	return n.broker.Settings().Growth.Continuous.SmoothingPeriod()
}

// ownLoad returns this broker's traffic and disk usage.
func (n *Node) ownLoad() (*loadmeter.Report, error) {
	if !n.built.Load() {
		return nil, errors.New("the broker is starting")
	}
	n.sampleLoad()
	n.load.mu.Lock()
	r := n.load.meter.Report(n.o.Env.Clock.Now(), n.smoothingPeriod())
	n.load.mu.Unlock()
	r.DiskPercent = n.diskPercent()
	return r, nil
}

// diskPercent returns the usage of this broker's disk, or -1. While another caller queries the file system, it returns
// the previous result, so that requests do not pile up on a disk that hangs.
func (n *Node) diskPercent() int {
	if n.load.diskQuery.TryLock() {
		defer n.load.diskQuery.Unlock()
		percent := -1
		if d, err := n.ownDisk(false); err == nil && d.Total > 0 {
			percent = d.Percent()
		}
		n.load.diskPercent.Store(&percent)
	}
	if percent := n.load.diskPercent.Load(); percent != nil {
		return *percent
	}
	return -1
}

// loadOf fetches the load report of a broker.
func (n *Node) loadOf(ctx context.Context, id kafka.BrokerID) (*loadmeter.Report, error) {
	if id == n.dir.Identity().NodeID {
		return n.ownLoad()
	}
	return report.RatesRoute.Read(ctx, peerReports{n, id})
}
