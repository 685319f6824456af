package ops

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/planner"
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

// KeepNothing makes a deletion final. A broker that does not know the tag keeps nothing anyway.
func KeepNothing(q *kmsg.DeleteTopicsRequest) {
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(wire.RemovalNow)})
}

// Purge makes a request that names ids one about topics that are deleted already.
func Purge(q *kmsg.DeleteTopicsRequest) {
	q.UnknownTags.Set(wire.RemovalTag, []byte{byte(wire.RemovalPurge)})
}
