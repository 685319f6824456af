package clients_test

import (
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// keyedBatch returns the first batch of a producer, with the same value for each of the keys.
func keyedBatch(k *fixture.CompactedCluster, id kafka.ProducerID, value string, keys ...string) []byte {
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: id}})
	for _, key := range keys {
		b.Append(1000, []byte(key), []byte(value))
	}
	batch, err := b.Build(nil)
	k.Must(err)
	return batch
}

// wantProduced sends a batch to the leader of kv-0 on a new connection, and checks the response.
func wantProduced(k *fixture.CompactedCluster, batch []byte, code kafka.ErrorCode, offset int64) {
	k.T.Helper()
	leader, q := k.Leader(k.Admin, "kv", 0), kmsg.NewPtrProduceRequest()
	conn := k.Dial(leader)
	defer conn.Close()
	q.Version, q.Acks = 9, -1
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: "kv", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	got := brokertest.RoundTrip[*kmsg.ProduceResponse](conn, q).Topics[0].Partitions[0]
	if kafka.ErrorCode(got.ErrorCode) != code || got.BaseOffset != offset {
		k.T.Errorf("broker %d answers %v and offset %d; want %v and %d",
			leader.ID, kafka.ErrorCode(got.ErrorCode), got.BaseOffset, code, offset)
	}
}

// Compaction empties one batch and removes half of another. Their retries must be acknowledged after a power cut of all brokers,
// and by a replica that has copied the compacted log.
func TestRetry_AfterCompaction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		adm := kadm.NewClient(k.Admin)
		k.Reassign(adm, "kv", 1, 2)
		<-time.After(10 * time.Second)
		emptied, halved := keyedBatch(k, 7, "old", "a"), keyedBatch(k, 8, "old", "b", "c")
		wantProduced(k, emptied, kafka.ErrNone, 0)
		wantProduced(k, halved, kafka.ErrNone, 1)
		k.Put("a=new", "b=new")
		for round, replicas := range [][]int32{{1, 2}, {3, 1}, {3}} {
			k.Reassign(adm, "kv", replicas...)
			<-time.After(10 * time.Second)
			if len(replicas) == 1 && k.Leader(k.Admin, "kv", 0).ID != 3 {
				t.Fatal("the new replica does not lead")
			}
			for i, b := range k.Brokers {
				b.PowerCut(uint64(100 + 10*round + i))
			}
			k.StartAll()
			k.AwaitISR(k.Admin, "kv", 0, len(replicas))
			wantProduced(k, emptied, kafka.ErrNone, 0)
			wantProduced(k, halved, kafka.ErrNone, 1)
			wantProduced(k, keyedBatch(k, 7, "other", "a"), kafka.ErrUnknownProducerID, -1)
		}
		brokertest.WantValues(t, k.ReadAll("kv", 0, 3), []string{"old", "new", "new"})
	})
}

func TestRetry_EveryReplicaStoresChecksums(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		k.AwaitISR(k.Admin, "kv", 0, 3)
		wantProduced(k, keyedBatch(k, 7, "old", "a"), kafka.ErrNone, 0)
		k.Put("a=new")
		k.Want("a=new")
		for _, b := range k.Brokers {
			windows := b.Files("kv-0", logfile.SuffixWindow)
			newest, err := vfs.ReadFile(b.Env.Disk, path.Join(brokertest.DataDir, "kv-0", path.Base(windows[len(windows)-1])), 1<<10)
			k.Must(err)
			if files := b.Files("kv-0", logfile.NameChecksums); newest[1] != 3 || len(files) == 0 {
				t.Errorf("broker %d has a window of version %d, and %v", b.ID, newest[1], files)
			}
		}
	})
}
