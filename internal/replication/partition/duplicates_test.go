package partition_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/producer"
)

// sent describes a batch of producer 7 with sequence 0 and one or two records.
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

// An attacker guesses the next client's producer id and writes with it. The leader, which alone knew the writer's
// principal, then fails. The client's first batch must not be mistaken for a retry of the attacker's, because it
// would be acknowledged but never stored.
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
		if alice.two = true; enforced { // librdkafka treats OUT_OF_ORDER_SEQUENCE_NUMBER as fatal.
			b.send(alice).want(kafka.ErrUnknownProducerID)
		}
		b.wantHolds("guess@1")
		// The original writer may still retry.
		b.send(mallory).want(kafka.ErrNone)
		b.wantHolds("guess@1")
	}
}

// A retry must be recognised despite the changes that clients and topic settings may make to a batch between
// attempts.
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

// Retention has deleted the original batch, so only its checksum can tell a retry from other records.
func TestRepeated_TheFirstCopyIsGone(t *testing.T) {
	for name, change := range map[string]func(*config.Topic){
		"default settings": func(*config.Topic) {},
		"LogAppendTime":    func(c *config.Topic) { c.LogAppendTime = true },
		"the topic's codec": func(c *config.Topic) {
			c.LogAppendTime, c.CompressionType = true, config.CompressionZstd
		},
	} {
		for _, who := range []kafka.Principal{"", "User:app"} {
			t.Run(name+"/"+string(who), func(t *testing.T) {
				c := newCluster(t, "AB", 1)
				change(&c.settings)
				a, b := c.nodes[0], c.nodes[1]
				c.elect(a, a, b)
				a.send(sent{who: who, value: "x"})
				a.produce("y")
				c.catchUp(b)
				c.clock.Advance(time.Second)
				for _, leader := range c.nodes {
					c.elect(leader, leader)
					leader.trim(1)
					leader.send(sent{who: who, value: "z"}).want(kafka.ErrUnknownProducerID)
					leader.send(sent{who: who, value: "x"}).want(kafka.ErrNone)
				}
			})
		}
	}
}

// The producer has the only copy of the records, so it must not be told that they are stored.
func TestRepeated_TheFirstCopyWasDeclaredLost(t *testing.T) {
	const file = "/data/t-0/00000000000000000000.log"
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	first := sent{value: "large enough to be replaced by a gap"}
	a.send(first)
	a.produce("y")
	a.flush()
	l := a.Log()
	c.must(l.Roll())
	c.must(a.dir.Checkpoint(t.Context()))
	c.must(a.ground.Disk.FlipBit(file, record.HeaderSize+8))
	damaged, err := l.Wound(&log.CorruptionError{File: file})
	c.must(err)
	gap, err := l.Gap(damaged, "", 0)
	c.must(err)
	c.must(l.Heal(damaged, gap))
	a.send(first).want(kafka.ErrUnknownProducerID)
}

// The leader does not know that the retry is from the original writer, as after a failover.
func TestRepeated_TheFirstCopyWasEvicted(t *testing.T) {
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	a.send(sent{value: "x"})
	a.produce("y")
	a.flush()
	a.trim(1)
	a.SetEvicted(partition.Tier{Exists: true, Evictable: 1}, c.storeWith(0, "x"))
	a.send(sent{who: "User:app", value: "other"}).want(kafka.ErrUnknownProducerID)
	a.send(sent{who: "User:app", value: "x"}).want(kafka.ErrNone)
}

