package brokers_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archivecall"
)

const tableBytes = 100_000

// table creates a compacted topic whose retention.bytes fits about 95 values.
func (v archiveRig) table(name string) {
	v.topic(name, 1, "cleanup.policy", "compact,delete", "retention.bytes", fmt.Sprint(tableBytes), "segment.bytes", "16384",
		"min.cleanable.dirty.ratio", "0.1")
}

// put writes a new value of 1,000 bytes for each of `keys` keys.
func (v archiveRig) put(topic, prefix string, keys int) {
	dice := rand.NewChaCha8([32]byte{})
	for i := range keys {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, prefix, i), Value: make([]byte, 1000)}
		_, err := dice.Read(r.Value)
		v.must(err)
		v.must(v.admin.ProduceSync(v.t.Context(), r).FirstErr())
	}
}

// wantStartAtZero lets retention run, and checks that the log start offset is still 0.
func (v archiveRig) wantStartAtZero(topic, when string) {
	v.t.Helper()
	<-time.After(2 * time.Minute)
	if start := v.startOf(topic); start != 0 {
		v.t.Fatalf("%s, retention has deleted the keys below offset %d", when, start)
	}
}

func (v archiveRig) startOf(topic string) int64 {
	starts, err := kadm.NewClient(v.admin).ListStartOffsets(v.t.Context(), topic)
	v.must(err)
	return starts[topic][0].Offset
}

func (v archiveRig) alter(topic, key, value string) {
	answers, err := kadm.NewClient(v.admin).AlterTopicConfigs(v.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	v.must(err)
	v.must(answers[0].Err)
}

func TestRestore_ATableKeepsItsKeys(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, "log.retention.check.interval.ms", "1000")
		v.table("table")
		v.put("table", "rare", 50)
		for range 6 {
			v.put("table", "frequent", 10)
			v.point()
			v.wantStartAtZero("table", "in the original")
		}
		v.awaitRestore(v.beginRestore(archivecall.Call{Topics: []string{"table"}, Restore: archivecall.RestoreOptions{As: "copy"}}))
		v.put("copy", "frequent", 10)
		v.wantStartAtZero("copy", "during the hold")

		v.alter("copy", "min.compaction.lag.ms", "600000")
		v.alter("copy", "delete.retention.ms", "1000") // changing this setting ends the retention hold after the restore
		v.wantStartAtZero("copy", "after the hold")
		v.alter("copy", "min.compaction.lag.ms", "0")
		v.wantStartAtZero("copy", "after compaction")
		v.put("copy", "new", 100)
		v.eventually("retention.bytes applies again", func() bool { return v.startOf("copy") > 0 })
	})
}

func TestPause_ATableIsCompactedBeforeItsSizeCounts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, "log.retention.check.interval.ms", "1000", "log.cleaner.io.max.bytes.per.second", "20000")
		v.table("table")
		v.put("table", "rare", 50)
		v.setForAll("deletion.paused", "true")
		for range 20 {
			v.put("table", "frequent", 10)
		}
		v.setForAll("deletion.paused", "false")
		v.wantStartAtZero("table", "after a pause")
	})
}
