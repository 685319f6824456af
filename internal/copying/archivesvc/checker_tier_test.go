package archivesvc

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
)

// A topic is deleted while its task is open. If the task still named the earlier reader, every broker would decline
// that reader's chunks, and no restore point would be read back again.
func TestChooseReader_AnyBrokerReadsAPartitionWhoseTierHasGone(t *testing.T) {
	task := partitionTask{declinedBy: 1, ReadTask: archivecall.ReadTask{Tier: archivecall.TierRead{NeedsOther: true, Reader: 1}}}
	w := &walker{Walk: meta.Walk{Of: meta.ReadBack}, plan: &pointReadPlan{open: []partitionTask{task}}}
	new(checkerState).chooseReader(new(meta.Image), []kafka.BrokerID{1, 2}, w, 0)
	if got := w.plan.open[0].Tier; got.NeedsOther {
		t.Errorf("the task is sent with %+v", got)
	}
}
