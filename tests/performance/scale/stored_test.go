//go:build rig

package scale_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/rig"
)

// These are the limits that the broker must meet.
const (
	storedResidentMax = 512 << 20
	// storedGrowthMax limits the heap's growth factor, both with ten times the stored bytes and after a reader has
	// left.
	storedGrowthMax = 1.2
	// storedGivenBack is the time within which the cache must evict a reader's data: two checkpoints and some
	// slack.
	storedGivenBack = 75 * time.Second
)

// storedCost is a broker's startup time and memory use.
type storedCost struct {
	ready time.Duration
	// These are the live heap after the first writes, when the reader finishes, and after the reader has left.
	started, reading, left int64
	resident               int64 // peak resident bytes
}

func (c storedCost) String() string {
	const mib = 1 << 20
	return fmt.Sprintf("ready after %v; heap %.1f MiB, %.1f MiB when a reader ends, %.1f MiB after it; at most %d MiB resident",
		c.ready.Round(time.Millisecond), float64(c.started)/mib, float64(c.reading)/mib, float64(c.left)/mib, c.resident/mib)
}

// A broker runs on a fraction of the index entries and segments of 6 TB, and then on ten times as many. Its heap
// must barely grow. A full run takes 3.3 GB of disk, and adds a third case with all the segments of 6 TB.
func TestStoredBytesCostNoHeap(t *testing.T) {
	began := time.Now()
	shapes := []storedShape{{"a thousandth of 6 TB", storedBatches / 1000, storedSegmentFull},
		{"a hundredth of 6 TB", storedBatches / 100, storedSegmentFull}}
	if rig.Full() {
		shapes = []storedShape{shapes[1], {"a tenth of 6 TB", storedBatches / 10, storedSegmentFull},
			{"all segments of 6 TB", storedBatches / 100, storedSegmentFull / 100}}
	}
	var costs []storedCost
	var figures []string
	for _, shape := range shapes {
		c := shape.run(t)
		costs, figures = append(costs, c), append(figures, fmt.Sprintf("%v: %v", shape, c))
		t.Log(figures[len(figures)-1])
		if c.resident > storedResidentMax || float64(c.left) > storedGrowthMax*float64(c.started) {
			t.Errorf("%s: want at most %d MiB resident, and %v times the heap after a reader",
				shape.name, storedResidentMax>>20, storedGrowthMax)
		}
	}
	growth := float64(costs[1].started) / float64(costs[0].started)
	t.Logf("ten times the bytes take %.2f times the heap", growth)
	if growth > storedGrowthMax {
		t.Errorf("want at most %v times", storedGrowthMax)
	}
	rig.Record(t, rig.Result{What: "memory of a broker against its stored bytes", Figures: strings.Join(figures, ". "),
		Rounds: len(shapes), Seconds: time.Since(began).Seconds()})
}

// run starts a broker on generated logs, writes to each log, reads all of them, and returns the measurements.
func (s storedShape) run(t *testing.T) (c storedCost) {
	place := rig.NewPlace(t, rig.TempDir(t))
	proc := rig.RunBroker(t, rig.Holdfast{}, place)
	topic := rig.Topic{Name: storedTopic, Partitions: storedPartitions, Configs: map[string]string{"index.interval.bytes": "0"}}
	creator := rig.NewClient(t, place.Addr)
	rig.CreateTopics(t, creator, topic)
	creator.Close()
	storedMust(t, proc.Terminate(time.Minute))
	s.generate(t, place.DataDir)

	began := time.Now()
	proc = rig.RunBroker(t, rig.Holdfast{}, place)
	c.ready = time.Since(began)
	s.write(t, place.Addr)
	c.started = storedHeap(t, place)
	s.readAll(t, place.Addr)
	c.reading = storedHeap(t, place)
	c.left = c.reading
	for end := time.Now().Add(storedGivenBack); float64(c.left) > storedGrowthMax*float64(c.started) && time.Now().Before(end); {
		time.Sleep(2 * time.Second)
		c.left = storedHeap(t, place)
	}
	p, err := procfs.NewProc(proc.PID())
	storedMust(t, err)
	status, err := p.NewStatus()
	storedMust(t, err)
	c.resident = int64(status.VmHWM)
	storedMust(t, proc.Terminate(time.Minute))
	storedMust(t, os.RemoveAll(place.DataDir))
	return c
}

// write adds one record to each partition.
func (s storedShape) write(t *testing.T, addr string) {
	cl := rig.NewClient(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	for p := range int32(storedPartitions) {
		r, err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: storedTopic, Partition: p, Value: []byte("x")}).First()
		if storedMust(t, err); r.Offset != int64(s.perPartition()) {
			t.Fatalf("partition %d goes on at %d, want %d", p, r.Offset, s.perPartition())
		}
	}
}

// readAll fetches every batch and checks the order. It parses only batch headers, because decoding the records
// would dominate the run time.
func (s storedShape) readAll(t *testing.T, addr string) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Fetch), 12) // the last Fetch version that uses topic names
	cl := rig.NewClient(t, addr, kgo.MaxVersions(versions))
	defer cl.Close()
	next, end := make([]kafka.Offset, storedPartitions), kafka.Offset(s.perPartition()+1)
	each := int32(storedFetchBatches * len(storedBatch(0, 0)))
	for left := storedPartitions * end; left > 0; {
		q := kmsg.NewPtrFetchRequest()
		q.Topics = []kmsg.FetchRequestTopic{{Topic: storedTopic}}
		for p, at := range next {
			part := kmsg.NewFetchRequestTopicPartition()
			part.Partition, part.FetchOffset, part.PartitionMaxBytes = int32(p), int64(at), each
			q.Topics[0].Partitions = append(q.Topics[0].Partitions, part)
		}
		r, err := q.RequestWith(t.Context(), cl.SeedBrokers()[0])
		storedMust(t, err)
		before := left
		for _, part := range r.Topics[0].Partitions {
			for b := part.RecordBatches; len(b) > 0; left-- {
				h, err := record.ParseHeader(b)
				if storedMust(t, err); h.BaseOffset != next[part.Partition] {
					t.Fatalf("partition %d: a batch at %d, want %d", part.Partition, h.BaseOffset, next[part.Partition])
				}
				b, next[part.Partition] = b[h.Size():], h.End()
			}
		}
		if left == before {
			t.Fatalf("nothing to read at %v: %+v", next, r.Topics)
		}
	}
}

// storedHeap returns the broker's live heap. It collects garbage twice, because the second collection empties the
// sync.Pools.
func storedHeap(t *testing.T, place rig.Place) (bytes int64) {
	var profile []byte
	for range 2 {
		r, err := (&http.Client{Timeout: time.Minute}).Get("http://" + place.Admin + "/debug/pprof/heap?gc=1&debug=1")
		storedMust(t, err)
		profile, err = io.ReadAll(r.Body)
		storedMust(t, err)
		storedMust(t, r.Body.Close())
	}
	_, rest, _ := strings.Cut(string(profile), "# HeapAlloc = ")
	_, err := fmt.Sscan(rest, &bytes)
	storedMust(t, err)
	return bytes
}
