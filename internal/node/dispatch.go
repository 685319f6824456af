package node

import (
	"context"
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/coordinator/dispatch"
	"holdfast/internal/platform/clock"
)

func newDispatcher(n *Node) *dispatch.Dispatcher {
	return dispatch.New(dispatch.Options{Self: n.dir.Identity().NodeID, Partitions: n.broker, Groups: n.coord, Image: n.quorum.Image,
		Settings: n.broker.Settings, Send: n.send, Wall: n.broker.Confirmer().Stamp, Clock: n.o.Env.Clock,
		Rand: n.o.Env.Rand, Log: n.o.Log, Confirm: n.confirmGroupSettings, Faults: n.plant.dispatch()})
}

// groupSettingsLimit bounds one attempt to confirm them. It outlasts an election of the controller.
const groupSettingsLimit = 10 * time.Second

// confirmGroupSettings waits for all metadata that is committed. broker.Confirmer would not do: with a full disk it waits
// only for the settings of brokers and topics.
func (n *Node) confirmGroupSettings(ctx context.Context) error {
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, groupSettingsLimit)
	defer cancel()
	reply, err := n.quorum.Submit(ctx, controller.Confirm())
	if err != nil {
		return fmt.Errorf("no controller answers, and `holdfast cluster controllers` says why: %w", err)
	}
	if err := n.broker.AwaitApplied(ctx, reply.Confirmation().Committed); err != nil {
		return fmt.Errorf("broker %d lacks the newest metadata, so look at its disk and its links: %w", n.dir.Identity().NodeID, err)
	}
	return nil
}
