//go:build rig

package queues_test

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"holdfast/tests/harness/sites"
)

// Ten share groups each accept one record in each of 1,000 partitions of one broker. The heap is measured while
// their consumers wait for more, and again after they have left.
func BenchmarkIdle(b *testing.B) {
	const groups, partitions = 10, 1000
	s := newSystem(b, "holdfast", sites.NewHoldfast(b, 1).Cluster)
	s.fill(b, partitions, partitions)
	workOff := func() *crew {
		c := s.startConsumers(b, s.newGroup(b), 1)
		if c.work(time.Minute, partitions); c.jobs.Load() != partitions {
			b.Fatalf("%d of %d jobs have come", c.jobs.Load(), partitions)
		}
		c.work(100*time.Millisecond, 1) // One more poll accepts the last records.
		return c
	}
	workOff().closeAll() // The first group's one-time costs, such as __consumer_offsets, are not counted.
	before := s.heap(b)
	var crews []*crew
	for range groups {
		crews = append(crews, workOff())
	}
	b.ReportMetric((s.heap(b)-before)/(groups*partitions), "B/with-a-worker")
	for _, c := range crews {
		c.closeAll()
	}
	b.ReportMetric((s.heap(b)-before)/(groups*partitions), "B/without")
	b.ReportMetric(0, "ns/op")
}

// heap returns the live heap bytes of the first broker after an idle period.
func (s *system) heap(b *testing.B) (bytes float64) {
	time.Sleep(3 * time.Second)
	for range 2 { // The second collection empties the sync.Pools.
		resp, err := (&http.Client{Timeout: time.Minute}).Get("http://" + s.Places[0].Admin + "/debug/pprof/heap?gc=1&debug=1")
		must(b, err)
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		must(b, err)
		found := regexp.MustCompile(`# HeapAlloc = (\d+)`).FindSubmatch(text)
		if found == nil {
			b.Fatalf("the profile of the heap has no size: %s", resp.Status)
		}
		bytes, err = strconv.ParseFloat(string(found[1]), 64)
		must(b, err)
	}
	return bytes
}
