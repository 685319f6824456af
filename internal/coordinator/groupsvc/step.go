package groupsvc

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/protocol/kafka"
)

// Stepped is a Coordinator without goroutines of its own, which a deterministic simulation drives by calling Step.
// Start is never called, and no offsets expire.
type Stepped struct {
	*Coordinator
	current []*shard // the shards that have been told that the metadata is current
}

// NewStepped returns a coordinator that the caller drives with Step. Options.Broker and Options.Submit are not
// used.
func NewStepped(o Options, partitions coordruntime.Partitions, settings func() *config.Broker, wall func() kafka.Timestamp) *Stepped {
	o.Submit = func(context.Context, controller.Command) (controller.Reply, error) {
		return controller.Reply{}, errors.New("a stepped coordinator cannot wait for the controller; use Unconfirmed")
	}
	return &Stepped{Coordinator: newOn(o, partitions, settings, wall)}
}

// Step does the work that is due, and returns the jobs that compute target assignments. The caller may run the jobs
// at any later time.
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

// Unconfirmed returns a function that tells the active shards that the local metadata is current, or nil if exactly
// these shards have been told already. The caller must call the function once the local metadata contains
// everything that was committed at the time of this call.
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
