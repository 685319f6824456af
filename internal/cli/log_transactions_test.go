package cli_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// transactionalLog creates a log in which producer 7 has an aborted record at offset 0, a committed one at 2, and
// an open transaction at 4.
func transactionalLog(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "orders-0")
	l, err := log.Create(log.Options{FS: vfs.OS{}, Clock: clock.Real{}, Dir: dir, Topic: "orders", Config: log.DefaultConfig()})
	if err != nil {
		t.Fatal(err)
	}
	for offset := range kafka.Offset(5) {
		b := record.NewBuilder(record.Options{Transactional: true, Producer: &record.Producer{ID: 7}})
		b.Append(1, nil, []byte("v"))
		batch, buildErr := b.Build(nil)
		if offset%2 == 1 {
			batch = record.AppendEndTxn(nil, 7, 0, 1, record.EndTxn{Commit: offset == 3, CoordinatorEpoch: 9})
		}
		record.SetBase(batch, offset, 0)
		h, parseErr := record.ParseHeader(batch)
		_, appendErr := l.Append(batch, []record.Header{h}, 1)
		err = errors.Join(err, buildErr, parseErr, appendErr)
	}
	if err := errors.Join(err, l.Roll(), l.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLogDump_Transactions(t *testing.T) {
	dir := transactionalLog(t)
	hf(t, "", "log", "dump", dir).want(t, 0, "control abort coordinator 9 ends 0-1", "control commit coordinator 9 ends 2-3")
	hf(t, "", "log", "dump", dir, "-o", "3", "-O", "jsonl").want(t, 0,
		`"marker":{"result":"commit","coordinator_epoch":9,"first_offset":2}`)
	hf(t, "", "log", "dump", dir, "--transactions").want(t, 0, "offsets 0-4\n  producer 7 abort 0-1\n  producer 7 open from 4\n")
	hf(t, "", "log", "dump", dir, "--transactions", "-r").want(t, 2, "transactions")
	hf(t, "", "log", "check", dir).want(t, 0, "faults 0, warnings 0")
	if err := os.Truncate(filepath.Join(dir, "00000000000000000000.transactions"), 70); err != nil {
		t.Fatal(err)
	}
	hf(t, "", "log", "dump", dir, "--transactions").want(t, 10, "BROKEN")
	hf(t, "", "log", "check", dir).want(t, 10, "fault: transaction index")
}
