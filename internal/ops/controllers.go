package ops

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/kafka"
)

// clusterController is a member that votes, or is about to. Ends are exclusive.
type clusterController struct {
	ID        int32  `json:"id"`
	Address   string `json:"address,omitempty"`
	Directory string `json:"directory_id"`
	Leader    bool   `json:"leader"`
	Voter     bool   `json:"voter"`
	End       int64  `json:"log_end"`       // -1: unknown
	Lag       int64  `json:"lag"`           // entries; -1: unknown
	Silent    int64  `json:"silent_millis"` // since the leader has heard of it; -1: it never has
}

// Controllers asks the quorum about itself.
func (a *Conn) Controllers(ctx context.Context) ([]clusterController, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*DoorAnswerMax)
	defer cancel()
	r := kmsg.NewPtrDescribeQuorumRequest()
	t, p := kmsg.NewDescribeQuorumRequestTopic(), kmsg.NewDescribeQuorumRequestTopicPartition()
	t.Topic, t.Partitions = "__cluster_metadata", append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	answer, err := r.RequestWith(ctx, a.Client)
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
		return nil, &Answered{Err: err, Message: display.Deref(q.ErrorMessage)}
	}
	now := int64(-1) // by the leader's clock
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
				Voter: i == 0, End: x.LogEndOffset, Lag: -1, Silent: -1}
			if x.LastFetchTimestamp >= 0 && now >= 0 {
				c.Silent = max(0, now-x.LastFetchTimestamp)
			}
			if c.End >= 0 {
				c.Lag = max(0, q.HighWatermark-c.End)
			}
			list = append(list, c)
		}
	}
	return list, nil
}

// silenceOfDead is how long a controller is silent before it counts as down; the leader
// hears of a live one ten times a second.
const silenceOfDead = 3 * time.Second

func (c clusterController) IsDown() bool {
	return c.Silent < 0 || c.Silent > silenceOfDead.Milliseconds()
}

// voters are the controllers that vote; none where nobody leads: the brokers tell that.
func (a *Conn) voters(ctx context.Context) (all []verdict.Controller) {
	if a.Client == nil {
		return nil
	}
	list, _ := a.Controllers(ctx)
	for _, c := range list {
		if c.Voter {
			all = append(all, verdict.Controller{ID: kafka.BrokerID(c.ID), Address: c.Address, Up: !c.IsDown(),
				Behind: c.Lag < 0 || c.Lag > controllerLagMax})
		}
	}
	return all
}

// controllerLagMax is how many entries a controller may lack and count as caught up.
const controllerLagMax = 100

// electionRest is how long a new leader of the quorum takes to hear of everybody.
const electionRest = 500 * time.Millisecond
