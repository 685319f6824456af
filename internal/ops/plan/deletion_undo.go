package plan

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
)

// Undo says whether, and for how long, a deletion of topics can be undone. The zero value means that it is final.
type Undo struct {
	For time.Duration
	// Crowded lists the brokers with replicas of the topics whose disks are so full that deleted topics may be purged
	// at once.
	Crowded []kafka.BrokerID
	IsOff   bool  // IsOff is true if the cluster could keep deleted topics, but is not set up to.
	Unknown error // Unknown says why the cluster has not told whether it keeps deleted topics.

	isReported bool // isReported is true if the cluster reports its deleted topics to this user.
}

// IsKept reports whether an undelete is expected to work.
func (u Undo) IsKept() bool { return u.For > 0 && len(u.Crowded) == 0 }

// IsFinal reports whether the deletion is known to be irreversible.
func (u Undo) IsFinal() bool { return u.For == 0 && u.Unknown == nil }

var errMayNotDescribe = errors.New("you lack the Describe permission on the cluster")

// findUndoAndMirrors fills in the parts of the plan that come from Holdfast's own reports.
func (d *Deletion) findUndoAndMirrors(ctx context.Context, may clusterPermissions) {
	short, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if may.lacks(kadm.OpDescribe) && mayBeHoldfast(short, d.conn) {
		d.Undo = d.undoUnder(reassignment.Deletions{}, errMayNotDescribe)
		d.addUncheckedMirrors(errMayNotDescribe)
		return
	}
	d.Undo = d.undoUnder(ops.DeletionPolicy(short, d.conn))
	d.findMirrors(ctx, may)
}

// mayBeHoldfast returns false if the cluster is known to be another product. The request needs no permission.
func mayBeHoldfast(ctx context.Context, conn *ops.Conn) bool {
	answer, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, conn.Client)
	return err != nil || slices.ContainsFunc(answer.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == meta.FeatureName
	})
}

func (d Deletion) undoUnder(policy reassignment.Deletions, unknown error) Undo {
	u := Undo{isReported: unknown == nil}
	switch {
	case d.now, errors.Is(unknown, ops.ErrNoSuchReport):
	case unknown != nil:
		u.Unknown = unknown
	case policy.KeptForMs <= 0:
		u.IsOff = true
	default:
		u.For = time.Duration(policy.KeptForMs) * time.Millisecond
		for _, broker := range policy.Crowded {
			if slices.ContainsFunc(d.Topics, func(t TopicDeletion) bool { return t.isOn(broker) }) {
				u.Crowded = append(u.Crowded, broker)
			}
		}
	}
	return u
}

// keptAfterwards returns the deleted topics that the cluster keeps. If the request fails, no result promises an undelete.
func (d Deletion) keptAfterwards(ctx context.Context) (kept reassignment.Deletions) {
	if d.Undo.isReported {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		kept, _ = ops.Deletions(ctx, d.conn)
	}
	return kept
}
