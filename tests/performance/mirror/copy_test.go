//go:build rig

package mirror_test

import (
	"crypto/rand"
	_ "embed" // for the list of artifacts
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

//go:embed testdata/mirror-maker.xml
var mirrorMaker []byte

const (
	linkName    = "old"
	topic       = "orders"
	partitions  = 6
	records     = 1_000_000
	recordBytes = 1024
)

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func startKafka(b *testing.B) *sites.Cluster {
	kafka := sites.NewKafka(b, sites.Kafka{Release: sites.Kafka44, JVM: sites.Measured})
	kafka.Start()
	return kafka
}

func newClient(b *testing.B, addr string, more ...kgo.Opt) (*kgo.Client, *kadm.Client) {
	cl := rig.NewClient(b, addr, append(more, kgo.RequestTimeoutOverhead(time.Minute))...)
	adm := kadm.NewClient(cl)
	adm.SetTimeoutMillis(120_000)
	return cl, adm
}

// A mirror link and MirrorMaker 2 each copy one topic from a single Kafka broker to the same three Holdfast
// brokers, with three replicas.
func BenchmarkFirstCopy(b *testing.B) {
	jars, kafka := rig.KafkaOf(b, mirrorMaker), startKafka(b)
	fill(b, kafka.Addr())
	here := sites.StartHoldfast(b, 3, append(sites.Link(linkName, kafka.Addr()), "topic.delete.retention.ms=0")...)
	b.Run("link", func(b *testing.B) {
		here.For(b).Do("mirror", "create", linkName, "--topics", topic, "--yes")
		measureCopy(b, here, topic)
	})
	runs := 0
	withMirrorMaker := func(b *testing.B, more ...string) {
		runs++ // A new cluster alias keeps MirrorMaker from resuming an earlier run.
		from, dir := fmt.Sprint("run", runs), rig.TempDir(b)
		config := sites.WriteProperties(b, dir, append(more, "clusters="+from+",here", from+".bootstrap.servers="+kafka.Addr(),
			"here.bootstrap.servers="+here.Addr(), from+"->here.enabled=true", from+"->here.topics="+topic, "tasks.max=2",
			"replication.factor=3", "offset-syncs.topic.location=target", "emit.heartbeats.enabled=false",
			"here->"+from+".emit.heartbeats.enabled=false", "listeners=http://127.0.0.1:0"))
		proc := sites.Run(b, sites.Java(sites.Measured, jars, filepath.Join(dir, "log"), "org.apache.kafka.connect.mirror.MirrorMaker",
			config, "--clusters", "here"))
		measureCopy(b, here, from+"."+topic, proc)
	}
	b.Run("mm2", func(b *testing.B) { withMirrorMaker(b) })
	b.Run("mm2-large-batches", func(b *testing.B) {
		withMirrorMaker(b, "here.producer.batch.size=524288", "here.producer.linger.ms=20")
	})
}

// fill writes uncompressed batches of the Java producer's default size.
func fill(b *testing.B, addr string) {
	cl, adm := newClient(b, addr, kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(5*time.Millisecond))
	must(b, rig.CreateTopic(b.Context(), adm, rig.Topic{Name: topic, Partitions: partitions}))
	value, first := make([]byte, recordBytes), kgo.AbortingFirstErrPromise(cl)
	_, err := rand.Read(value)
	for range records {
		cl.Produce(b.Context(), &kgo.Record{Topic: topic, Value: value}, first.Promise())
	}
	must(b, errors.Join(err, first.Err()))
}

// sample is a copy's progress at one moment, and the CPU time of the processes that do the copying.
type sample struct {
	at      time.Time
	records int64
	cpu     float64
}

// measureCopy measures from the arrival of the first record, which excludes JVM startup. The figures for the second
// half show the warmed-up rate. CPU time includes the Holdfast brokers and the copier process, if any, but not the
// source.
func measureCopy(b *testing.B, here sites.Holdfast, name string, copier ...*rig.Process) {
	_, adm := newClient(b, here.Addr())
	var first, half, last sample
	for began := time.Now(); last.records < records; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 10*time.Minute || len(copier) > 0 && !copier[0].Alive() {
			b.Fatalf("the copy has stopped at %d records", last.records)
		}
		ends, err := adm.ListEndOffsets(b.Context(), name)
		if err != nil || ends.Error() != nil { // The topic does not exist yet.
			continue
		}
		last = sample{at: time.Now()}
		last.cpu, _ = used(b, append(copier, here.Processes()...)...)
		ends.Each(func(end kadm.ListedOffset) { last.records += end.Offset })
		if first.records == 0 {
			first = last
		}
		if half.records < records/2 {
			half = last
		}
	}
	for suffix, from := range map[string]sample{"": first, "-2nd-half": half} {
		bytes := float64(last.records-from.records) * recordBytes
		b.ReportMetric(bytes/1e6/last.at.Sub(from.at).Seconds(), "MB/s"+suffix)
		b.ReportMetric((last.cpu-from.cpu)/(bytes/1e9), "cpu-s/GB"+suffix)
	}
	b.ReportMetric(0, "ns/op")
	for _, p := range copier {
		p.Kill()
	}
	_, err := adm.DeleteTopic(b.Context(), name)
	must(b, err)
	time.Sleep(5 * time.Second) // Let the disk settle.
}

// used returns the processes' CPU seconds so far and their current resident bytes.
func used(b *testing.B, all ...*rig.Process) (seconds, bytes float64) {
	for _, p := range all {
		proc, err := procfs.NewProc(p.PID())
		must(b, err)
		stat, err := proc.Stat()
		must(b, err)
		seconds, bytes = seconds+stat.CPUTime(), bytes+float64(stat.ResidentMemory())
	}
	return seconds, bytes
}
