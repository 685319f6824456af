package planpages

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/planner"
	"holdfast/internal/console"
	"holdfast/internal/ops"
	"holdfast/internal/ops/plan"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// keeping is whether a deletion can be undone. The zero value: it cannot.
type keeping struct {
	For time.Duration
	// Crowded are brokers with replicas of the topic from whose disks deleted topics may be purged at once.
	Crowded []kafka.BrokerID
	// Unknown says why nothing can be promised.
	Unknown string
}

func keepingOf(r *console.Request, d plan.TopicDeletion) keeping {
	sees, err := r.MaySeeCluster()
	if err == nil && !sees {
		return keeping{Unknown: "that takes the right to describe the cluster"}
	}
	var kept planner.Deletions
	if err == nil {
		kept, err = console.Planned[planner.Deletions](r.Context(), r, admin.DeletedRoute+"?topics=0")
	}
	switch {
	case errors.Is(err, ops.ErrNoSuchReport), err == nil && kept.KeptForMs <= 0:
		return keeping{}
	case err != nil:
		return keeping{Unknown: "the controller has not said it"}
	}
	return keeping{For: time.Duration(kept.KeptForMs) * time.Millisecond,
		Crowded: slices.DeleteFunc(kept.Crowded, func(id kafka.BrokerID) bool { return !slices.Contains(d.Brokers, int32(id)) })}
}

// IsKept reports whether the topic can be expected to come back.
func (k keeping) IsKept() bool { return k.For > 0 && len(k.Crowded) == 0 }

// IsFinal reports whether it certainly cannot.
func (k keeping) IsFinal() bool { return k.For == 0 && k.Unknown == "" }

// kinds keep a plan that has promised an undelete from confirming a deletion without one.
func (k keeping) kinds() []plan.Kind {
	if k.IsKept() {
		return nil
	}
	return []plan.Kind{{What: plan.NoUndelete}}
}
