package ops

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
)

// clusterController describes a voter or observer of the controller quorum.
type clusterController struct {
	ID        int32  `json:"id"`
	Address   string `json:"address,omitempty"`
	Directory string `json:"directory_id"`
	Leader    bool   `json:"leader"`
	Voter     bool   `json:"voter"`
	End       int64  `json:"log_end"` // End is the exclusive end offset of the node's metadata log, or -1 if unknown.
	// Lag is the number of committed metadata entries that the node lacks, or -1 if unknown.
	Lag int64 `json:"lag"`
	// SilentMillis is the time since the quorum leader last heard from the node, or -1 if it never has.
	SilentMillis int64 `json:"silent_millis"`
}

// Controllers returns the voters and observers of the controller quorum, using DescribeQuorum.
func (a *Conn) Controllers(ctx context.Context) ([]clusterController, error) {
	return controllersAt(ctx, a.Client)
}

func controllersAt(ctx context.Context, broker kmsg.Requestor) ([]clusterController, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*DoorAnswerMax)
	defer cancel()
	r := kmsg.NewPtrDescribeQuorumRequest()
	t, p := kmsg.NewDescribeQuorumRequestTopic(), kmsg.NewDescribeQuorumRequestTopicPartition()
	t.Topic, t.Partitions = "__cluster_metadata", append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	answer, err := r.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return nil, err
	}
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return nil, errors.New("the broker does not say who votes on metadata")
	}
	q := answer.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(q.ErrorCode); err != nil {
		return nil, &BrokerError{Err: err, Message: display.Deref(q.ErrorMessage)}
	}
	now := int64(-1) // `now` is the current time on the quorum leader's clock.
	for _, x := range q.CurrentVoters {
		if x.ReplicaID == q.LeaderID {
			now = x.LastFetchTimestamp
		}
	}
	at := map[int32]string{}
	for _, n := range answer.Nodes {
		if len(n.Listeners) > 0 {
			at[n.NodeID] = Address(n.Listeners[0].Host, int32(n.Listeners[0].Port))
		}
	}
	list := []clusterController{}
	for i, replicas := range [][]kmsg.DescribeQuorumResponseTopicPartitionReplicaState{q.CurrentVoters, q.Observers} {
		for _, x := range replicas {
			c := clusterController{ID: x.ReplicaID, Address: at[x.ReplicaID], Directory: kafka.UUID(x.ReplicaDirectoryID).String(), Leader: x.ReplicaID == q.LeaderID,
				Voter: i == 0, End: x.LogEndOffset, Lag: -1, SilentMillis: -1}
			if x.LastFetchTimestamp >= 0 && now >= 0 {
				c.SilentMillis = max(0, now-x.LastFetchTimestamp)
			}
			if c.End >= 0 {
				c.Lag = max(0, q.HighWatermark-c.End)
			}
			list = append(list, c)
		}
	}
	return list, nil
}

// controllerTimeout is how long a controller may be silent before it counts as down. The quorum leader hears from a
// live controller ten times per second.
const controllerTimeout = 3 * time.Second

func (c clusterController) IsDown() bool {
	return c.SilentMillis < 0 || c.SilentMillis > controllerTimeout.Milliseconds()
}

// voters returns the voters of the controller quorum. It returns nil if the quorum has no leader, which the
// brokers' status reports show separately.
func (a *Conn) voters(ctx context.Context, broker kmsg.Requestor) (all []healthcheck.Controller) {
	if a.Client == nil {
		return nil
	}
	list, _ := controllersAt(ctx, broker)
	for _, c := range list {
		if c.Voter {
			all = append(all, healthcheck.Controller{ID: kafka.BrokerID(c.ID), Address: c.Address, Up: !c.IsDown(),
				Behind: c.Lag < 0 || c.Lag > healthcheck.ControllerLagMax})
		}
	}
	return all
}

// electionSettleTime is how long a newly elected quorum leader needs to hear from all voters.
const electionSettleTime = 500 * time.Millisecond