// Compaction has removed the original batch. That must not be reported as corruption.
func TestRepeated_TheFirstCopyWasCompacted(t *testing.T) {
	ground := env.NewTest(1)
	if err := ground.FS.MkdirAll("/c"); err != nil {
		t.Fatal(err)
	}
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	l, err := log.Create(log.Options{FS: ground.FS, Clock: ground.Clock, Dir: "/c/t-0", Topic: "t",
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
	n.send(sent{who: "User:app", value: "z"}).want(kafka.ErrUnknownProducerID)
	if end := l.End(); end != 2 {
		t.Errorf("the log ends at %d", end)
	}
}

// The first record of a partition has offset 0 and leader epoch 0. These zero values must not be taken to mean that
// a retry was already compared, or that the record is committed.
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

// A flipped bit in the stored batch must not make a retry look like a different batch, because the client would
// then store its record twice. The retry must not be acknowledged either, because no other replica may have the
// record.
func TestRepeated_TheFirstCopyIsDamaged(t *testing.T) {
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	a.send(sent{who: "User:app", value: "once"})
	a.flush()
	c.must(a.dir.Checkpoint(t.Context())) // flushes the batch to the segment file
	c.must(a.ground.Disk.FlipBit("/data/t-0/00000000000000000000.log", record.HeaderSize+8))
	for _, who := range []kafka.Principal{"User:app", "User:other", ""} {
		a.send(sent{who: who, value: "once"}).want(kafka.ErrKafkaStorageError)
	}
}

// emptyFirstBatch compacts the log so that only the header of its first batch is left.
func (n *node) emptyFirstBatch() {
	c, l := n.c, n.Log()
	c.must(l.Roll())
	cleaning, err := l.BeginCleaning()
	c.must(err)
	rng, err := l.Read(0, 1, 1, true)
	c.must(err)
	first := make([]byte, rng.Length)
	c.must(vfs.ReadFull(rng.Source, first, rng.Position))
	rng.Source.Release()
	h, err := record.ParseHeader(first)
	c.must(err)
	r, err := l.Rewrite(0, l.End())
	c.must(err)
	c.must(r.Add(record.AppendEmptied(nil, h)))
	c.must(cleaning.Replace(r, l.End(), 0))
}

// The records of a batch are removed. Its retry must be acknowledged after a power cut, by the leader and by a replica that has
// copied the log only afterwards. Other records with the same numbers and timestamps must be refused.
func TestRepeated_TheChecksumOutlivesTheRecords(t *testing.T) {
	deleteBelow := func(start kafka.Offset) func(*node) {
		return func(n *node) {
			n.c.must(n.Log().Roll())
			n.trim(start)
		}
	}
	for name, remove := range map[string]func(*node){
		"compacted":                      (*node).emptyFirstBatch,
		"deleted":                        deleteBelow(1),
		"deleted with half of the next":  deleteBelow(2),
		"deleted with all other records": deleteBelow(3),
		"deleted after a checkpoint": func(n *node) {
			n.c.must(n.Log().Roll())
			n.c.must(n.dir.Checkpoint(t.Context()))
			n.trim(3)
		},
	} {
		for _, logAppendTime := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/LogAppendTime=", logAppendTime), func(t *testing.T) {
				c := newCluster(t, "AB", 1)
				c.settings.LogAppendTime = logAppendTime
				a, b := c.nodes[0], c.nodes[1]
				c.elect(a, a)
				a.send(sent{value: "x"})
				others := record.NewBuilder(record.Options{})
				others.Append(1000, nil, nil)
				others.Append(1000, nil, nil)
				data, err := others.Build(nil)
				c.must(err)
				a.Append(partition.AppendRequest{Records: data})
				a.flush()
				remove(a)
				c.clock.Advance(time.Second)
				for _, leader := range c.nodes {
					if leader == b {
						c.catchUp(b)
					}
					leader.powerCut()
					leader.start()
					c.elect(leader, leader)
					leader.send(sent{value: "z"}).want(kafka.ErrUnknownProducerID)
					if retry := leader.send(sent{value: "x"}); retry.Code != kafka.ErrNone || retry.Receipt.Base != 0 {
						t.Errorf("%s answers the retry with %+v", leader.name, retry.AppendResult)
					}
				}
			})
		}
	}
}

// The gap of a lost batch is deleted, but the checksum must still not confirm the retry.
func TestRepeated_TheFirstCopyWasDeclaredLostAndDeleted(t *testing.T) {
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	a.send(sent{value: "x"})
	a.flush()
	a.Log().NoteGivenUp(log.Losses{{From: 0, To: 1}}, "")
	a.trim(1)
	a.send(sent{value: "x"}).want(kafka.ErrUnknownProducerID)
}

// A replica that begins at the log start copies neither the gap nor the list of what was declared lost.
func TestRepeated_ALaterReplicaGetsNoChecksumOfALostBatch(t *testing.T) {
	c := newCluster(t, "AB", 1)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a)
	a.send(sent{value: "x"})
	a.flush()
	a.Log().NoteGivenUp(log.Losses{{From: 0, To: 1}}, "")
	a.trim(1)
	c.catchUp(b)
	c.elect(b, b)
	b.send(sent{value: "x"}).want(kafka.ErrUnknownProducerID)
}

// With the log start inside the first segment, only that segment's window has the producers of the deleted ones.
func TestRepeated_TheWindowOfTheFirstSegmentIsKept(t *testing.T) {
	c := newCluster(t, "A", 1)
	a := c.nodes[0]
	c.elect(a, a)
	a.send(sent{value: "x"})
	for i := range 7 {
		c.must(a.Log().Roll())
		for range 2 {
			others := record.NewBuilder(record.Options{})
			others.Append(1000, nil, nil)
			data, err := others.Build(nil)
			c.must(err)
			a.Append(partition.AppendRequest{Records: data})
		}
		if a.flush(); i == 0 {
			a.trim(2)
		}
		c.must(a.dir.Checkpoint(t.Context()))
	}
	if _, err := a.ground.FS.Stat("/data/t-0/00000000000000000001.window"); err != nil {
		t.Error(err)
	}
}
