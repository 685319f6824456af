package policy

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
)

// CompactionPause tells users why InForce suspends the compaction of a topic, and what the end of the pause deletes. Both
// texts are empty if there is no pause. Of several pauses it describes one that has no end time, if there is one.
func CompactionPause(b *config.Broker, t *meta.Topic) (state, ending string) {
	const paused = "compaction is paused: "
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
		return paused + b.DeletionPauseReason(),
			"The end of the pause resumes retention, compaction and the expiry of committed offsets in all topics"
	case blocking >= 0:
		return paused + invalid[blocking].String(), "The end of the pause deletes " + deletes
	case t.Mirror.IsFailingBack():
		return paused + "the topic is in a failback to its source", "The pause ends with the failback, and its end deletes " + deletes
	case t.Deleted != nil:
		return paused + "the topic is deleted", "A purge deletes all its records"
	case t.IsHeld():
		lower := shell.Holdfast("topic alter", t.Name).With("--set", fmt.Sprint("delete.retention.ms=", settings.DeleteRetentionMs-1))
		how := fmt.Sprintf("A change that makes the topic keep less, such as `%s`,", lower)
		if settings.DeleteRetentionMs == 0 {
			how = "Raising delete.retention.ms and lowering it again"
		}
		until := time.UnixMilli(int64(t.HeldUntil)).UTC().Format(time.RFC3339)
		return "compaction is paused until " + until + ": consumers get time to catch up after a restore, an undelete or a promotion",
			how + " ends the pause early. That deletes " + deletes + ", and lets committed offsets expire"
	}
	return "", ""
}
