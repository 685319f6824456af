package planpages

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/plan"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// undeleteWindow says whether, and for how long, a topic deletion can be undone. The zero value means that the
// deletion is final.
type undeleteWindow struct {
	For time.Duration
	// Crowded lists the brokers with replicas of the topic whose disks are so full that deleted topics may be
	// purged immediately.
	Crowded []kafka.BrokerID
	// Unknown, if not empty, is the reason why the undelete window could not be determined.
	Unknown string
}

func undeleteWindowOf(r *console.Request, d plan.TopicDeletion) undeleteWindow {
	sees, err := r.MaySeeCluster()
	if err == nil && !sees {
		return undeleteWindow{Unknown: "you lack the Describe permission on the cluster"}
	}
	var kept reassignment.Deletions
	if err == nil {
		kept, err = report.DeletedRoute.With("?topics=0").Read(r.Context(), r.Reports())
	}
	switch {
	case errors.Is(err, ops.ErrNoSuchReport), err == nil && kept.KeptForMs <= 0:
		return undeleteWindow{}
	case err != nil:
		return undeleteWindow{Unknown: "the controller has not reported it"}
	}
	return undeleteWindow{For: time.Duration(kept.KeptForMs) * time.Millisecond,
		Crowded: slices.DeleteFunc(kept.Crowded, func(id kafka.BrokerID) bool { return !slices.Contains(d.Brokers, int32(id)) })}
}

// IsKept reports whether the topic is expected to be restorable after its deletion.
func (k undeleteWindow) IsKept() bool { return k.For > 0 && len(k.Crowded) == 0 }

// IsFinal reports whether the deletion is known to be irreversible.
func (k undeleteWindow) IsFinal() bool { return k.For == 0 && k.Unknown == "" }

// kinds returns the loss kind NoUndelete unless the topic will be restorable. A confirmation is therefore refused
// if the plan shown promised an undelete that is not possible any more.
func (k undeleteWindow) kinds() []plan.Kind {
	if k.IsKept() {
		return nil
	}
	return []plan.Kind{{What: plan.NoUndelete}}
}
