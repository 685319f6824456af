package api_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// idle creates the topic "idle" with the given number of partitions, replicated on brokers 1 and 2.
func (c *cluster) idle(partitions int) kafka.TopicID {
	t := controller.NewTopic{Name: "idle", Partitions: controller.Default, ReplicationFactor: controller.Default}
	for i := range partitions {
		t.Assignments = append(t.Assignments, controller.Assignment{Partition: kafka.PartitionIndex(i), Brokers: []kafka.BrokerID{1, 2}})
	}
	return c.decide(controller.CreateTopics{Topics: []controller.NewTopic{t}}).Topics[0].ID
}

// reads returns the total number of partition reads on this broker.
func (c *cluster) reads() (n int64) {
	for _, p := range c.broker.Partitions() {
		n += p.Counts().Reads
	}
	return n
}

// everything builds a Fetch request that opens a session for the busy partition and `partitions` idle ones.
func everything(busy, idle kafka.TopicID, partitions int) wire.FetchRequest {
	q := wire.NewFetchRequest()
	q.MaxWaitMillis, q.MinBytes, q.SessionEpoch = 0, 1, 0
	for id, n := range map[kafka.TopicID]int{busy: 1, idle: partitions} {
		t := wire.FetchRequestTopic{TopicID: id}
		for i := range n {
			p := wire.NewFetchRequestTopicPartition()
			p.Partition, p.PartitionMaxBytes = int32(i), 1<<20
			t.Partitions = append(t.Partitions, p)
		}
		q.Topics = append(q.Topics, t)
	}
	return q
}

// A follower and a consumer fetch one busy partition in sessions that also hold idle partitions. The number of
// partition reads must not depend on the number of idle partitions.
func TestFetch_CostsWhatHasChanged(t *testing.T) {
	counts := map[int]int64{}
	for _, partitions := range []int{10, 1000} {
		bubble(t, func(t *testing.T) {
			c := threeBrokers(t)
			busy, idle := c.topic("t", 1, 2), c.idle(partitions)
			two, report, client, consumer := c.follower(2), c.follower(2), c.client(), c.visit()
			q := everything(busy, idle, partitions)
			q.ReplicaState.ID, q.ReplicaState.Epoch = 2, int64(two.epoch)
			for i := range q.Topics {
				for k := range q.Topics[i].Partitions {
					q.Topics[i].Partitions[k].CurrentLeaderEpoch = 0
				}
			}
			var out wire.FetchResponse
			if !two.sayAt(18, &q, &out) || out.ErrorCode != 0 || out.SessionID == 0 {
				t.Fatalf("the follower gets no session: %d", out.ErrorCode)
			}
			two.session, two.next = out.SessionID, 1
			q = everything(busy, idle, partitions)
			if !consumer.sayAt(18, &q, &out) || out.ErrorCode != 0 || out.SessionID == 0 {
				t.Fatalf("the consumer gets no session: %d", out.ErrorCode)
			}
			read := follower{visitor: consumer, id: -1, epoch: -1, session: out.SessionID, next: 1, leader: -1}
			before := c.reads()
			for end := range int64(10) {
				client.send(produceTo(9, -1, "t", one("a")))
				if _, p := two.fetch(busy, end); len(p.RecordBatches) == 0 {
					t.Fatalf("the follower gets nothing at %d", end)
				}
				if code := report.durable(busy, end+1); code != 0 {
					t.Fatal(code)
				}
				p, err := client.answer(produceTo(9, -1, "t", nil))
				if err != nil || p.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode != 0 {
					t.Fatal(err)
				}
				if _, p := two.fetch(busy, end+1); p.HighWatermark != end+1 {
					t.Fatalf("the follower hears of high watermark %d, want %d", p.HighWatermark, end+1)
				}
				if _, p := read.fetch(busy, end); len(p.RecordBatches) == 0 {
					t.Fatalf("the consumer gets nothing at %d", end)
				}
			}
			began := time.Now()
			if _, p := read.fetch(busy, 10); p.HighWatermark > 0 || time.Since(began) != 10*time.Second {
				t.Errorf("after %s the consumer is told %+v", time.Since(began), p)
			}
			counts[partitions] = c.reads() - before
		})
	}
	t.Logf("reads for 10 records: %v", counts)
	if counts[1000] > counts[10]+10 { // A waiting fetch may be woken once or twice per record.
		t.Errorf("reads for 10 records, by the number of idle partitions: %v", counts)
	}
}

