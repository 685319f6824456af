package partition_test

import (
	"path"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// A start without a stored producer table rebuilds it from the batches, and skips a corrupt one.
func TestRepeated_CorruptionHidesTheFirstCopy(t *testing.T) {
	const dir, magicAt = "/data/t-0", 16
	for names, want := range map[string]kafka.ErrorCode{"AB": kafka.ErrKafkaStorageError, "A": kafka.ErrNone} {
		c := newCluster(t, names, 1)
		a := c.nodes[0]
		c.elect(a, c.nodes...)
		first := sent{value: "x"}
		a.send(first)
		a.flush()
		c.must(a.Log().Roll())
		a.produce("y")
		a.flush()
		c.must(a.dir.Checkpoint(t.Context()))
		a.kill()
		files, err := a.ground.Disk.ReadDir(dir)
		c.must(err)
		for _, f := range files {
			if suffix := path.Ext(f.Name); suffix == logfile.SuffixWindow || suffix == logfile.SuffixSnapshot {
				c.must(a.ground.Disk.Remove(path.Join(dir, f.Name)))
			}
		}
		segment := path.Join(dir, logfile.FileName(0, logfile.SuffixLog))
		c.must(a.ground.Disk.FlipBit(segment, magicAt))
		a.start()
		c.elect(a, c.nodes...)

		if got := a.send(first).Code; got != want {
			t.Fatalf("replicas %s: the retry gets %v, want %v", names, got, want)
		}
		if got := a.produce("without a producer id").Code; got != kafka.ErrNone {
			t.Errorf("replicas %s: a plain write gets %v, want no error", names, got)
		}
		if want == kafka.ErrNone {
			continue
		}
		c.must(a.ground.Disk.FlipBit(segment, magicAt))
		c.must(a.ResumeStable())
		if got := a.send(first); got.Code != kafka.ErrNone || got.Receipt.Base != 0 {
			t.Errorf("after the repair, the retry gets %v at offset %d, want the original's offset 0", got.Code, got.Receipt.Base)
		}
	}
}
