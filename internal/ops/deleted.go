package ops

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/planner"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// Deletions asks which deleted topics can come back. The error is ErrNoSuchReport where none ever can.
func Deletions(ctx context.Context, a *Conn) (d planner.Deletions, err error) {
	err = askAnyBroker(ctx, a, admin.DeletedRoute, &d)
	return d, err
}

// Keeping is Deletions without the list: what becomes of a topic that is deleted now.
func Keeping(ctx context.Context, a *Conn) (d planner.Deletions, err error) {
	err = askAnyBroker(ctx, a, admin.DeletedRoute+"?topics=0", &d)
	return d, err
}

// Undeletion brings the deleted topic with an id back, under a name.
type Undeletion struct {
	ID, Name string
	Force    bool // takes its old name although another topic has had that since
	DryRun   bool // lets the broker check it, and changes nothing
}

// Send asks for no partitions, so that a broker that does not know the tag creates nothing. A refusal is in the answer.
func (u Undeletion) Send(ctx context.Context, a *Conn) (*kmsg.CreateTopicsResponseTopic, error) {
	id, err := kafka.ParseUUID(u.ID)
	if err != nil {
		return nil, fmt.Errorf("read the id that the broker gives: %w", err)
	}
	topic := kmsg.CreateTopicsRequestTopic{Topic: u.Name, ReplicationFactor: -1}
	topic.UnknownTags.Set(wire.UndeleteTag, id[:])
	if u.Force {
		topic.UnknownTags.Set(wire.UndeleteForceTag, []byte{1})
	}
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics, q.ValidateOnly = []kmsg.CreateTopicsRequestTopic{topic}, u.DryRun
	answer, err := q.RequestWith(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	if len(answer.Topics) != 1 {
		return nil, fmt.Errorf("the broker has answered for %d topics", len(answer.Topics))
	}
	return &answer.Topics[0], nil
}

// KeepNothing makes a deletion final. A broker that does not know the tag keeps nothing anyway.
func KeepNothing(q *kmsg.DeleteTopicsRequest) {
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(wire.RemovalNow)})
}

// Purge makes a request that names ids one about topics that are deleted already.
func Purge(q *kmsg.DeleteTopicsRequest) {
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(wire.RemovalPurge)})
}
