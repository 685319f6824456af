package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// Another principal with Write on the topic must not be able to write with a producer's id and epoch. It can
// continue only with a new epoch.
func TestProducer_NobodyElseWritesInItsEpoch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		boss := l.as("boss")
		defer boss.c.Close()
		boss.createTopic("t", 1)
		for _, user := range []string{"ann", "bob"} {
			grant(boss, "User:"+user, "*", []aclGrant{onTopic(mayWrite, "t")})
		}
		boss.setSecurity("enforce")
		ann, bob := &idempotent{conn: l.as("ann")}, &idempotent{conn: l.as("bob")}
		defer ann.c.Close()
		defer bob.c.Close()
		ann.id = ask[*kmsg.InitProducerIDResponse](ann.conn, at(kmsg.NewPtrInitProducerIDRequest(), 4)).ProducerID
		bob.id = ann.id
		if code := ann.send("t", 0, 0); code != kafka.ErrNone {
			t.Fatal(code)
		}
		p := ask[*kmsg.ProduceResponse](bob.conn, bob.request("t", 0, 1)).Topics[0].Partitions[0]
		if kafka.ErrorCode(p.ErrorCode) != kafka.ErrUnknownProducerID || p.LogStartOffset != 0 {
			t.Errorf("a stranger in the epoch of another: %v, log start %d", kafka.ErrorCode(p.ErrorCode), p.LogStartOffset)
		}
		if code := ann.send("t", 0, 1); code != kafka.ErrNone {
			t.Errorf("the owner after that: %v", code)
		}
		if code := bob.send("t", 1, 0); code != kafka.ErrNone {
			t.Errorf("a new epoch: %v", code)
		}
	})
}
