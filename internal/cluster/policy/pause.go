package policy

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/storage/compaction"
)

// CompactionPause returns why InForce suspends the compaction of a topic, or nil if it does not. Of several pauses it
// returns one that has no end time, if there is one.
func CompactionPause(b *config.Broker, t *meta.Topic) *compaction.Pause {
	own := Overrides(b, t)
	settings, invalid := b.TopicInForce(own)
	invalid = slices.Concat(invalid, b.InvalidSettings())
	blocking := slices.IndexFunc(invalid, func(s config.InvalidSetting) bool { return s.PausesDeletion(own) })
	deletes := "superseded values and expired tombstones, even if consumers have not read them"
	if settings.Delete {
		deletes += ", and the records that are past the topic's retention"
	}
	switch {
	case b.DeletionPauseReason() != "":
		return &compaction.Pause{Cause: b.DeletionPauseReason(),
			Ending: "The end of the pause resumes retention, compaction and the expiry of committed offsets in all topics"}
	case blocking >= 0:
		return &compaction.Pause{Cause: invalid[blocking].String(), Ending: "The end of the pause deletes " + deletes}
	case t.Mirror.IsFailingBack():
		return &compaction.Pause{Cause: "the topic is in a failback to its source",
			Ending: "The pause ends with the failback, and its end deletes " + deletes}
	case t.Deleted != nil:
		return &compaction.Pause{Cause: "the topic is deleted", Ending: "A purge deletes all its records"}
	case t.IsHeld():
		lower := shell.Holdfast("topic alter", t.Name).With("--set", fmt.Sprint("delete.retention.ms=", settings.DeleteRetentionMs-1))
		how := fmt.Sprintf("A change that makes the topic keep less, such as `%s`,", lower)
		if settings.DeleteRetentionMs == 0 {
			how = "Raising delete.retention.ms and lowering it again"
		}
		return &compaction.Pause{Cause: "consumers get time to catch up after a restore, an undelete or a promotion", Until: t.HeldUntil,
			Ending: how + " ends the pause early. That deletes " + deletes + ", and lets committed offsets expire"}
	}
	return nil
}
