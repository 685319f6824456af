package cluster_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// segmentFiles is a file system that counts the open segment files of topic "t".
type segmentFiles struct {
	vfs.FS
	mu         sync.Mutex
	open, most int
}

func (c *segmentFiles) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open += n
	c.most = max(c.most, c.open)
}

func (c *segmentFiles) OpenFiles() int { return 1024 }

func (c *segmentFiles) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := c.FS.OpenFile(name, flag)
	if err != nil || !strings.HasPrefix(name, brokertest.DataDir+"/t-") || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	c.add(1)
	return segmentFile{f, c}, nil
}

type segmentFile struct {
	vfs.File
	of *segmentFiles
}

func (f segmentFile) Close() error {
	f.of.add(-1)
	return f.File.Close()
}

// When many segments roll at once, through writes or retention, the closed segments may hold at most 16 open files
// before their fsync and 16 after it, even while being read. All segments must roll, and no record may be lost.
func TestOpenFiles_SegmentsThatRollTogether(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		const partitions = 60
		r := brokertest.NewStandalone(t, 3, "log.retention.check.interval.ms", "20000")
		files := &segmentFiles{FS: r.Env.FS}
		r.Env.FS = files
		r.MustStart()
		defer func() { _ = r.Stop() }() // open files are counted before this stop
		c := r.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		defer c.Close()
		r.CreateTopic(c, "t", partitions, "segment.ms", "5000")
		r.Env.Disk.SetLatency(clock.Real{}, func(op vfs.Op, _ string, _ int) time.Duration {
			if op == vfs.OpSync {
				return time.Millisecond
			}
			return 0
		})
		for round := range 2 {
			var all []*kgo.Record
			for p := range int32(partitions) {
				all = append(all, &kgo.Record{Topic: "t", Partition: p, Value: []byte(brokertest.Numbers(round, round+1)[0])})
			}
			if err := c.ProduceSync(context.Background(), all...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			<-time.After(6 * time.Second)
		}
		<-time.After(20 * time.Second)
		for p := range int32(partitions) {
			if _, err := vfs.ReadFile(files.FS, fmt.Sprintf("%s/t-%d/%020d.log", brokertest.DataDir, p, 2), 1); err != nil {
				t.Errorf("no new segment after a pass of retention: %v", err)
			}
			got, err := r.ReadAll("t", p)
			if err != nil {
				t.Fatal(err)
			}
			brokertest.WantValues(t, got, brokertest.Numbers(0, 2))
		}
		if files.add(0); files.most > partitions+2*16+2 {
			t.Errorf("%d files of %d partitions were open at once", files.most, partitions)
		}
	})
}
