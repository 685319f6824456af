package ops

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
)

// Deletions fetches the list of deleted topics that can still be undeleted. The error is ErrNoSuchReport if the
// cluster does not support undeleting.
func Deletions(ctx context.Context, a *Conn) (reassignment.Deletions, error) {
	return report.DeletedRoute.Read(ctx, a)
}

// DeletionPolicy is like Deletions but omits the list of topics. The result says whether, and for how long, a topic
// deleted at this moment would be kept.
func DeletionPolicy(ctx context.Context, a *Conn) (reassignment.Deletions, error) {
	return report.DeletedRoute.With("?topics=0").Read(ctx, a)
}

// Undeletion is a request to restore the deleted topic with the id ID under the name Name.
type Undeletion struct {
	ID, Name string
	Force    bool // Force reuses the old name even though another topic has had that name since.
	DryRun   bool // DryRun only validates the request and changes nothing.
}

// Send sends the undeletion as a tagged CreateTopics request. The request asks for zero partitions, so that a
// broker that does not know the tag creates nothing. A rejection is returned in the response, not as the error.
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

// DeletePermanently tags a DeleteTopics request so that the topics cannot be undeleted. A broker that does not know
// the tag deletes permanently anyway.
func DeletePermanently(q *kmsg.DeleteTopicsRequest) {
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(wire.RemovalNow)})
}

// Purge tags a DeleteTopics request so that it permanently removes already deleted topics. The request must name
// the topics by id.
func Purge(q *kmsg.DeleteTopicsRequest) {
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(wire.RemovalPurge)})
}
