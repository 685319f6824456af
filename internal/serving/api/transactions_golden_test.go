package api_test

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// fewCoordinators gives __transaction_state only two partitions.
var fewCoordinators = config.Setting{Key: "transaction.state.log.num.partitions", Value: "2"}

// Runs two transactional producers through a script, and compares the responses with those recorded from Apache
// Kafka 4.3.
func TestTransactionsAreKafkas(t *testing.T) {
	path := goldenPath("26_transactions")
	if *recordFrom != "" {
		nc, err := net.Dial("tcp", *recordFrom)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(converse(&conn{t: t, c: nc, client: "test"})), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	bubble(t, func(t *testing.T) {
		l := startLive(t, fewCoordinators)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		got, kafkas := strings.Split(converse(c), "\n"), strings.Split(string(want), "\n")
		if len(got) != len(kafkas) {
			t.Fatalf("%d steps, and Kafka was asked %d", len(got), len(kafkas))
		}
		for i := range got {
			if got[i] != kafkas[i] {
				t.Errorf("%s\nKafka: %s", got[i], kafkas[i])
			}
		}
	})
}

// dialogue records the responses to the requests of one transactional id.
type dialogue struct {
	c   *conn
	id  string
	out *strings.Builder
}

func converse(c *conn) string {
	c.createTopic("paid", 1)
	for !c.knows("paid") { // Kafka responds before its brokers know the topic.
	}
	out := new(strings.Builder)
	dialogue{c, "one", out}.inVersion1()
	dialogue{c, "two", out}.inVersion2()
	return out.String()
}

func (d dialogue) inVersion1() {
	p, nobody := d.c.firstEpoch(d.id), producer{-1, -1}
	next, stranger := producer{p.id, p.epoch + 1}, producer{id: strangeProducer}
	d.step("no timeout", initTxn(4, d.id, nobody, 0))
	d.step("a timeout above the maximum", initTxn(4, d.id, nobody, 900_001))
	d.step("an id without an epoch", initTxn(4, d.id, producer{p.id, -1}, 60_000))
	d.step("commit nothing", endTxn(3, d.id, p, true))
	d.step("abort nothing", endTxn(3, d.id, p, false))
	d.step("write before adding", d.write(10, p, 0))
	d.step("write before adding in version 11", d.write(11, p, 0))
	d.step("add a topic that does not exist", addPartitions(3, d.id, p, "paid", "nothing"))
	d.step("add an internal topic", addPartitions(3, d.id, p, kafka.TransactionsTopic))
	d.step("add with a later epoch in version 1", addPartitions(1, d.id, next, "paid"))
	d.step("add with a later epoch", addPartitions(3, d.id, next, "paid"))
	d.step("add as another producer", addPartitions(3, d.id, stranger, "paid"))
	d.step("add", addPartitions(3, d.id, p, "paid"))
	d.step("write", d.write(11, p, 0))
	d.step("write the same again", d.write(11, p, 0))
	d.step("write behind a gap", d.write(11, p, 5))
	d.step("describe", d.describe())
	d.step("commit", endTxn(3, d.id, p, true))
	d.step("commit again", endTxn(3, d.id, p, true))
	d.step("abort what is committed", endTxn(3, d.id, p, false))
	d.step("write after the commit", d.write(11, p, 1))
	d.step("describe the commit", d.describe())
	d.step("a new producer", initTxn(4, d.id, nobody, 60_000))
	d.step("the old one adds", addPartitions(3, d.id, p, "paid"))
	d.step("the old one commits in version 1", endTxn(1, d.id, p, true))
	d.step("the old one commits", endTxn(2, d.id, p, true))
	d.step("the old one asks for an epoch in version 3", initTxn(3, d.id, p, 60_000))
	d.step("the old one asks for an epoch", initTxn(4, d.id, p, 60_000))
	d.step("the new one asks for an epoch", initTxn(4, d.id, next, 60_000))
	d.step("it asks again", initTxn(4, d.id, next, 60_000))
}

func (d dialogue) inVersion2() {
	id := d.c.firstEpoch(d.id).id
	at := func(epoch int16) producer { return producer{id, epoch} }
	d.step("commit nothing", endTxn(5, d.id, at(0), true))
	d.step("write", d.write(12, at(0), 0))
	d.step("describe", d.describe())
	d.step("commit", endTxn(5, d.id, at(0), true))
	d.step("commit again", endTxn(5, d.id, at(0), true))
	d.step("abort what is committed", endTxn(5, d.id, at(0), false))
	d.step("write with the old epoch", d.write(12, at(0), 1))
	d.step("abort nothing", endTxn(5, d.id, at(1), false))
	d.step("abort nothing again", endTxn(5, d.id, at(1), false))
	d.step("commit with an old epoch", endTxn(5, d.id, at(0), true))
	d.step("begin behind a gap", d.write(12, at(2), 5))
	d.step("write the next", d.write(12, at(2), 0))
	d.step("abort", endTxn(5, d.id, at(2), false))
	d.step("describe the abort", d.describe())
}

func (d dialogue) describe() kmsg.Request {
	return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{d.id}}
}

func (d dialogue) write(version int16, p producer, sequence int32) kmsg.Request {
	by := record.Producer{ID: kafka.ProducerID(p.id), Epoch: kafka.ProducerEpoch(p.epoch), BaseSequence: kafka.Sequence(sequence)}
	b := record.NewBuilder(record.Options{Transactional: true, Producer: &by})
	b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("x"))
	records, _ := b.Build(nil) // cannot fail without compression
	q := produceTo(version, -1, "paid", map[int32][]byte{0: records})
	q.TransactionID = &d.id
	return q
}

func (d dialogue) step(name string, q kmsg.Request) {
	<-time.After(300 * time.Millisecond) // Kafka responds to EndTxn before the markers are written.
	var answer string
	switch p := ask[kmsg.Response](d.c, q).(type) {
	case *kmsg.InitProducerIDResponse:
		answer = fmt.Sprint(kafka.ErrorCode(p.ErrorCode), ", epoch ", p.ProducerEpoch)
	case *kmsg.EndTxnResponse:
		answer = fmt.Sprint(kafka.ErrorCode(p.ErrorCode), ", epoch ", p.ProducerEpoch)
	case *kmsg.ProduceResponse:
		x := p.Topics[0].Partitions[0]
		answer = fmt.Sprint(kafka.ErrorCode(x.ErrorCode), ", offset ", x.BaseOffset)
	case *kmsg.AddPartitionsToTxnResponse:
		codes := map[string]kafka.ErrorCode{}
		for _, t := range p.Topics {
			codes[t.Topic] = kafka.ErrorCode(t.Partitions[0].ErrorCode)
		}
		answer = fmt.Sprint(codes)
	case *kmsg.DescribeTransactionsResponse:
		x := p.TransactionStates[0]
		answer = fmt.Sprintf("%s, epoch %d, timeout %d, %d topics", x.State, x.ProducerEpoch, x.TimeoutMillis, len(x.Topics))
	}
	fmt.Fprintf(d.out, "%s, %s: %s\n", d.id, name, answer)
}
