package clients_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// producerRig is a cluster whose producer state limit fits 50 short-lived producers in the topic "t".
type producerRig struct{ *fixture.TxnCluster }

const oneProducerBytes = 152

func withProducerRig(t *testing.T, brokers int, test func(c producerRig)) {
	brokertest.Bubble(t, func(t *testing.T) {
		c := producerRig{fixture.NewTxnCluster(t, 2, brokers, "producer.state.max.bytes", "7600")}
		c.AdminListeners = true
		c.Start()
		c.CreateTopic(c.Admin, "t", 1, int16(brokers))
		test(c)
	})
}

func (c producerRig) initProducer(transactionalID *string) (int64, kafka.ErrorCode) {
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis = transactionalID, 60_000
	answer, err := c.Admin.Broker(int(c.Brokers[0].ID)).Request(c.T.Context(), q)
	if err != nil {
		c.T.Fatal(err)
	}
	granted := answer.(*kmsg.InitProducerIDResponse)
	return granted.ProducerID, kafka.ErrorCode(granted.ErrorCode)
}

// write sends the first batch of the producer `id`, and returns the batch's offset.
func (c producerRig) write(id int64) int64 {
	c.T.Helper()
	m, err := brokertest.Metadata(c.Admin, "t")
	if err != nil {
		c.T.Fatal(err)
	}
	b := record.NewBuilder(record.Options{Producer: &record.Producer{ID: kafka.ProducerID(id)}})
	b.Append(0, nil, nil)
	batch, _ := b.Build(nil) // Build cannot fail without compression
	q := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", TopicID: m.Topics["t"].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
	answer, err := c.Admin.Broker(int(m.Topics["t"].Partitions[0].Leader)).Request(c.T.Context(), q)
	if err != nil {
		c.T.Fatal(err)
	}
	p := answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		c.T.Fatalf("producer %d: %s", id, kafka.ErrorCode(p.ErrorCode))
	}
	return p.BaseOffset
}

// fill creates producers that write once each until the broker refuses a new producer, and returns their ids.
func (c producerRig) fill() (ids []int64) {
	c.T.Helper()
	for len(ids) < 100 {
		id, code := c.initProducer(nil)
		if code == kafka.ErrCoordinatorLoadInProgress {
			return ids
		}
		c.write(id)
		ids = append(ids, id)
	}
	c.T.Fatal("no producer is refused")
	return nil
}

func (c producerRig) metric(b *brokertest.Broker, name string) int {
	return int(brokertest.ValueOf(b.MetricFamilies()["holdfast_producer_state_"+name].GetMetric()[0]))
}

func (c producerRig) wantRemembered(when string, producers int) {
	c.T.Helper()
	for _, b := range c.Brokers {
		if got := c.metric(b, "bytes"); got != producers*oneProducerBytes {
			c.T.Fatalf("%s, broker %d has %d bytes of producers, want %d producers", when, b.ID, got, producers)
		}
	}
}

func (c producerRig) warning() (found report.CheckStatus) {
	_, body := c.Brokers[0].Get("/v1/status")
	var s report.BrokerStatus
	if err := json.Unmarshal([]byte(body), &s); err != nil {
		c.T.Fatal(err)
	}
	for _, check := range s.Checks {
		if check.Name == "producer memory" {
			found = check
		}
	}
	return found
}

func TestProducerMemory_NewOnesWaitAndRecentOnesStay(t *testing.T) {
	withProducerRig(t, 3, func(c producerRig) {
		if w := c.warning(); w.Reason != "" {
			c.T.Errorf("without producers, health says %s", w.Reason)
		}
		ids := c.fill()
		if w := c.warning(); !w.Damage || !strings.Contains(w.Reason, "102 % of producer.state.max.bytes, most of all in topic t") {
			c.T.Errorf("health says %+v", w)
		}
		<-time.After(14 * time.Minute)
		c.wantRemembered("after 14 minutes", 51)
		if at := c.write(ids[0]); at != 0 {
			c.T.Errorf("a retry is stored again, at %d", at)
		}
		late := c.Client()
		defer late.Close()
		ctx, cancel := context.WithTimeout(c.T.Context(), 2*time.Minute)
		defer cancel()
		if err := late.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			c.T.Fatalf("a client does not wait for its id: %v", err)
		}
		<-time.After(10 * time.Second)
		c.wantRemembered("after 15 minutes", 1)
		if w, n := c.warning(), c.metric(c.Brokers[0], "forgotten_total"); w.Reason != "" || n != 51 {
			c.T.Errorf("%d producers are forgotten, and health says %q", n, w.Reason)
		}
	})
}

