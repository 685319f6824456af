//go:build rig

package scale_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
)

// servingBroker is a single broker with idle topics named t0, t1 and so on.
type servingBroker struct {
	b     *testing.B
	place rig.Place
	proc  procfs.Proc
}

func startServing(b *testing.B, topics, partitions int) servingBroker {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	places, err := rig.Cluster(b.TempDir(), 1)
	must(err)
	process, err := rig.Start(places[0].Server(rig.Binary(b)))
	must(err)
	b.Cleanup(func() { process.Kill() })
	must(rig.WaitReady(rig.Holdfast{}, places[0], process, time.Minute))
	cl, err := kgo.NewClient(rig.Options(places[0].Addr)...)
	must(err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	for i := range topics {
		must(rig.CreateTopic(ctx, kadm.NewClient(cl), rig.Topic{Name: fmt.Sprint("t", i), Partitions: int32(partitions), Replicas: 1}))
	}
	proc, err := procfs.NewProc(process.PID())
	must(err)
	<-time.After(5 * time.Second)
	return servingBroker{b, places[0], proc}
}

// cost returns the broker's CPU seconds during `do`, and the peak growth of its resident memory in bytes.
func (s servingBroker) cost(do func()) (seconds, bytes float64) {
	read := func() (float64, procfs.ProcStatus) {
		stat, err := s.proc.Stat()
		if err != nil {
			s.b.Fatal(err)
		}
		status, err := s.proc.NewStatus()
		if err != nil {
			s.b.Fatal(err)
		}
		return stat.CPUTime(), status
	}
	// This resets the process's peak RSS.
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.proc.PID), []byte("5"), 0); err != nil {
		s.b.Fatal(err)
	}
	began, rest := read()
	do()
	ended, after := read()
	return ended - began, float64(after.VmHWM) - float64(rest.VmRSS)
}

func (s servingBroker) dial() net.Conn {
	c, err := net.Dial("tcp", s.place.Addr)
	if err != nil {
		s.b.Fatal(err)
	}
	return c
}

func sendRequest(c net.Conn, q kmsg.Request) error {
	_, err := c.Write(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1))
	return err
}

// readReply reads a response of a flexible protocol version and returns its body.
func readReply(c net.Conn) ([]byte, error) {
	var head [9]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return nil, err
	}
	body := make([]byte, binary.BigEndian.Uint32(head[:])-5)
	_, err := io.ReadFull(c, body)
	return body, err
}

// The scrape requests gzip, as Prometheus does.
func BenchmarkScrapeOfTenThousandPartitions(b *testing.B) {
	s := startServing(b, 10, 1000)
	seconds, bytes := s.cost(func() {
		answer, err := http.Get("http://" + s.place.Admin + "/metrics")
		if err != nil {
			b.Fatal(err)
		}
		defer answer.Body.Close()
		if n, err := io.Copy(io.Discard, answer.Body); err != nil || n < 10e6 {
			b.Fatalf("%d bytes: %v", n, err)
		}
	})
	b.ReportMetric(seconds, "cpu-s")
	b.ReportMetric(bytes/1e6, "MB-more")
}

// All 200 Metadata requests are sent before the first response is read.
func BenchmarkTwoHundredRequestsForAllPartitions(b *testing.B) {
	s := startServing(b, 10, 1000)
	clients := make([]net.Conn, 200)
	for i := range clients {
		clients[i] = s.dial()
		defer clients[i].Close()
	}
	seconds, bytes := s.cost(func() {
		for _, c := range clients {
			if err := sendRequest(c, &kmsg.MetadataRequest{Version: 12}); err != nil {
				b.Fatal(err)
			}
		}
		for _, c := range clients {
			if body, err := readReply(c); err != nil || len(body) < 200_000 {
				b.Fatalf("%d bytes: %v", len(body), err)
			}
		}
	})
	b.ReportMetric(seconds, "cpu-s")
	b.ReportMetric(bytes/1e6, "MB-more")
}

// The benchmark compares the broker's CPU use for 500 and for 5,000 idle consumers of 50 partitions.
func BenchmarkIdleConsumers(b *testing.B) {
	const partitions, watched = 50, 10 * time.Second
	s := startServing(b, 1, partitions)
	var all sync.WaitGroup
	defer all.Wait()
	var cores []float64
	var fetches atomic.Int64
	consumers := 0
	for _, more := range []int{500, 4500} {
		for range more {
			c := s.dial()
			defer c.Close()
			all.Go(func() { pollIdly(c, partitions, &fetches) })
		}
		<-time.After(3 * time.Second)
		consumers += more
		fetches.Store(0)
		seconds, _ := s.cost(func() { <-time.After(watched) })
		// A busy machine serves fewer than two fetches a second per consumer. Scale by the share served, so that
		// this does not look like a lower cost.
		served := float64(fetches.Load()) / (2 * watched.Seconds() * float64(consumers))
		b.Logf("%d consumers: %.2f processor seconds for %.0f %% of their fetches", consumers, seconds, 100*served)
		cores = append(cores, seconds/watched.Seconds()/served)
	}
	b.ReportMetric(cores[0], "cores-500")
	b.ReportMetric(cores[1], "cores-5000")
	b.ReportMetric(cores[1]/cores[0], "times")
}

// pollIdly fetches from t0 until the connection closes. Like the Java consumer, it requests a fetch session until
// it gets one.
func pollIdly(c net.Conn, partitions int, fetches *atomic.Int64) {
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.MaxWaitMillis, q.MinBytes, q.SessionEpoch, q.Topics = 12, 500, 1, 0, []kmsg.FetchRequestTopic{{Topic: "t0"}}
	for i := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes = int32(i), 1<<20
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
	}
	for sendRequest(c, q) == nil {
		body, err := readReply(c)
		if err != nil {
			return
		}
		fetches.Add(1)
		// The session id follows the throttle time and the error code.
		if id := int32(binary.BigEndian.Uint32(body[6:])); id != 0 {
			q.SessionID, q.SessionEpoch, q.Topics = id, q.SessionEpoch+1, nil
		}
	}
}
