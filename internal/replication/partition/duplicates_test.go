package partition_test

import (
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// sent is a batch with sequence 0 of producer 7, of one record or two.
type sent struct {
	two   bool
	who   kafka.Principal
	value string
	at    kafka.Timestamp
	codec record.Codec
}

func (n *node) send(s sent) *write {
	n.c.t.Helper()
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: 7}, Compression: record.Compression{Codec: s.codec}})
	b.Append(1000+s.at, nil, []byte(s.value))
	if s.two {
		b.Append(1000+s.at, nil, nil)
	}
	data, err := b.Build(nil)
	n.c.must(err)
	w := &write{n: n, value: s.value, waiter: purgatory.New(1, func() {})}
	r := partition.AppendRequest{Records: data, Asked: -1, Wait: partition.WaitISR, Waiter: w.waiter}
	if s.who != "" {
		r.Owner = producer.OwnerOf(s.who)
	}
	w.AppendResult = n.Append(r)
	return w
}

// Somebody guesses the producer id that the next client gets, and writes with it. Then the
// leader fails, and with it who knew the writer. The client's first record must not be taken
// for a retry of the other one: it would be acknowledged and never stored.
func TestRepeated_AnotherRecordWithTheSameNumbers(t *testing.T) {
	for _, enforced := range []bool{true, false} {
		c := newCluster(t, "AB", 1)
		a, b := c.nodes[0], c.nodes[1]
		c.elect(a, a, b)
		mallory, alice := sent{who: "User:mallory", value: "guess"}, sent{who: "User:alice", value: "order"}
		if !enforced {
			mallory.who, alice.who = "", ""
		}
		a.send(mallory)
		c.catchUp(b)
		a.powerCut()
		c.elect(b, b)
		b.send(alice).want(kafka.ErrUnknownProducerID)
		if alice.two = true; enforced { // librdkafka gives up for good after OUT_OF_ORDER_SEQUENCE_NUMBER
			b.send(alice).want(kafka.ErrUnknownProducerID)
		}
		b.wantHolds("guess@1")
		// Whoever wrote it may still ask again.
		b.send(mallory).want(kafka.ErrNone)
		b.wantHolds("guess@1")
	}
}

// What clients and topics may change in a batch between two attempts.
func TestRepeated_HonestRetriesAreRecognised(t *testing.T) {
	first := sent{who: "User:app", value: "once"}
	for name, again := range map[string]sent{
		"the same bytes":      first,
		"another time":        {who: "User:app", value: "once", at: 50},
		"compressed":          {who: "User:app", value: "once", at: 50, codec: record.Gzip},
		"with another login":  {who: "User:app-2", value: "once"},
		"rules are off again": {value: "once"},
	} {
		for _, failOver := range []bool{false, true} {
			c := newCluster(t, "AB", 1)
			a, b := c.nodes[0], c.nodes[1]
			c.elect(a, a, b)
			a.send(first)
			c.catchUp(b)
			leader := a
			if failOver {
				a.powerCut()
				c.elect(b, b)
				leader = b
			}
			retry := leader.send(again)
			retry.want(kafka.ErrNone)
			if retry.Receipt.Base != 0 {
				t.Errorf("%s: answered with offset %d", name, retry.Receipt.Base)
			}
			leader.wantHolds("once@1")
		}
	}
}

// Retention took the first copy away: nobody can tell whether it was the same.
func TestRepeated_TheFirstCopyIsGone(t *testing.T) {
	for _, step := range []struct {
		first, again kafka.Principal
		want         kafka.ErrorCode
	}{
		{"", "", kafka.ErrNone},
		{"User:app", "User:app", kafka.ErrNone}, // the leader knows that it was this one
		{"User:mallory", "User:app", kafka.ErrUnknownProducerID},
	} {
		c := newCluster(t, "A", 1)
		a := c.nodes[0]
		c.elect(a, a)
		a.send(sent{who: step.first, value: "x"})
		a.produce("y")
		a.flush()
		if _, code := a.DeleteRecords(1); code != kafka.ErrNone {
			t.Fatal(code)
		}
		a.send(sent{who: step.again, value: "x"}).want(step.want)
	}
}

// Compaction took the first copy away. That is no damage, and nobody has to repair it.
func TestRepeated_TheFirstCopyWasCompacted(t *testing.T) {
	ground := env.NewTest(1)
	if err := ground.FS.MkdirAll("/c"); err != nil {
		t.Fatal(err)
	}
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	l, err := log.Create(log.Options{FS: ground.FS, Clock: ground.Clock, Dir: "/c/t-0", Topic: "t", MayReplace: func() bool { return true },
		Key: journal.Key{TopicID: id.TopicID, Generation: 1}, Config: log.DefaultConfig()})
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(t, func(_ *config.Topic, o *partition.Options) {
		o.Log = l
		o.Unreadable = func(_ *partition.Partition, err error) { t.Errorf("damage is reported: %v", err) }
	})
	n := &node{c: &cluster{t: t, acked: map[kafka.Offset]string{}}, Partition: w.Partition}
	n.send(sent{who: "User:app", value: "x"})
	w.append(partition.WaitISR, nil, "y")
	w.storage.flush()
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	r, err := l.Rewrite(0, 2)
	if err == nil {
		err = r.Replace()
	}
	if err != nil {
		t.Fatal(err)
	}
	n.send(sent{who: "User:app", value: "x"}).want(kafka.ErrNone)
	n.send(sent{who: "User:other", value: "x"}).want(kafka.ErrUnknownProducerID)
	if end := l.End(); end != 2 {
		t.Errorf("the log ends at %d", end)
	}
}

// The first record of a partition has offset 0 in leader epoch 0, which is no reason to believe
// that it was compared, or that it is committed.
func TestRepeated_TheFirstRecordOfAPartition(t *testing.T) {
	c := newCluster(t, "AB", 1)
	c.epoch = -1
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.send(sent{value: "order"})
	a.send(sent{value: "another"}).want(kafka.ErrUnknownProducerID)
	if again := a.send(sent{value: "order"}); again.Code != kafka.ErrNone || !again.Waiting {
		t.Errorf("a retry before the record is committed: %s, waiting %t", again.Code, again.Waiting)
	}
}

// A turned bit in the stored batch does not make it another one: the client would store its record
// twice. Nor is it acknowledged: no other replica may have it.
func TestRepeated_TheFirstCopyIsDamaged(t *testing.T) {
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	a.send(sent{who: "User:app", value: "once"})
	a.flush()
	c.must(a.dir.Checkpoint(t.Context())) // it is in the file
	c.must(a.ground.Disk.FlipBit("/data/t-0/00000000000000000000.log", record.HeaderSize+8))
	for _, who := range []kafka.Principal{"User:app", "User:other", ""} {
		a.send(sent{who: who, value: "once"}).want(kafka.ErrKafkaStorageError)
	}
}
