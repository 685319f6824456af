package broker_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// No segment may be replaced before the feature level is raised, because the previous broker version could not open
// such a log after a downgrade.
func TestReplacing_WaitsForTheOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := closedRigAt(t, meta.LevelSecurity)
		r.open()
		defer r.close()
		l := r.partition(r.create("orders", "1", self)).Log()
		if _, err := l.Rewrite(0, 1); !errors.Is(err, log.ErrNotYet) {
			t.Errorf("before: %v", err)
		}
		r.finalize()
		if _, err := l.Rewrite(0, 1); !errors.Is(err, log.ErrChanged) { // the segment does not exist
			t.Errorf("afterwards: %v", err)
		}
	})
}

// The other replica has already compacted away the batch that is corrupt locally. The repair must rebuild the
// segment from that replica's batches.
func TestMend_WhereReplicasWereCleanedApart(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		p := r.partition(id)
		was := content(t, p)
		cleaned := slices.Clone(was)
		b, err := record.AppendEmpty(nil, 1, 2, headerOf(t, was[1]).LeaderEpoch)
		if err != nil {
			t.Fatal(err)
		}
		cleaned[1] = b
		r.followers.answer(func(_ kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset, _ int) ([]byte, error) {
			for _, b := range cleaned {
				if headerOf(t, b).End() > at {
					return b, nil
				}
			}
			return nil, nil
		})
		if err := r.ground.Disk.FlipBit(r.file(0), 500<<10); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		synctest.Wait()
		if now := content(t, p); len(r.Corrupt()) > 0 || !slices.EqualFunc(now, cleaned, bytes.Equal) {
			t.Errorf("corrupt %v, and %d batches of %d", r.Corrupt(), len(now), len(was))
		}
	})
}

func headerOf(t *testing.T, b []byte) record.Header {
	t.Helper()
	h, err := record.ParseHeader(b)
	if err != nil {
		t.Fatal(err)
	}
	return h
}
