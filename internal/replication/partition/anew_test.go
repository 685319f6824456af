package partition_test

import (
	"errors"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/producer"
)

// A replica that has missed tombstones must re-replicate, but its disk cannot hold two copies. The old copy must be
// kept while it may hold the only intact record, and is deleted once two other replicas are in sync.
func TestScenario_NoRoomForTwoCopies(t *testing.T) {
	c := newCluster(t, "ABC", 1)
	a, b, d := c.nodes[0], c.nodes[1], c.nodes[2]
	c.elect(a, a)
	for range 40 {
		a.produce(strings.Repeat("x", 100_000))
	}
	c.catchUp(b)
	a.produce("m")
	c.catchUp(d)
	a.reap(41)
	free, total, err := b.ground.Disk.Space("/data")
	c.must(err)
	b.kill()
	b.ground.Disk.SetCapacity((total - free + b.Log().Size()*3/4) * 8 / 7) // an eighth of the disk is reserved
	b.start()
	c.setISR(a)
	if err := b.ask().arrive(); !errors.Is(err, vfs.ErrNoSpace) || b.Log().End() != 40 {
		t.Fatalf("with one replica in sync the old copy ends at %d, want 40: %v", b.Log().End(), err)
	}
	c.setISR(a, d)
	for range 20 {
		err = b.ask().arrive()
		b.flush()
	}
	if b.Log().End() != a.Log().End() {
		t.Errorf("with two in sync the replica stays at %d of %d: %v", b.Log().End(), a.Log().End(), err)
	}
}

// Compaction has removed all batches of producer 1 and the latest batches of producer 2. A replica that copied the
// compacted log becomes leader, and must let both producers continue.
func TestScenario_IdleProducersOnANewCopy(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	send := func(n *node, id kafka.ProducerID, sequence kafka.Sequence, r partition.AppendRequest) partition.AppendResult {
		batch := record.NewBuilder(record.Options{Producer: &record.Producer{ID: id, BaseSequence: sequence}})
		batch.Append(1000, nil, []byte("v"))
		var err error
		r.Records, err = batch.Build(nil)
		c.must(err)
		return n.Append(r)
	}
	for _, x := range [][2]int{{1, 0}, {2, 0}, {2, 1}, {2, 2}, {3, 0}} {
		send(a, kafka.ProducerID(x[0]), kafka.Sequence(x[1]), partition.AppendRequest{})
	}
	a.flush()
	a.clean(1, 4)
	a.reap(5)
	c.catchUp(b)
	c.elect(b, b)
	const refused = kafka.ErrOutOfOrderSequenceNumber
	first, behind := partition.AppendRequest{}, partition.AppendRequest{Earlier: producer.Earlier{Refused: kafka.ErrNotEnoughReplicas}}
	unanswered := partition.AppendRequest{Earlier: producer.Earlier{Unanswered: producer.SomeUnanswered}}
	for _, x := range []struct {
		what     string
		id       kafka.ProducerID
		sequence kafka.Sequence
		request  partition.AppendRequest
		want     kafka.ErrorCode
	}{
		{"unknown, behind a refused batch", 1, 2, behind, kafka.ErrNotEnoughReplicas},
		{"unknown", 1, 1, first, kafka.ErrNone},
		{"known by an old batch, and something may be under way", 2, 3, unanswered, kafka.ErrNotLeaderOrFollower},
		{"known by an old batch", 2, 3, first, kafka.ErrNone},
		{"a gap behind a batch that compaction has not seen", 2, 5, first, refused},
		{"a gap behind the last batch that it has seen", 3, 2, first, refused},
	} {
		if got := send(b, x.id, x.sequence, x.request).Code; got != x.want {
			t.Errorf("%s: %s, want %s", x.what, got, x.want)
		}
	}
}
