package groupsvc

import (
	"testing"
	"testing/synctest"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// appendStored appends a record to the log without passing it to the state machine.
func (d *fixture) appendStored(t *testing.T, r effect.Record) {
	t.Helper()
	b := record.NewBuilder(record.Options{})
	b.Append(d.b.Wall(), r.Key, r.Value)
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	result := d.b.Partitions[0].Append(partition.AppendRequest{Records: batch, Asked: -1, Wait: partition.WaitISR, Waiter: nobody(),
		Internal: &producer.Internal{Epoch: d.shardOf("g").Epoch()}})
	if result.Code != kafka.ErrNone {
		t.Fatal(result.Code, result.Message)
	}
}

// Early releases cleaned the log by appending its live records again, and then raising the log start offset. A crash
// between the two steps left those records twice.
func TestLoad_ALogThatWasCleanedByCopying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, writer := newFixture(t), group.New(group.Settings{})
		writer.Loaded(1)
		d.appendStored(t, writer.Commit(1, 1, group.CommitRequest{OffsetCommitRequest: offsetAt(5)}).Records[0])
		live := writer.Commit(1, 2, group.CommitRequest{OffsetCommitRequest: offsetAt(7)}).Records[0]
		d.appendStored(t, live)
		copiedAt := d.b.Partitions[0].Log().End()
		d.appendStored(t, live)
		d.b.Commit(0)
		d.failOver()
		if got := d.stable(); got != "7" {
			t.Errorf("with the record twice, the offset is %s", got)
		}
		if _, code := d.b.Partitions[0].DeleteRecords(copiedAt); code != kafka.ErrNone {
			t.Fatal(code)
		}
		d.b.Commit(0)
		d.failOver()
		if got, start := d.stable(), d.b.Partitions[0].Log().Start(); got != "7" || start != copiedAt {
			t.Errorf("with the log start at %d, the offset is %s", start, got)
		}
	})
}