// The log start offset advances without a notification, as a bug might cause. The consumer's fetch session must
// discover the change on its own, and the broker must count the missed notification.
func TestFetch_FindsWhatNobodyTold(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		id := c.topic("t", 1)
		consumer := follower{visitor: c.visit(), id: -1, epoch: -1, leader: -1}
		ask[*kmsg.ProduceResponse](c.client(), produceTo(9, -1, "t", one("a")))
		consumer.fetch(id, 0)
		consumer.fetch(id, 1) // this fetch waits for 10 s
		if err := c.broker.Partitions()[0].Log().SetStart(1); err != nil {
			t.Fatal(err)
		}
		if _, p := consumer.fetch(id, -1); p.LogStartOffset != 1 {
			t.Errorf("the consumer hears %+v, want the new start of the log", p)
		}
		if n := c.api.Stats().Unheard.Load(); n != 0 {
			t.Errorf("%d faults, and it could still be told", n)
		}
		consumer.fetch(id, -1)
		if n := c.api.Stats().Unheard.Load(); n != 1 {
			t.Errorf("%d faults are counted, want 1", n)
		}
	})
}

// An idle fetch session must report changes other than new records in its next response. An error is repeated in
// the following response; other changes are reported once.
func TestFetch_AnIdleSessionHearsOfChanges(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		boss, ann := l.as("boss"), l.as("ann")
		defer boss.c.Close()
		defer ann.c.Close()
		boss.createTopic("t", 1)
		ask[*kmsg.ProduceResponse](boss, produceTo(9, -1, "t", one("a")))
		id, epoch := int32(0), int32(0)
		fetch := func(change func(*kmsg.FetchRequest)) *kmsg.FetchResponse {
			q := fetchFrom(1, change)
			q.SessionID, q.SessionEpoch, q.MaxWaitMillis = id, epoch, 0
			if epoch++; epoch > 1 && change == nil {
				q.Topics = nil
			}
			return ask[*kmsg.FetchResponse](ann, q)
		}
		id = fetch(nil).SessionID
		remove := kmsg.NewPtrDeleteRecordsRequest()
		remove.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}
		for _, x := range []struct {
			what string
			do   func()
			want kafka.ErrorCode
		}{
			{"rules are enforced", func() { boss.setSecurity("enforce") }, kafka.ErrTopicAuthorizationFailed},
			{"a rule lets ann in", func() { grant(boss, "User:ann", "*", []aclGrant{onTopic(mayRead, "t")}) }, kafka.ErrNone},
			{"records are deleted", func() { ask[*kmsg.DeleteRecordsResponse](boss, remove) }, kafka.ErrNone},
			{"the topic is deleted", func() { boss.deleteTopic("t") }, kafka.ErrUnknownTopicOrPartition},
			{"it is there again", func() { boss.createTopic("t", 1) }, kafka.ErrOffsetOutOfRange},
		} {
			x.do()
			for again := range 2 {
				p := fetch(nil)
				told := len(p.Topics) == 1
				if told != (again == 0 || x.want != kafka.ErrNone) || told && p.Topics[0].Partitions[0].ErrorCode != int16(x.want) {
					t.Errorf("%s, fetch %d: %+v, want %v", x.what, again+1, p.Topics, x.want)
				}
			}
		}
	})
}

// Two partitions have one record each, and a response has room for only one. The next incremental fetch updates
// only the first partition, and must return the other's record.
func TestFetch_ComesBackToWhatFoundNoRoom(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := threeBrokers(t)
		first, second, consumer := c.topic("t", 1), c.topic("u", 1), c.visit()
		for _, topic := range []string{"t", "u"} {
			ask[*kmsg.ProduceResponse](c.client(), produceTo(9, -1, topic, one("a")))
		}
		q := everything(first, second, 1)
		q.MaxBytes = 1
		for _, want := range []kafka.TopicID{q.Topics[0].TopicID, q.Topics[1].TopicID} {
			var out wire.FetchResponse
			if !consumer.sayAt(18, &q, &out) || len(out.Topics) == 0 || out.Topics[0].TopicID != want ||
				len(out.Topics[0].Partitions[0].RecordBatches) == 0 {
				t.Fatalf("fetch %d: %+v, want the record of %s", q.SessionEpoch, out, want)
			}
			q.SessionID, q.SessionEpoch, q.Topics = out.SessionID, 1, q.Topics[:1]
			q.Topics[0].Partitions[0].FetchOffset = 1
		}
	})
}
