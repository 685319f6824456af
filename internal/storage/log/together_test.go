package log_test

import (
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/log"
)

// A leader epoch without a batch is in the file when the log drops it, before the
// checkpoint that wrote it has ended: it must not come back. Found by a review.
func TestRenew_AnEpochThatIsDroppedMeanwhile(t *testing.T) {
	m := newMem(3)
	o := testOptions(m)
	l := mustCreate(t, o)
	appendBatch(t, l, 1, 100, 1000)
	_, err := l.Checkpoint()
	must(t, err)
	l.AssignEpoch(7)
	l.Prepare()
	must(t, vfs.SyncAll(m, o.Dir))
	if !l.Renew() {
		t.Fatal("the file of leader epochs was not written")
	}
	must(t, vfs.SyncAll(m, o.Dir))
	must(t, l.TruncateSuffix(l.End()))
	_, err = l.CheckpointSynced()
	must(t, err)
	appendBatch(t, l, 1, 100, 1000)
	must(t, l.Close())
	l, _, err = log.Open(o, log.Replay{Clean: true})
	must(t, err)
	if epoch := l.LastEpoch(); epoch != 0 {
		t.Errorf("leader epoch %d is back", epoch)
	}
}
