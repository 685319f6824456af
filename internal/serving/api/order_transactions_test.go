package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// backToBack holds request sequences that a client pipelines while the markers of its previous commit are being
// written. The last request of each sequence ends the transaction that the others began.
var backToBack = map[string]func(d dialogue, p producer) []kmsg.Request{
	"partitions, abort": func(d dialogue, p producer) []kmsg.Request {
		return []kmsg.Request{addPartitions(3, d.id, p, "paid"), endTxn(3, d.id, p, false)}
	},
	"partitions, batch, commit": func(d dialogue, p producer) []kmsg.Request {
		return []kmsg.Request{addPartitions(3, d.id, p, "paid"), d.write(11, p, 0), endTxn(3, d.id, p, true)}
	},
	"group, offsets, commit": func(d dialogue, p producer) []kmsg.Request {
		return []kmsg.Request{&kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: d.id, ProducerID: p.id, ProducerEpoch: p.epoch,
			Group: "g"}, offsetsIn(3, d.id, p), endTxn(3, d.id, p, true)}
	},
	"offsets that add their group, commit": func(d dialogue, p producer) []kmsg.Request {
		return []kmsg.Request{offsetsIn(5, d.id, p), endTxn(5, d.id, p, true)}
	},
	"a batch that adds its partition, abort": func(d dialogue, p producer) []kmsg.Request {
		return []kmsg.Request{d.write(12, p, 0), endTxn(5, d.id, p, false)}
	},
	"a batch that adds its partition, a new producer": func(d dialogue, p producer) []kmsg.Request {
		return []kmsg.Request{d.write(12, p, 0), initTxn(5, d.id, producer{-1, -1}, 60_000)}
	},
	"a new epoch, its batch, commit": func(d dialogue, p producer) []kmsg.Request {
		next := producer{p.id, p.epoch + 1}
		return []kmsg.Request{initTxn(5, d.id, p, 60_000), d.write(12, next, 0), endTxn(5, d.id, next, true)}
	},
	"a new epoch, its partitions, abort": func(d dialogue, p producer) []kmsg.Request {
		next := producer{p.id, p.epoch + 1}
		return []kmsg.Request{initTxn(5, d.id, p, 60_000), addPartitions(3, d.id, next, "paid"), endTxn(3, d.id, next, false)}
	},
}

func offsetsIn(version int16, id string, p producer) kmsg.Request {
	return &kmsg.TxnOffsetCommitRequest{Version: version, TransactionalID: id, ProducerID: p.id, ProducerEpoch: p.epoch, Group: "g",
		Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "paid",
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}}}
}

func codeOfStep(answer kmsg.Response) kafka.ErrorCode {
	switch p := answer.(type) {
	case *kmsg.ProduceResponse:
		return codes(p)[0]
	case *kmsg.InitProducerIDResponse:
		return kafka.ErrorCode(p.ErrorCode)
	case *kmsg.AddPartitionsToTxnResponse:
		return kafka.ErrorCode(p.Topics[0].Partitions[0].ErrorCode)
	case *kmsg.AddOffsetsToTxnResponse:
		return kafka.ErrorCode(p.ErrorCode)
	case *kmsg.TxnOffsetCommitResponse:
		return kafka.ErrorCode(p.Topics[0].Partitions[0].ErrorCode)
	}
	return kafka.ErrorCode(answer.(*kmsg.EndTxnResponse).ErrorCode)
}

func TestOrder_RequestsOfATransaction(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, fewCoordinators)
		t.Cleanup(l.stop)
		c := l.dialUntilEnd()
		c.createTopic("paid", 1)
		ask[kmsg.Response](c, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"})
		<-time.After(time.Second) // wait for the group coordinator to load
		l.slowSyncs(5 * time.Millisecond)
		for name, requests := range backToBack {
			d, p := dialogue{id: name}, c.firstEpoch(name)
			for _, q := range []kmsg.Request{addPartitions(3, name, p, "paid"), endTxn(3, name, p, true)} {
				if code := codeOfStep(ask[kmsg.Response](c, q)); code != kafka.ErrNone {
					t.Fatalf("%s: the transaction before: %v", name, code)
				}
			}
			for i, answer := range c.pipeline(requests(d, p)...) {
				if code := codeOfStep(answer); code != kafka.ErrNone {
					t.Errorf("%s: request %d: %v", name, i, code)
				}
			}
			<-time.After(time.Second)
			if state := ask[*kmsg.DescribeTransactionsResponse](c, d.describe()).TransactionStates[0].State; state == "Ongoing" {
				t.Errorf("%s: a transaction stays open", name)
			}
		}
	})
}

// Two pipelined InitProducerId requests for a new transactional id must get epochs 0 and 1, although the broker
// retries the first one internally with a fresh producer id.
func TestOrder_TwoProducersTakeANewID(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t, fewCoordinators)
		t.Cleanup(l.stop)
		c := l.dialUntilEnd()
		c.firstEpoch("x")
		l.slowSyncs(5 * time.Millisecond)
		for n := range 20 {
			q := initTxn(5, strings.Repeat("y", n+1), producer{-1, -1}, 60_000)
			for i, answer := range c.pipeline(q, q) {
				if p := answer.(*kmsg.InitProducerIDResponse); p.ErrorCode != 0 || int(p.ProducerEpoch) != i {
					t.Fatalf("request %d: %+v", i, p)
				}
			}
		}
	})
}
