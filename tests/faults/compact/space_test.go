//go:build rig

package compact_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/rig"
)

// A disk fills with superseded values while the log cleaner is disabled. Once the cleaner is enabled, the broker
// must free space by itself and accept writes again, even if it has not rolled a single segment.
func TestDiskFullOfCompactedTopics(t *testing.T) {
	t.Parallel()
	for name, configs := range map[string]map[string]string{
		"closed segments":      {"cleanup.policy": "compact", "segment.bytes": "4194304"},
		"only active segments": {"cleanup.policy": "compact"},
		"page-cache mode":      {"cleanup.policy": "compact", "segment.bytes": "4194304", "durability": "page-cache"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			began, seed := time.Now(), rig.Seed(t)
			topics := []rig.Topic{{Name: "a", Partitions: 2, Configs: configs}, {Name: "b", Partitions: 1, Configs: configs}}
			disks := []*rig.Disk{rig.NewDisk(t, 192)}
			s := newStage(t, cluster.Options{Brokers: 1, Set: []string{"log.cleaner.enable=false"}}, disks, topics)
			// In one second, this writer produces more than the disk's reserve.
			s.write(seed, compact.WriterProfile{Codec: kgo.NoCompression(), Keys: 20, Size: 256 << 10, Burst: 8, Keep: 1})
			n := s.Nodes[0]
			must(t, s.Await(waitTimeout, func(context.Context) error {
				if len(n.Said("disk is nearly full")) == 0 {
					return errors.New("the disk does not fill")
				}
				return nil
			}))
			n.Kill()
			filled := s.load.Acks()
			n.Place.Set = []string{withoutPause}
			must(t, n.Start())
			if err := s.load.Go(filled, waitTimeout); err != nil { // Write as many records again as filled the disk.
				t.Fatalf("%v\n%s", err, s.Tails(3000))
			}
			must(t, s.audit())
			s.found.mustHold(t)
			rig.Record(t, s.found.result("a disk full of compacted topics with "+name+" accepts as many writes again", seed, began))
		})
	}
}

// These constants bound a log's size: liveTimes times its live batches, plus its dirty part. The dirty part is as
// large as the clean part when a cleaner run is due, and segmentsBeside more segments may roll during the run.
const (
	liveTimes      = 1.2
	segmentBytes   = 256 << 10
	segmentsBeside = 3
)

// Keys are updated and deleted at a constant rate while the test repeatedly measures every replica's files. A
// cleaner run has both its input and its output on disk, so each measurement waits for a moment between two runs.
// The writers do not pause.
func TestBytesOnDiskStayBounded(t *testing.T) {
	t.Parallel()
	began, seed, lasts := time.Now(), rig.Seed(t), duration(t)
	tp := kafka.TopicPartition{Topic: "table"}
	s := newStage(t, cluster.Options{Set: []string{withoutPause}}, nil, []rig.Topic{{Name: tp.Topic, Partitions: 1, Replicas: 3,
		Configs: map[string]string{"cleanup.policy": "compact", "segment.bytes": fmt.Sprint(segmentBytes), "delete.retention.ms": "500"},
	}})
	s.write(seed,
		compact.WriterProfile{Codec: kgo.NoCompression(), Keys: 300, Size: 1200, Burst: 1, Pace: 10 * time.Millisecond},
		compact.WriterProfile{Codec: kgo.NoCompression(), Keys: 700, Size: 1200, Burst: 10, Pace: 25 * time.Millisecond})
	must(t, s.load.Go(5000, waitTimeout)) // Write until nearly every key has a value.
	var worst, last usage
	looks := 0
	for ; looks < len(s.Nodes) || time.Since(began) < lasts; looks++ {
		must(t, s.load.Go(200, waitTimeout), s.Await(waitTimeout, func(context.Context) (err error) {
			if last, err = usageOf(dirOf(s.Nodes[looks%len(s.Nodes)], tp)); err == nil && !last.isBetweenRounds() {
				err = fmt.Errorf("the cleaner does not keep up: %+v", last)
			}
			return err
		}))
		if last.times() > liveTimes {
			t.Fatalf("after %d writes, a log has %.2f times its live batches and its dirty part: %+v", s.load.Acks(), last.times(), last)
		}
		if looks == 0 || last.times() > worst.times() {
			worst = last
		}
	}
	must(t, s.audit())
	s.found.mustHold(t)
	r := s.found.result(fmt.Sprintf("constant updates and deletes for %v: the bytes of every replica stay bounded", lasts), seed, began)
	r.Figures = fmt.Sprintf("during %v with %d writes, the compacted part of the log was at most %.2f times the size of the batches with "+
		"current values, in %d measurements of disk use; %d KiB at the end; %s",
		lasts, r.Acknowledged, worst.times(), looks, last.All>>10, r.Figures)
	rig.Record(t, r)
}

