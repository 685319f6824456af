package reassignmentsvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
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
	return askAll(ctx, m.o, hosts, func(ctx context.Context, id kafka.BrokerID) (*reassignment.Disk, error) {
		return m.o.Disk(ctx, id, sizes)
	})
}

// disksAndFigures fetches what a plan needs from the brokers: the disk reports with replica sizes, and the traffic.
func (m *Service) disksAndFigures(ctx context.Context, image *meta.Image) (map[kafka.BrokerID]*reassignment.Disk, *datedFigures) {
	var figures *datedFigures
	var group sync.WaitGroup
	group.Go(func() { figures = m.figures(ctx, image) })
	disks := m.disks(ctx, image, true)
	group.Wait()
	return disks, figures
}

// askAll calls `ask` for the unfenced brokers in parallel, and returns the reports that arrive in time.
func askAll[T any](ctx context.Context, o Options, hosts []*meta.Broker,
	ask func(context.Context, kafka.BrokerID) (*T, error)) map[kafka.BrokerID]*T {
	ctx, cancel := clock.Within(ctx, o.Clock, diskReportTimeout)
	defer cancel()
	answers := make([]*T, len(hosts))
	parallel.Each(len(hosts), len(hosts), func(i int) {
		b := hosts[i]
		if b.Fenced {
			return
		}
		d, err := ask(ctx, b.ID)
		if err != nil {
			o.Log.Debug("a broker has not sent its report to the planner", "broker", b.ID, "error", err)
			return
		}
		answers[i] = d
	})
	reports := map[kafka.BrokerID]*T{}
	for i, d := range answers {
		if d != nil {
			reports[hosts[i].ID] = d
		}
	}
	return reports
}
