package resend

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/platform/shell"
)

// groupStart says where a share group continues in each partition, or where it would start. It is used to check
// that the group will receive resent records.
type groupStart struct {
	group  string
	starts kadm.ShareOffsets
	// isFromEarliest is true if the group's own share.auto.offset.reset is "earliest", so that it gets every record
	// of a partition for which it has no state yet. With "by_duration", that would depend on when the group starts.
	isFromEarliest bool
	err            error
}

func (r *run) findGroupStart(ctx context.Context) *groupStart {
	group := r.plan.Group
	o := &groupStart{group: group}
	o.err = r.retry(ctx, func(ctx context.Context) error {
		described := sharesettings.Offsets(ctx, kadm.NewClient(r.Client), group)[group]
		if o.starts = described.Offsets; described.Err != nil {
			return described.Err
		}
		s := sharesettings.SettingsOf(ctx, r.Client, group)[group]
		if o.isFromEarliest = s.OwnOffsetReset == "earliest"; errors.Is(s.Err, kerr.GroupAuthorizationFailed) {
			// Without permission to read the settings, only the dead letters for partitions without a share state
			// stay unsent.
			return nil
		}
		return s.Err
	})
	return o
}

// findSkipped returns an obstacle for each partition of the topic in which the group might skip a resent record.
// The second result is an obstacle for the whole topic, if the group's offsets are unknown.
func (r *run) findSkipped(ctx context.Context, topic string, partitions int32) (map[int32]*obstacle, *obstacle) {
	if r.groupStart == nil {
		r.groupStart = r.findGroupStart(ctx)
	}
	switch err := r.groupStart.err; {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		r.report.StartUnknown = "you may not describe the group; where it has not begun, it may skip them"
		return nil, nil
	case err != nil:
		return nil, unknownStart(err)
	}
	if r.plan.To != "" && len(r.groupStart.starts[topic]) == 0 {
		r.report.StartUnknown = "the group has not read the topic of --to yet; its workers get the jobs only if they subscribe to it"
		// A retry topic may be meant for another group.
		if readers, _ := plan.ReadersOf(ctx, r.Client, []string{topic}); len(readers[topic]) > 0 {
			return nil, nil
		}
	}
	ends := r.endsOf(ctx, topic)
	skipped := map[int32]*obstacle{}
	for p := range partitions {
		skipped[p] = r.groupStart.obstacleAt(topicPartition{topic, p}, ends)
	}
	return skipped, nil
}

// obstacleAt returns why the group might not receive a record that is resent to the partition `at`, or nil if it
// will receive the record.
func (o *groupStart) obstacleAt(at topicPartition, ends kadm.ListedOffsets) *obstacle {
	start, hasStart := o.starts.Lookup(at.topic, at.partition)
	end, hasEnd := ends.Lookup(at.topic, at.partition)
	switch hasBegun := hasStart && start.StartOffset >= 0; {
	case start.Err != nil:
		return unknownStart(start.Err)
	case !hasBegun && o.isFromEarliest:
	// Do not suggest a seek to the end here. That would skip records that the group may still get because of
	// retention.groups or by_duration.
	case !hasBegun:
		return &obstacle{WouldSkip, "the group has not begun there, and may begin behind the job: start a worker, and try again"}
	case !hasEnd || end.Err != nil:
		return &obstacle{Refused, "the leader of its partition has not told where that ends: try again"}
	case start.StartOffset > end.Offset:
		return &obstacle{WouldSkip, fmt.Sprintf("the group stands beyond the end there: stop its workers, and apply the plan of `%s`",
			o.seekToEnd(at.topic).With("--partitions", fmt.Sprint(at.partition)))}
	}
	return nil
}

func unknownStart(err error) *obstacle {
	return &obstacle{Refused, fmt.Sprintf("where the group goes on is not known: %v", err)}
}

// endsOf returns the end offsets of a topic's partitions, as far as the leaders report them before the timeout. It
// returns nil if the group has no offsets in the topic.
func (r *run) endsOf(ctx context.Context, topic string) (ends kadm.ListedOffsets) {
	if len(r.groupStart.starts[topic]) == 0 {
		return nil
	}
	// The error is ignored, because the caller checks the result of each partition.
	_ = r.retry(ctx, func(ctx context.Context) error {
		listed, err := kadm.NewClient(r.Client).ListEndOffsets(ctx, topic)
		if len(listed) > 0 {
			ends = listed
		}
		return errors.Join(err, listed.Error())
	})
	return ends
}

func (o *groupStart) seekToEnd(topic string) shell.Command {
	return shell.Holdfast("group seek", o.group).With("--share", "--topic", topic, "--to", "end")
}
