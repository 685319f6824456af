//go:build rig

package production_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// purged loses its records as soon as they are consumed, like a repartition topic of Kafka Streams.
var purged = rig.Topic{Name: "app-repartition", Partitions: 3, Replicas: 3}

// removalLoad writes to a compacted and a purged topic. A producer's retry can then meet a log from which the original
// batch is gone.
type removalLoad struct {
	r         *faultRun
	updates   *compact.Load
	ledger    *rig.Ledger // of the purged topic
	load      *rig.Load
	admin     *kadm.Client
	stopPurge func()
	starts    map[int32]int64 // the highest log start offsets that DeleteRecords has acknowledged
}

func startRemovalLoad(r *faultRun, seed uint64) *removalLoad {
	must(r.t, r.CreateTopics(table, purged))
	m := &removalLoad{r: r, ledger: rig.NewLedger(), admin: kadm.NewClient(r.Admin.NewClient()), starts: map[int32]int64{}}
	m.updates = compact.StartLoad(r.t, r.Addr(), seed, []rig.Topic{table},
		compact.WriterProfile{Codec: kgo.NoCompression(), Keys: 5, Size: 300, Burst: 2, Pace: 30 * time.Millisecond, Keep: 50})
	m.load = rig.StartLoad(r.t, r.Addr(), m.ledger, seed, []rig.WriterSpec{
		{Name: "purged", Topics: []rig.Topic{purged}, SizeMin: 16, SizeMax: 500, Window: 256, Rate: 50, Timeout: requestTimeout}})
	m.load.AllowOldEnds()
	m.stopPurge = runUntilStopped(r.t, m.purge)
	return m
}

// purge deletes what the consumer has read, until ctx ends.
func (m *removalLoad) purge(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		var below kadm.Offsets
		for tp, next := range m.load.Consumed() {
			below.AddOffset(tp.Topic, int32(tp.Partition), int64(next), -1)
		}
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		deleted, _ := m.admin.DeleteRecords(limited, below) // Brokers may be down, and the next round repeats the request.
		cancel()
		deleted.Each(func(d kadm.DeleteRecordsResponse) {
			if d.Err == nil {
				m.starts[d.Partition] = max(m.starts[d.Partition], d.LowWatermark)
			}
		})
	}
}

// finish stops the load and checks both topics. It returns figures for the result.
func (m *removalLoad) finish() string {
	m.checkPurged()
	t := m.r.t
	checkTable(t, m.updates)
	var left int64
	for _, records := range sites.Read(t, rig.NewClient(t, m.r.Addr(), longTimeout), table.Name) {
		left += int64(len(records))
	}
	if left >= m.updates.Acks() {
		t.Errorf("the compacted topic has %d records after %d writes", left, m.updates.Acks())
	}
	return fmt.Sprintf("%d writes to a compacted topic and %d to a purged one", m.updates.Acks(), m.ledger.Acks())
}

// checkPurged checks that the consumer has read every write once and in order, and that no deleted record is back.
func (m *removalLoad) checkPurged() {
	t := m.r.t
	m.stopPurge()
	must(t, m.load.Pause(waitTimeout))
	m.r.await(func(context.Context) error { return checkConsumed(m.ledger) })
	if report := m.ledger.Report(); !report.OK() || report.Acknowledged != report.Sent || len(m.load.Complaints()) > 0 {
		t.Errorf("the purged topic: %s\n%q", report, m.load.Complaints())
	}
	var starts kadm.ListedOffsets
	m.r.await(func(ctx context.Context) (err error) {
		starts, err = m.admin.ListStartOffsets(ctx, purged.Name)
		return errors.Join(err, starts.Error())
	})
	for p := range purged.Partitions {
		if got, want := starts[purged.Name][p].Offset, m.starts[p]; want == 0 || got < want {
			t.Errorf("partition %d of the purged topic starts at offset %d, and DeleteRecords has acknowledged %d", p, got, want)
		}
	}
}
