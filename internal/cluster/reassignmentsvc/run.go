package reassignmentsvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// diskReportTimeout limits the wait for disk reports. A status request has 2.5 s in total, and needs the rest for
// planning.
const diskReportTimeout = 1200 * time.Millisecond

// disks fetches the disk reports of all unfenced brokers in parallel. Brokers that do not reply in time are left
// out.
func (m *Service) disks(ctx context.Context, image *meta.Image, sizes bool) map[kafka.BrokerID]*reassignment.Disk {
	return m.disksOf(ctx, image.Hosts(), sizes)
}

func (m *Service) disksOf(ctx context.Context, hosts []*meta.Broker, sizes bool) map[kafka.BrokerID]*reassignment.Disk {
	ctx, cancel := clock.Within(ctx, m.o.Clock, diskReportTimeout)
	defer cancel()
	answers := make([]*reassignment.Disk, len(hosts))
	var group sync.WaitGroup
	for i, b := range hosts {
		if b.Fenced {
			continue
		}
		group.Go(func() {
			d, err := m.o.Disk(ctx, b.ID, sizes)
			if err != nil {
				m.o.Log.Debug("a broker has not told the planner about its disk", "broker", b.ID, "error", err)
				return
			}
			answers[i] = d
		})
	}
	group.Wait()
	disks := map[kafka.BrokerID]*reassignment.Disk{}
	for i, d := range answers {
		if d != nil {
			disks[hosts[i].ID] = d
		}
	}
	return disks
}