// duration returns HOLDFAST_RIG_DURATION if it is set, otherwise an hour in a full run and a minute in a small run.
func duration(t *testing.T) time.Duration {
	if text := os.Getenv("HOLDFAST_RIG_DURATION"); text != "" {
		d, err := time.ParseDuration(text)
		must(t, err)
		return d
	}
	if rig.Full() {
		return time.Hour
	}
	return time.Minute
}

// usage is the disk usage of a partition's directory, in bytes.
type usage struct {
	All   int64 // all files, including indexes
	Clean int64 // the segments up to the last cleaned one
	Dirty int64 // the files of the later segments
	// Live is the size of each key's last value in the clean part, plus two batch headers for each batch with such
	// a value: its own header and that of an empty batch.
	Live int64
}

func (u usage) times() float64 { return float64(u.All-u.Dirty) / float64(u.Live) }

func (u usage) isBetweenRounds() bool { return u.Dirty <= u.Clean+segmentsBeside*segmentBytes }

// usageOf measures a partition's directory. It returns an error if files appear or vanish meanwhile, or if a
// cleaner run is in progress.
func usageOf(dir string) (u usage, err error) {
	sizes, err := sizesIn(dir)
	if err != nil {
		return u, err
	}
	clean, dirty, err := compact.ReadCleaned(dir)
	if err != nil {
		return u, err
	}
	if again, err := sizesIn(dir); err != nil || !maps.EqualFunc(sizes, again, func(_, _ int64) bool { return true }) {
		return u, errors.Join(err, errors.New("the files change"))
	}
	if len(clean) == 0 || len(dirty) == 0 {
		return u, fmt.Errorf("%s has %d cleaned segments and %d behind them", dir, len(clean), len(dirty))
	}
	for _, s := range clean {
		u.Clean += s.Size
	}
	for name, size := range sizes {
		if strings.HasSuffix(name, ".deleted") {
			return u, fmt.Errorf("%s waits for its removal", name)
		}
		var base kafka.Offset
		if _, err := fmt.Sscanf(name, "%d.", &base); err == nil && base >= dirty[0].Base {
			u.Dirty += size
		}
		u.All += size
	}
	u.Live = liveBytes(clean.Batches())
	return u, nil
}

func sizesIn(dir string) (map[string]int64, error) {
	entries, err := os.ReadDir(dir)
	sizes := map[string]int64{}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		sizes[e.Name()] = info.Size()
	}
	return sizes, err
}

// liveBytes returns the size of the live keys, values and headers, without the few bytes of record framing.
func liveBytes(batches []compact.Batch) (sum int64) {
	last := map[string]kafka.Offset{}
	for _, b := range batches {
		for _, r := range b.Records {
			last[string(r.Key)] = r.Offset
		}
	}
	for _, b := range batches {
		headers := 2 * record.HeaderSize
		for _, r := range b.Records {
			if r.Value != nil && last[string(r.Key)] == r.Offset {
				sum, headers = sum+int64(headers+len(r.Key)+len(r.Value)+len(r.Headers[0].Key)+len(r.Headers[0].Value)), 0
			}
		}
	}
	return sum
}
