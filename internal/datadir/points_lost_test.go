package datadir

import (
	"errors"
	"testing"

	"holdfast/internal/log"
	"holdfast/internal/vfs"
)

// TestRecoveryWithoutPointsCutsNothingAcknowledged: the note of a busy log lags behind its recovery point.
// With the points gone, a bad byte between the two is damage, not a torn write.
func TestRecoveryWithoutPointsCutsNothingAcknowledged(t *testing.T) {
	f := newFixture(t)
	f.o.syncAllAbove = 1
	f.crash(1)
	for n := range 6 {
		for i := range f.logs {
			f.append(i, n, 800)
		}
		f.barrier()
		f.must(f.d.Checkpoint(t.Context()))
	}
	f.ground = f.ground.Kill(1)
	_ = f.d.Close()
	f.o.Env = f.ground.Env
	f.must(f.o.Env.FS.Remove("/data/" + pointsName))
	s, err := f.o.Env.FS.OpenFile("/data/topic0-0/00000000000000000000.log", vfs.Write)
	f.must(err)
	_, err = s.WriteAt([]byte{0xee}, 2500)
	f.must(errors.Join(err, s.Close()))
	f.d, err = Open(f.o)
	f.must(err)
	topic, id := topicOf(0)
	if _, r, err := f.d.OpenLog(topic, id, smallConfig()); !errors.As(err, new(*log.CorruptionError)) {
		t.Errorf("the log of 6 acknowledged records ends at %d, error %v; expected damage", r.End, err)
	}
	topic, id = topicOf(1)
	if _, r, err := f.d.OpenLog(topic, id, smallConfig()); err != nil || r.End != 6 {
		t.Errorf("the whole log ends at %d, error %v; expected 6", r.End, err)
	}
}
