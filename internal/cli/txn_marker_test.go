//go:build unix

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// The coordinator loses a commit decision whose marker has reached a partition. Under transaction version 2 the
// marker proves the commit, so --abort is refused.
func TestResolve_RefusesWhatAMarkerContradicts(t *testing.T) {
	t.Parallel()
	dir, few := filepath.Join(t.TempDir(), "data"), "--set=transaction.state.log.num.partitions=1"
	cmd, address := brokerProcess(t, dir, "127.0.0.1:0", few)
	b := txnBroker{t, address}
	b.run("", "topic create t -p 1").want(t, 0)
	b.run("paid\n", "produce t --transaction --transactional-id payer").want(t, 0)
	b.settle()
	end(t, cmd)
	const decision = 2 // the commit record's offset, after those that begin the producer and the transaction
	spoilFrom(t, filepath.Join(dir, "__transaction_state-0", "00000000000000000000.log"), decision)
	cmd, b.address = brokerProcess(t, dir, "127.0.0.1:0", few)
	defer end(t, cmd)
	await(t, "the decision is given up", func() bool {
		return b.run("", "topic recover __transaction_state -p 0 --reason rot --yes").code == 0
	})
	await(t, "it is in doubt", func() bool { return strings.Contains(b.run("", "txn list").out, "InDoubt") })

	b.run("", "txn describe payer").want(t, 0, "commit marker at offset 1")
	for _, flag := range []string{"--dry-run", "--yes"} {
		b.run("", "txn resolve payer --abort "+flag).want(t, 1, "t-0 has its commit marker", "--commit")
	}
	b.run("", "txn resolve payer --abort --force --dry-run").want(t, 0, "would-abort", "stays so")

	// While the topic with the marker is deleted, the outcome is unknown.
	b.run("", "topic delete t --yes").want(t, 0)
	b.run("", "txn resolve payer --abort --yes").want(t, 1, "its topic is deleted")
	b.run("", "topic undelete t").want(t, 0)
	await(t, "the marker is back", func() bool { return strings.Contains(b.run("", "txn describe payer").out, "commit marker at") })
	b.run("", "txn resolve payer --commit --yes").want(t, 0, "payer: committed")
	b.wantCommitted("t", "paid\n")
}

// spoilFrom flips a bit in every batch of the segment whose base offset is at least `offset`.
func spoilFrom(t *testing.T, segment string, offset kafka.Offset) {
	all, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	for at := 0; at < len(all); {
		h, err := record.ParseHeader(all[at:])
		if err != nil {
			t.Fatal(err)
		}
		if h.BaseOffset >= offset {
			all[at+record.HeaderSize+10] ^= 1
		}
		at += h.Size()
	}
	if err := os.WriteFile(segment, all, 0o600); err != nil {
		t.Fatal(err)
	}
}
