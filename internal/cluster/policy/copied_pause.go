package policy

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// MayAdoptPause reports whether a copy may bring its original's deletion.paused into this cluster. The pause covers all topics,
// so the cluster must have only those of the mirror link or restore `link`, or be paused already.
func MayAdoptPause(image *meta.Image, link string) bool {
	if isPaused(image) {
		return true
	}
	for t := range image.EachTopic() {
		if t.Deleted == nil && !kafka.IsInternalTopic(t.Name) && (t.Mirror == nil || link == "" || t.Mirror.Link != link) {
			return false
		}
	}
	return true
}

// These texts tell an operator what becomes of the original's deletion.paused at a copy.
const (
	PauseKept = "deletion is paused in the original cluster, and the copy keeps that pause for all topics here, until " +
		"`holdfast cluster config set --delete deletion.paused`"
	PauseNotKept = "deletion is paused in the original cluster, and not here, where that would cover other topics too. To keep " +
		"the records that retention and compaction would delete, first run `holdfast cluster config set deletion.paused=true`"
)
