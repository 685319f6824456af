package backups_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

const tableBytes = 100_000

// table creates a compacted topic whose retention.bytes fits about 95 values.
func table(v fixture.ArchiveCluster, name string) {
	v.Topic(name, 1, "cleanup.policy", "compact,delete", "retention.bytes", fmt.Sprint(tableBytes), "segment.bytes", "16384",
		"min.cleanable.dirty.ratio", "0.1")
}

// put writes a new value of 1,000 bytes for each of `keys` keys.
func put(v fixture.ArchiveCluster, topic, prefix string, keys int) {
	dice := rand.NewChaCha8([32]byte{})
	for i := range keys {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, prefix, i), Value: make([]byte, 1000)}
		_, err := dice.Read(r.Value)
		v.Must(err)
		v.Must(v.Admin.ProduceSync(v.T.Context(), r).FirstErr())
	}
}

// wantStartAtZero lets retention run, and checks that the log start offset is still 0.
func wantStartAtZero(v fixture.ArchiveCluster, topic, when string) {
	v.T.Helper()
	<-time.After(2 * time.Minute)
	if start := startOf(v, topic); start != 0 {
		v.T.Fatalf("%s, retention has deleted the keys below offset %d", when, start)
	}
}

func startOf(v fixture.ArchiveCluster, topic string) int64 {
	starts, err := kadm.NewClient(v.Admin).ListStartOffsets(v.T.Context(), topic)
	v.Must(err)
	return starts[topic][0].Offset
}

func alter(v fixture.ArchiveCluster, topic, key, value string) {
	answers, err := kadm.NewClient(v.Admin).AlterTopicConfigs(v.T.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	v.Must(err)
	v.Must(answers[0].Err)
}

func TestRestore_ATableKeepsItsKeys(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, "log.retention.check.interval.ms", "1000")
		table(v, "table")
		put(v, "table", "rare", 50)
		for range 6 {
			put(v, "table", "frequent", 10)
			v.Point()
			wantStartAtZero(v, "table", "in the original")
		}
		v.AwaitRestore(v.BeginRestore(archivecall.Call{Topics: []string{"table"}, Restore: archivecall.RestoreOptions{As: "copy"}}))
		put(v, "copy", "frequent", 10)
		wantStartAtZero(v, "copy", "during the hold")

		alter(v, "copy", "min.compaction.lag.ms", "600000")
		alter(v, "copy", "delete.retention.ms", "1000") // changing this setting ends the retention hold after the restore
		wantStartAtZero(v, "copy", "after the hold")
		alter(v, "copy", "min.compaction.lag.ms", "0")
		wantStartAtZero(v, "copy", "after compaction")
		put(v, "copy", "new", 100)
		v.Await("retention.bytes applies again", func() bool { return startOf(v, "copy") > 0 })
	})
}

func TestPause_ATableIsCompactedBeforeItsSizeCounts(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, "log.retention.check.interval.ms", "1000", "log.cleaner.io.max.bytes.per.second", "20000")
		table(v, "table")
		put(v, "table", "rare", 50)
		setForAll(v, "deletion.paused", "true")
		for range 20 {
			put(v, "table", "frequent", 10)
		}
		setForAll(v, "deletion.paused", "false")
		wantStartAtZero(v, "table", "after a pause")
	})
}
