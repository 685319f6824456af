//go:build rig

package badinput_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/api"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/largest"
	"holdfast/tests/harness/rig"
)

// TestCluster_LargestRequests has twenty clients repeat the largest requests of every kind against three brokers with
// 1 GiB each and 5,000 topics. No broker may die or be fenced, and a producer must keep getting acknowledgements.
func TestCluster_LargestRequests(t *testing.T) {
	const clients, topics, duration, pauseMax = 20, 5000, 90 * time.Second, 15 * time.Second
	began := time.Now()
	c := runInContainers(t, 1<<30)
	cl := rig.NewClient(t, c.Addr(), kgo.DefaultProduceTopic("steady"))
	defer cl.Close()
	createTopics(t, cl, 3, "steady")
	names := make([]string, topics)
	for i := range names {
		names[i] = fmt.Sprintf("own%04d", i)
	}
	createTopics(t, cl, 1, names...)

	var requests []largest.Request
	for _, served := range api.Served() {
		requests = append(requests, largest.Requests(served.Key, served.Max, names[0], largest.EntriesInOneGiB(served.Key))...)
	}
	requests = append(requests, largest.DescribeTopics(names))
	ctx, cancel := context.WithTimeout(context.Background(), duration)
	defer cancel()
	var group sync.WaitGroup
	answers := make([]atomic.Int64, len(requests))
	var closed atomic.Int64
	for i := range clients {
		group.Go(func() {
			for next := i * len(requests) / clients; ctx.Err() == nil; next = (next + 1) % len(requests) {
				if exchange(ctx, c.Nodes[i%len(c.Nodes)].Place.Addr, requests[next].Naming(names[0], names[i])) == nil {
					answers[next].Add(1)
				} else if ctx.Err() == nil {
					closed.Add(1)
				}
			}
		})
	}
	acknowledged, longest := produceUntil(ctx, t, cl)
	group.Wait()

	if longest > pauseMax {
		t.Errorf("the producer waited %v for an acknowledgement, want at most %v", longest, pauseMax)
	}
	var answered int64
	for i := range answers {
		answered += answers[i].Load()
		if answers[i].Load() == 0 {
			t.Errorf("%s was never answered", requests[i].Name)
		}
	}
	var peaks []int
	for _, n := range c.Nodes {
		if !n.Alive() {
			t.Fatalf("broker %d has died\n%s", n.ID, c.Tails(2000))
		}
		if lines := n.Said("broker fenced"); len(lines) > 0 {
			t.Errorf("broker %d says: %s", n.ID, lines[0])
		}
		peaks = append(peaks, peakMiB(t, n.PID()))
	}
	rig.Record(t, rig.Result{
		What:         "three brokers of 1 GiB each with 5,000 topics: twenty clients repeat the largest requests of every kind",
		Acknowledged: acknowledged, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("peak memory %v MiB; %d requests answered, %d connections closed; longest wait for an acknowledgement %v",
			peaks, answered, closed.Load(), longest.Round(time.Millisecond))})
}

// runInContainers starts three brokers, each in a cgroup of its own from its first instruction, so that it sizes its
// budgets by the limit.
func runInContainers(t *testing.T, limit int) *cluster.Cluster {
	t.Helper()
	cages := map[kafka.BrokerID]*rig.Cage{} // They end after the brokers.
	for id := range kafka.BrokerID(3) {
		cages[id+1] = rig.NewCage(t, "memory", map[string]string{"memory.limit_in_bytes": fmt.Sprint(limit)})
	}
	dir := rig.TempDir(t)
	script := "#!/bin/sh\ncase \"$*\" in\n"
	for id, cage := range cages {
		script += fmt.Sprintf("*'--node-id %d '*) echo $$ > '%s/cgroup.procs' || exit ;;\n", id, cage.Dir())
	}
	script += fmt.Sprintf("*) exit 1 ;;\nesac\nexec '%s' \"$@\"\n", rig.Binary(t))
	wrapper := filepath.Join(dir, "caged")
	if err := os.WriteFile(wrapper, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return cluster.Run(t, cluster.Options{Dir: filepath.Join(dir, "c"), Target: rig.DefaultTarget(t), Binary: wrapper})
}

func createTopics(t *testing.T, cl *kgo.Client, replicas int16, names ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	created, err := kadm.NewClient(cl).CreateTopics(ctx, 1, replicas, nil, names...)
	if err == nil {
		err = created.Error()
	}
	if err != nil {
		t.Fatalf("create %d topics: %v", len(names), err)
	}
}

// exchange sends one request on a new connection, and discards the response.
func exchange(ctx context.Context, addr string, frame net.Buffers) error {
	c, err := net.DialTimeout("tcp", addr, 10*time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if _, err := frame.WriteTo(c); err != nil {
		return err
	}
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, c, int64(size))
	return err
}

// produceUntil writes one record at a time, and returns how many were acknowledged and the longest wait for one.
func produceUntil(ctx context.Context, t *testing.T, cl *kgo.Client) (acknowledged int64, longest time.Duration) {
	t.Helper()
	for ; ctx.Err() == nil; acknowledged++ {
		began := time.Now()
		limit, cancel := context.WithTimeout(context.Background(), time.Minute)
		err := cl.ProduceSync(limit, kgo.SliceRecord(make([]byte, 10_000))).FirstErr()
		cancel()
		if err != nil {
			t.Errorf("record %d: %v", acknowledged, err)
			break
		}
		longest = max(longest, time.Since(began))
	}
	return acknowledged, longest
}

// peakMiB returns the most resident memory that a process has had.
func peakMiB(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	found := regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)
	if found == nil {
		t.Fatalf("process %d shows no peak memory: %v", pid, err)
	}
	kib, _ := strconv.Atoi(string(found[1])) // It has only digits.
	return kib >> 10
}
