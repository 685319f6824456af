package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// sayBootstrap is what a new member needs.
const sayBootstrap = "start it with --bootstrap and the addresses of the other brokers"

// clusterPause is how often an older copy asks whether the cluster works without it.
const clusterPause = 500 * time.Millisecond

// awaitCluster ends this member, waits until a majority without it has confirmed a leader,
// and returns found. An older copy gives its place up only to a cluster that works without
// it: where every directory was restored from backups of different moments, each is
// older than another recalls, and if all left, nobody would be left who knows the
// cluster.
func (n *Node) awaitCluster(ctx context.Context, found error) error {
	if len(n.o.Config.Bootstrap) == 0 {
		return fmt.Errorf("%w; nothing was changed: %s, and it rejoins as a new member", found, sayBootstrap)
	}
	_ = n.quorum.Close() // or the leader could be one that its own vote keeps; what failed is in found
	reason := "this data directory is an older copy of itself, and no other broker confirms that the cluster works without it; " +
		sayRecover
	for said := n.o.Env.Clock.Now(); ; {
		c, led := confirmAtAny(ctx, n.o.Env.Clock, n.peers.Members(nil), n.otherBrokers())
		if led && c.ByMajority {
			n.waits.Store(nil)
			return found
		}
		if n.waits.Swap(&reason) == nil || n.o.Env.Clock.Since(said) > sayAfter {
			said = n.o.Env.Clock.Now()
			n.o.Log.Warn("waiting: " + reason)
		}
		if !clock.Wait(ctx, n.o.Env.Clock, clusterPause, nil) {
			return errors.Join(found, context.Cause(ctx))
		}
	}
}

// confirmWait bounds one question to one broker.
const confirmWait = 2 * time.Second

// confirmAtAny asks one broker after the other, and the leader that each names, until a controller confirms that it leads.
func confirmAtAny(ctx context.Context, c clock.Clock, via quorum.Forwarder, brokers []kafka.BrokerID) (controller.Confirmation, bool) {
	at := func(b kafka.BrokerID) (controller.Confirmation, error) {
		ctx, cancel := clock.Within(ctx, c, confirmWait)
		defer cancel()
		return quorum.ConfirmAt(ctx, via, b)
	}
	for _, b := range brokers {
		confirmed, err := at(b)
		if other, ok := errors.AsType[*quorum.NotLeaderError](err); ok && other.Leader != kafka.NoBroker {
			confirmed, err = at(other.Leader)
		}
		if err == nil {
			return confirmed, true
		}
	}
	return controller.Confirmation{}, false
}

// otherBrokers are those that the metadata here knows, or that have answered.
func (n *Node) otherBrokers() (list []kafka.BrokerID) {
	for _, b := range n.quorum.Image().Brokers() {
		list = append(list, b.ID)
	}
	for id := range n.peers.Learned() {
		list = append(list, id)
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(id kafka.BrokerID) bool { return id == n.dir.Identity().NodeID })
}
