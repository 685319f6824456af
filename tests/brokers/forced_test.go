package brokers_test

import (
	"context"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/datadir"
)

// TestCluster_ForcedRecovery: a follower is away while records are acknowledged, and
// then the two that have them are lost. The partition stays offline until an operator
// decides to go on with what the follower has. When one of the lost ones comes back all
// the same, it gives up what the others do not have, keeps it, and is in sync again.
func TestCluster_ForcedRecovery(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 21, 5)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		late, lost, back := f.boxes[2], f.boxes[3], f.boxes[4]
		f.createOn(c, "orders", 1, "2", int32(late.id), int32(lost.id), int32(back.id)) // 2 is the default
		f.produce(c, "orders", 0, 0, 20)
		late.kill(1)
		f.awaitISR(c, "orders", 0, 2)
		f.produce(c, "orders", 0, 20, 40)
		lost.kill(2)
		back.kill(3)
		if err := late.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		<-time.After(20 * time.Second)
		force := func(e wire.ForcedElection) (string, error) {
			q := kmsg.NewPtrElectLeadersRequest()
			q.ElectionType, q.TimeoutMillis = wire.ElectionForced, 10_000
			q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
			q.UnknownTags.Set(wire.ForcedElectionTag, e.Append(nil))
			p := request[*kmsg.ElectLeadersResponse](t, c, q).Topics[0].Partitions[0]
			return *p.ErrorMessage, kerr.ErrorForCode(p.ErrorCode)
		}
		for _, e := range []wire.ForcedElection{{Broker: int32(late.id)}, {Broker: int32(lost.id), Reason: "it is away"}} {
			if said, err := force(e); err == nil {
				t.Errorf("%+v was done: %s", e, said)
			}
		}
		said, err := force(wire.ForcedElection{Broker: int32(late.id), ValidateOnly: true})
		if err != nil || !strings.Contains(said, "from offset 20") || !strings.Contains(said, "wait for it") {
			t.Errorf("%v: %s", err, said)
		}
		if m, err := metadata(c, "orders"); err != nil || m.Topics["orders"].Partitions[0].Leader >= 0 {
			t.Fatalf("%v, %+v: it has a leader that nobody decided on", err, m.Topics["orders"])
		}
		if said, err := force(wire.ForcedElection{Broker: int32(late.id), Reason: "two disks are lost"}); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		f.awaitISR(c, "orders", 0, 1)

		if err := back.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		f.awaitISR(c, "orders", 0, 2)
		f.produce(c, "orders", 0, 100, 110)
		wantValues(t, f.readAll("orders", 0, 30), append(numbers(0, 20), numbers(100, 110)...))
		if n := keptRecords(t, back.ground.FS); n != 20 {
			t.Errorf("%d records are kept, want the 20 that were acknowledged and given up", n)
		}
	})
}

// keptRecords counts what a broker has kept of what it cut off.
func keptRecords(t *testing.T, fsys vfs.FS) (n int32) {
	t.Helper()
	all := path.Join(dataDir, datadir.KeptName)
	dirs, err := fsys.ReadDir(all)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range dirs {
		files, err := fsys.ReadDir(path.Join(all, d.Name))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			b, err := vfs.ReadFile(fsys, path.Join(all, d.Name, file.Name), 1<<20)
			for err == nil && len(b) > 0 {
				var h record.Header
				if h, err = record.ParseHeader(b); err == nil {
					err = record.Verify(b[:h.Size()])
					n += h.Count
					b = b[h.Size():]
				}
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return n
}
