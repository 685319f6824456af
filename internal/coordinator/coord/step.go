package coord

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/protocol/kafka"
)

// Stepped is a coordinator that one goroutine drives, as the seeded world does. It is not started, and no offset expires.
type Stepped struct {
	*Coordinator
	current []*shard // those that know the metadata to be current
}

// NewStepped uses neither Options.Broker nor Options.Submit.
func NewStepped(o Options, partitions host.Partitions, settings func() *config.Broker, wall func() kafka.Timestamp) *Stepped {
	o.Submit = func(context.Context, controller.Command) (controller.Reply, error) {
		return controller.Reply{}, errors.New("a stepped coordinator cannot wait for the controller; use Unconfirmed")
	}
	return &Stepped{Coordinator: newOn(o, partitions, settings, wall)}
}

// Step does what is due, and returns the assignments that are to be computed. They may run at any later time.
func (c *Stepped) Step(ctx context.Context) (jobs []func()) {
	c.host.Step()
	select {
	case <-c.assigner.kick:
		for _, a := range c.assigner.take(c.host.Shards()) {
			jobs = append(jobs, func() { c.assign(ctx, a) })
		}
	default:
	}
	return jobs
}

// Unconfirmed is nil unless a shard waits to hear that the metadata is current. Call what it returns once the metadata
// holds everything that is committed now.
func (c *Stepped) Unconfirmed() (confirm func()) {
	active := slices.DeleteFunc(slices.Clone(c.host.Shards()), func(s *shard) bool { return !s.Active() })
	if slices.Equal(active, c.current) {
		return nil
	}
	return func() {
		for _, s := range active {
			s.MetadataIsCurrent()
		}
		c.current = active
	}
}
