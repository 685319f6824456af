//go:build rig

package streams_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// Two processes with static members restart one after the other, first on Holdfast and then on Apache Kafka. Both
// clusters have one broker, and their default heartbeat interval.
func TestStaticMembersKeepTheirTasks(t *testing.T) {
	began, classpath := time.Now(), compileCounter(t)
	var ours, theirs []time.Duration
	t.Run("holdfast", func(t *testing.T) {
		ours = restartInTurn(t, classpath, sites.StartHoldfast(t, 1, fewPartitions...).Addr())
	})
	t.Run("kafka", func(t *testing.T) {
		kafka := sites.NewKafka(t, sites.Kafka{Release: sites.Kafka44})
		kafka.Start()
		theirs = restartInTurn(t, classpath, kafka.Addr())
	})
	rig.Record(t, rig.Result{What: "a rolling restart of a Kafka Streams application with static members", Rounds: len(ours),
		Figures: fmt.Sprintf("the longest pause of a partition's output, for each restart, was %v on Holdfast and %v on Apache Kafka",
			ours, theirs), Seconds: time.Since(began).Seconds()})
}

// restartInTurn restarts each of two instances, checks that no task moves, and returns the pause of each restart.
func restartInTurn(t *testing.T, classpath, addr string) (pauses []time.Duration) {
	s := newShop(t, addr)
	s.setGroup("streams.num.standby.replicas", "1")
	s.setGroup("streams.session.timeout.ms", "60000")
	var instances []*instance
	for _, name := range []string{"a", "b"} {
		instances = append(instances, startInstance(t, classpath, streamsProtocol, "bootstrap.servers="+addr, "group.instance.id="+name))
	}
	stopWriting := s.keepWriting()
	awaitHosts(t, instances...)
	s.awaitGroup("streams", "Stable")
	s.awaitCounts(10, instances...)
	owners, started := s.owners(), map[*instance]int{}
	for _, in := range instances {
		started[in] = len(in.startedTasks())
	}

	longestPause := watchOutput(t, addr)
	for _, in := range instances {
		in.stop()
		in.start()
		awaitHosts(t, instances...)
		s.awaitCounts(10, instances...)
		pauses = append(pauses, longestPause().Round(100*time.Millisecond))
	}
	stopWriting()
	s.requireExact(instances...)

	if after := s.owners(); !maps.Equal(after, owners) {
		t.Errorf("the tasks' owners after the restarts are %v, want %v", after, owners)
	}
	// A process that had taken over a task for a while would have started more than its own.
	for _, in := range instances {
		if tasks := in.startedTasks()[started[in]:]; len(slices.Compact(slices.Sorted(slices.Values(tasks)))) != len(owners)/2 {
			t.Errorf("a process has started the tasks %v during the restarts, want only its half of %v", tasks, owners)
		}
	}
	return pauses
}

// owners returns the instance id of each active task's member.
func (s *shop) owners() map[string]string {
	q := kmsg.NewPtrStreamsGroupDescribeRequest()
	q.Groups = []string{group}
	resp, err := q.RequestWith(s.within(), s.client)
	must(s.t, err)
	owners := map[string]string{}
	for _, m := range resp.Groups[0].Members {
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, p := range tasks.Partitions {
				owners[fmt.Sprint(tasks.SubtopologyID, "_", p)] = *m.InstanceID
			}
		}
	}
	if len(owners) != 2*partitions {
		s.t.Fatalf("the tasks' owners are %v, want %d tasks: error code %d", owners, 2*partitions, resp.Groups[0].ErrorCode)
	}
	return owners
}

// watchOutput reads the committed counts. The function that it returns reports the longest time for which a partition
// got none, of those that have ended since its last call.
func watchOutput(t *testing.T, addr string) (longestPause func() time.Duration) {
	reader := rig.NewClient(t, addr, kgo.ConsumeTopics(counts), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var mu sync.Mutex
	var longest time.Duration
	go func() {
		last := map[int32]time.Time{}
		for t.Context().Err() == nil {
			for r := range reader.PollFetches(t.Context()).RecordsAll() {
				if before, ok := last[r.Partition]; ok {
					mu.Lock()
					longest = max(longest, time.Since(before))
					mu.Unlock()
				}
				last[r.Partition] = time.Now()
			}
		}
	}()
	return func() time.Duration {
		mu.Lock()
		defer mu.Unlock()
		pause := longest
		longest = 0
		return pause
	}
}
