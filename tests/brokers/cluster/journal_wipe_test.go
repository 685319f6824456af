package cluster_test

import (
	"bytes"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
	"holdfast/tests/harness/brokertest"
)

// Records that a purge, a trim or retention has removed must leave the journals of the leader and of the followers, although
// nothing more is written.
func TestWipe_RemovedRecordsLeaveEveryJournal(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 61,
			Settings: []string{"log.retention.check.interval.ms", "1000", "topic.delete.retention.ms", "0"}})
		f.StartAll()
		defer f.StopAll()
		c := f.Client()
		defer c.Close()
		admin := kadm.NewClient(c)
		journalsWith := func(text string) (n int) {
			for _, b := range f.Brokers {
				all, err := vfs.ReadFile(b.Env.Disk, path.Join(brokertest.DataDir, "holdfast.journal"), 256<<20)
				if err != nil {
					t.Fatal(err)
				}
				if bytes.Contains(all, []byte(text)) {
					n++
				}
			}
			return n
		}
		for _, topic := range []string{"purged", "trimmed", "expired"} { // one by one, because a wipe takes them all
			_, err := admin.CreateTopic(t.Context(), 1, 3, nil, topic)
			if err == nil {
				err = c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("PRIVATE")}).FirstErr()
			}
			<-time.After(datadir.WipeDelayMax)
			if n := journalsWith("PRIVATE"); err != nil || n != 3 {
				t.Fatalf("%s: %d journals have the record before its removal (%v), want 3", topic, n, err)
			}
			switch topic {
			case "purged":
				_, err = admin.DeleteTopic(t.Context(), topic)
			case "trimmed":
				_, err = admin.DeleteRecords(t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: 1}}})
			default:
				_, err = admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("2000")}}, topic)
			}
			<-time.After(datadir.WipeDelayMax)
			if n := journalsWith("PRIVATE"); err != nil || n != 0 {
				t.Fatalf("%s: %d journals have the record after its removal (%v), want none", topic, n, err)
			}
		}
	})
}
