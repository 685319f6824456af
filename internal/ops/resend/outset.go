package resend

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/shares"
	"holdfast/internal/platform/shell"
)

// outset is where the group goes on, or would begin.
type outset struct {
	group  string
	starts kadm.ShareOffsets
	// isFromEarliest: it gets every job of a partition in which it has not begun. With by_duration, that depends on when it does.
	isFromEarliest bool
	err            error
}

func (r *run) findOutset(ctx context.Context) *outset {
	group := r.plan.Group
	o := &outset{group: group}
	o.err = r.insist(ctx, func(ctx context.Context) error {
		told := shares.Offsets(ctx, kadm.NewClient(r.Client), group)[group]
		if o.starts = told.Offsets; told.Err != nil {
			return told.Err
		}
		s := shares.SettingsOf(ctx, r.Client, group)[group]
		if o.isFromEarliest = s.OwnStart == "earliest"; errors.Is(s.Err, kerr.GroupAuthorizationFailed) {
			return nil // only letters for partitions that have not begun are left for that
		}
		return s.Err
	})
	return o
}

// findSkipped has an obstacle for each of the partitions in which the group may pass over a new job, or one for the whole topic.
func (r *run) findSkipped(ctx context.Context, topic string, partitions int32) (map[int32]*obstacle, *obstacle) {
	if r.outset == nil {
		r.outset = r.findOutset(ctx)
	}
	switch err := r.outset.err; {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		r.report.StartUnknown = "you may not describe the group; where it has not begun, it may skip them"
		return nil, nil
	case err != nil:
		return nil, unknownStart(err)
	}
	ends := r.endsOf(ctx, topic)
	skipped := map[int32]*obstacle{}
	for p := range partitions {
		skipped[p] = r.outset.obstacleAt(place{topic, p}, ends)
	}
	return skipped, nil
}

// obstacleAt is nil where the group gets a new job.
func (o *outset) obstacleAt(at place, ends kadm.ListedOffsets) *obstacle {
	start, isTold := o.starts.Lookup(at.topic, at.partition)
	end, hasEnd := ends.Lookup(at.topic, at.partition)
	switch hasBegun := isTold && start.StartOffset >= 0; {
	case start.Err != nil:
		return unknownStart(start.Err)
	case !hasBegun && o.isFromEarliest:
	case !hasBegun: // a seek to the end would skip jobs that a worker may still get, by retention.groups or by_duration
		return &obstacle{WouldSkip, "the group has not begun there, and may begin behind the job: start a worker, and try again"}
	case !hasEnd || end.Err != nil:
		return &obstacle{Refused, "the leader of its partition has not told where that ends: try again"}
	case start.StartOffset > end.Offset:
		return &obstacle{WouldSkip, fmt.Sprintf("the group stands beyond the end there: stop its workers, and run `%s`",
			o.seekToEnd(at.topic).With("--partitions", fmt.Sprint(at.partition)))}
	}
	return nil
}

func unknownStart(err error) *obstacle {
	return &obstacle{Refused, fmt.Sprintf("where the group goes on is not known: %v", err)}
}

// endsOf has what the leaders have told when its patience ends.
func (r *run) endsOf(ctx context.Context, topic string) (ends kadm.ListedOffsets) {
	if len(r.outset.starts[topic]) == 0 {
		return nil
	}
	_ = r.insist(ctx, func(ctx context.Context) error { // the caller looks at each partition
		told, err := kadm.NewClient(r.Client).ListEndOffsets(ctx, topic)
		if len(told) > 0 {
			ends = told
		}
		return errors.Join(err, told.Error())
	})
	return ends
}

func (o *outset) seekToEnd(topic string) shell.Command {
	return shell.Holdfast("group seek", o.group).With("--share", "--topic", topic, "--to", "end", "--yes")
}