func TestProducerMemory_TheMostSilentGoFirst(t *testing.T) {
	withProducerRig(t, 1, func(c producerRig) {
		for id := range int64(30) {
			if c.write(id); id == 19 {
				<-time.After(time.Hour)
			}
		}
		<-time.After(20 * time.Minute)
		c.wantRemembered("while there is room", 30)
		if w := c.warning(); w.Reason == "" || w.Damage {
			c.T.Errorf("above half of the bound, health says %+v", w)
		}
		for id := range int64(10) {
			c.write(30 + id)
		}
		<-time.After(10 * time.Second)
		c.wantRemembered("near the bound", 20)

		<-time.After(brokertest.Checkpointed)
		c.Brokers[0].Kill(1)
		c.StartAll()
		c.wantRemembered("after a start", 20)
	})
}

// At startup, a broker treats every loaded producer as recently active. The segments' append times must then
// correct that age.
func TestProducerMemory_AStartCountsWhatItLoads(t *testing.T) {
	withProducerRig(t, 1, func(c producerRig) {
		c.fill()
		<-time.After(10 * time.Minute)
		c.StopAll()
		c.StartAll()
		<-time.After(4 * time.Minute)
		if _, code := c.initProducer(nil); code != kafka.ErrCoordinatorLoadInProgress {
			c.T.Errorf("after a start above the bound, a new producer gets %s", code)
		}
		c.wantRemembered("14 minutes after the writes", 51)
		<-time.After(70 * time.Second)
		c.wantRemembered("15 minutes after the writes", 0)
	})
}

func TestProducerMemory_ASmallContainerLowersTheDefault(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		c := producerRig{fixture.NewTxnCluster(t, 2, 1)}
		c.AdminListeners = true
		c.Start()
		c.CreateTopic(c.Admin, "t", 1, 1)
		id, _ := c.initProducer(nil)
		c.write(id)
		for _, step := range []struct {
			memory int64
			set    string
			want   int
		}{{0, "", 160 << 20}, {1 << 30, "", 160 << 20}, {192 << 20, "", 32 << 20}, {192 << 20, "167772160", 160 << 20}} {
			b := c.Brokers[0]
			b.Memory = step.memory
			if step.set != "" {
				b.Settings = append(b.Settings, brokertest.Setting("producer.state.max.bytes", step.set))
			}
			c.StopAll()
			c.StartAll()
			if got := c.metric(b, "max_bytes"); got != step.want {
				t.Errorf("with %d bytes of memory and the setting %q, the limit is %d, want %d", step.memory, step.set, got, step.want)
			}
			if at := c.write(id); at != 0 {
				t.Errorf("with %d bytes of memory, a retry is stored again, at %d", step.memory, at)
			}
		}
	})
}

func TestProducerMemory_TransactionsEnd(t *testing.T) {
	withProducerRig(t, 1, func(c producerRig) {
		longTimeout := kgo.TransactionTimeout(time.Minute)
		ending, fenced := c.Producer("ending", longTimeout), c.Producer("fenced", longTimeout)
		ending.Open("kept", "t")
		fenced.Open("aborted", "t")
		c.fill()
		if _, code := c.initProducer(new("another")); code != kafka.ErrCoordinatorLoadInProgress {
			c.T.Errorf("a new transactional id gets %s", code)
		}
		if _, code := c.initProducer(new("fenced")); code != kafka.ErrNone {
			c.T.Errorf("an id that exists gets %s", code)
		}
		ending.MustEnd(kgo.TryCommit)
		polling.Within(10*time.Second).Until(c.T, "both transactions end", func() bool {
			stable, high := c.Ends("t")
			return stable == high
		})
	})
}

func TestProducerMemory_HealthSaysHowToFreeThatOfADeletedTopic(t *testing.T) {
	withProducerRig(t, 3, func(c producerRig) {
		c.fill()
		cl := c.Client()
		defer cl.Close()
		if _, err := kadm.NewClient(cl).DeleteTopic(c.T.Context(), "t"); err != nil {
			c.T.Fatal(err)
		}
		<-time.After(10 * time.Second)
		if w := c.warning(); !strings.Contains(w.Reason, "in topic t, which is deleted (`holdfast topic purge t`") {
			c.T.Errorf("health says %+v", w)
		}
	})
}
