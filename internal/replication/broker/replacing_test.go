package broker_test

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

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
