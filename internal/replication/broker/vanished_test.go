package broker_test

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// All segment files of a partition are deleted while the broker runs. Open files must be restored from their
// descriptors. The other files must be reported as corrupt and repaired from another replica.
func TestVanished(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		p := r.partition(id)
		r.produce(id, 100<<10) // goes to the active segment
		synctest.Wait()
		r.catchUp(id, 2)
		was, active := content(t, p), p.Log().Writes()
		<-time.After(10 * time.Minute) // long enough for idle files to be closed
		r.catchUp(id, 2)
		files, err := r.ground.Disk.ReadDir("/data/t-0")
		if err != nil {
			t.Fatal(err)
		}
		deleted := 0
		for _, f := range files {
			if name := "/data/t-0/" + f.Name; bytes.HasSuffix([]byte(name), []byte(".log")) {
				if err := r.ground.Disk.Remove(name); err != nil {
					t.Fatal(err)
				}
				deleted++
			}
		}
		<-time.After(90 * time.Second)
		synctest.Wait()
		if n := len(r.Corrupt()); n != deleted-1 || deleted < 2 || len(r.Unrepaired()) == 0 {
			t.Errorf("%d files are deleted, %d of them were closed and are named as damaged", deleted, n)
		}
		if _, err := r.ground.Disk.Stat(active); err != nil {
			t.Errorf("the file that was being written: %v", err)
		}
		r.followers.answer(func(_ kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset, _ int) ([]byte, error) {
			for _, b := range was {
				if h, _ := record.ParseHeader(b); h.End() > at {
					return b, nil
				}
			}
			return nil, nil
		})
		<-time.After(5 * time.Minute)
		synctest.Wait()
		if len(r.Corrupt()) != 0 {
			t.Errorf("still damaged: %v", r.Corrupt())
		}
		if now := content(t, p); !slices.EqualFunc(now, was, bytes.Equal) {
			t.Error("the log holds something else now")
		}
		r.produce(id, 100)
		synctest.Wait()
		r.catchUp(id, 2)
		disk := r.ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop})
		options := log.Options{FS: disk, Clock: r.ground.Clock, Dir: "/data/t-0", Key: p.Log().Key(), Config: log.DefaultConfig()}
		l, _, err := log.Open(options, log.Replay{RecoveryPoint: endOf(was)})
		if err != nil || l.End() < endOf(was) {
			t.Errorf("a start finds %v", err)
		}
	})
}

// endOf returns the offset after the last batch.
func endOf(batches [][]byte) kafka.Offset {
	h, _ := record.ParseHeader(batches[len(batches)-1])
	return h.End()
}
