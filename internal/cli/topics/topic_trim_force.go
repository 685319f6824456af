package topics

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/protocol/wire"
)

// unreadText describes the records that a trim would delete before the groups in retention.groups have committed
// them. It returns "" if there are none.
func unreadText(x plan.TrimImpact) string {
	var parts []string
	for _, u := range x.Unread {
		parts = append(parts, fmt.Sprintf("group %s has not committed about %d of these records", display.Clean(u.Group), u.Records))
	}
	if len(x.Unasked) > 0 {
		parts = append(parts, fmt.Sprintf("%s may not have read them (%v)", plan.GroupsText(x.Unasked), x.Unknown))
	}
	return strings.Join(parts, "; ")
}

// allowUnreadTrim fails, before any partition is trimmed, if the brokers would refuse part of the trim because
// groups in retention.groups have not read the records. It only warns with --force or --dry-run, or if it is
// uncertain whether the brokers would refuse.
func (a *App) allowUnreadTrim(t plan.Trim, o topicTrim) error {
	text := unreadText(t.Impact)
	if text == "" {
		return nil
	}
	text = fmt.Sprintf("%s keeps records until they are read (retention.groups): %s", display.Clean(t.Topic), text)
	switch {
	case o.force:
		a.Talk("warning: %s. With --force they are deleted all the same", text)
	case o.dryRun || !t.IsRefused():
		a.Talk("warning: %s. Without --force, the brokers refuse to delete what waits for a group", text)
	default:
		return failure.WithFix(fmt.Errorf("cannot trim: %s", text), "Nothing was deleted. %s", plan.TrimPastGroups)
	}
	return nil
}

// deleteRecords sends DeleteRecords. With `force` it addresses each leader directly, because the client's own
// routing would drop the tagged field that carries the flag.
func (a *App) deleteRecords(ctx context.Context, adm *kadm.Client, topic string, offsets kadm.Offsets, force bool) (
	kadm.DeleteRecordsResponses, error) {
	if !force {
		return adm.DeleteRecords(ctx, offsets)
	}
	// Refresh the metadata, because the user may have taken a long time to confirm.
	if err := plan.Refresh(ctx, a.Client, topic); err != nil {
		return nil, err
	}
	details, err := adm.ListTopicsWithInternal(ctx, topic)
	if err = display.CmpOr(err, details[topic].Err); err != nil {
		return nil, err
	}
	done := map[int32]kadm.DeleteRecordsResponse{}
	byLeader := map[int32][]kmsg.DeleteRecordsRequestTopicPartition{}
	for p, o := range offsets[topic] {
		done[p] = kadm.DeleteRecordsResponse{Err: kerr.LeaderNotAvailable}
		if d, exists := details[topic].Partitions[p]; exists && d.Leader >= 0 {
			byLeader[d.Leader] = append(byLeader[d.Leader], kmsg.DeleteRecordsRequestTopicPartition{Partition: p, Offset: o.At})
		}
	}
	for leader, partitions := range byLeader {
		q := kmsg.NewPtrDeleteRecordsRequest()
		q.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: partitions}}
		q.TimeoutMillis = int32(ops.RequestTimeout / time.Millisecond)
		q.UnknownTags.Set(wire.ForceTag, []byte{1})
		answer, err := q.RequestWith(ctx, a.Client.Broker(int(leader)))
		if err != nil {
			for _, p := range partitions {
				done[p.Partition] = kadm.DeleteRecordsResponse{Err: fmt.Errorf("ask broker %d: %w", leader, err)}
			}
			continue
		}
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				done[p.Partition] = kadm.DeleteRecordsResponse{LowWatermark: p.LowWatermark, Err: kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return kadm.DeleteRecordsResponses{topic: done}, nil
}
