//go:build rig

package queues_test

import (
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

var (
	withoutKafka = flag.Bool("without-kafka", false, "measure only Holdfast")
	against      = flag.String("against", "", "a commit whose Holdfast takes the place of Kafka")
)

const (
	topic      = "jobs"
	partitions = 6
	jobBytes   = 100
	batchBytes = 5600 // fifty records

	// shortLocks only permits short acquisition locks. All groups except those with slow consumers use the default
	// duration.
	shortLocks = "group.share.min.record.lock.duration.ms=1000"
)

// system is a cluster under test, with the topic that the share groups consume.
type system struct {
	*sites.Cluster
	name   string
	client *kgo.Client
	groups int
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func newSystem(b *testing.B, name string, c *sites.Cluster) *system {
	c.Start()
	return &system{Cluster: c, name: name, client: rig.NewClient(b, c.Addr(), kgo.RequestTimeoutOverhead(time.Minute),
		kgo.ProducerBatchMaxBytes(batchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(50_000),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(5*time.Millisecond))}
}

// startSystems starts the clusters to compare, with Holdfast first. Kafka has its default durability: three
// replicas and no fsync.
func startSystems(b *testing.B) []*system {
	all := []*system{newSystem(b, "holdfast", sites.NewHoldfast(b, 3, shortLocks).Cluster)}
	if *withoutKafka {
		return all
	}
	if *against != "" {
		earlier := sites.NewHoldfast(b, 3, shortLocks)
		for i := range earlier.Places {
			earlier.Places[i].Binary = rig.BinaryOf(b, *against)
		}
		return append(all, newSystem(b, *against, earlier.Cluster))
	}
	return append(all, newSystem(b, "kafka", sites.NewKafka(b, sites.Kafka{Release: sites.Kafka44, Brokers: 3,
		// Keep the compiler threads alive, because the CPU time of an exited thread cannot be read.
		JVM: append([]string{"-XX:-UseDynamicNumberOfCompilerThreads"}, sites.Measured...),
		Set: []string{shortLocks, "min.insync.replicas=2", "broker.heartbeat.interval.ms=2000", "broker.session.timeout.ms=60000"}})))
}

// fill creates the topic and spreads the records evenly over its partitions.
func (s *system) fill(b *testing.B, partitions int32, jobs int64) {
	adm := kadm.NewClient(s.client)
	adm.SetTimeoutMillis(120_000)
	must(b, rig.CreateTopic(b.Context(), adm, rig.Topic{Name: topic, Partitions: partitions, Replicas: int16(len(s.Places))}))
	s.add(b, jobs)
}

func (s *system) add(b *testing.B, jobs int64) {
	value, first := make([]byte, jobBytes), kgo.AbortingFirstErrPromise(s.client)
	_, err := rand.Read(value)
	for range jobs {
		s.client.Produce(b.Context(), &kgo.Record{Topic: topic, Value: value}, first.Promise())
	}
	must(b, errors.Join(err, first.Err()))
}

// newGroup configures a new share group that starts at the earliest offset, and returns its name. `set` has further
// configs as key=value.
func (s *system) newGroup(b *testing.B, set ...string) string {
	s.groups++
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: fmt.Sprint("workers-", s.groups)}
	for _, kv := range append(set, "share.auto.offset.reset=earliest") {
		key, value, _ := strings.Cut(kv, "=")
		group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	q := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{group}}
	r, err := q.RequestWith(b.Context(), s.client)
	if err != nil || r.Resources[0].ErrorCode != 0 {
		b.Fatalf("set %v at %s: %v, %+v", set, s.name, err, r)
	}
	return group.ResourceName
}

// cpu returns the CPU seconds of all brokers so far. The time of the JVM's compiler threads is returned separately,
// because it stops growing once Kafka is warm.
func (s *system) cpu(b *testing.B) (serving, compiling float64) {
	for _, p := range s.Processes() {
		proc, err := procfs.NewProc(p.PID())
		must(b, err)
		stat, err := proc.Stat()
		must(b, err)
		serving += stat.CPUTime()
		threads, err := procfs.AllThreads(p.PID())
		must(b, err)
		for _, thread := range threads {
			// Other threads may have exited, so errors are ignored.
			if stat, err := thread.Stat(); err == nil && strings.Contains(stat.Comm, "Compiler") {
				compiling += stat.CPUTime()
			}
		}
	}
	return serving - compiling, compiling
}
