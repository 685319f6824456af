package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
)

// initProducer asks for a producer id.
func (c *conn) initProducer(version int16, change func(*kmsg.InitProducerIDRequest)) *kmsg.InitProducerIDResponse {
	c.t.Helper()
	q := kmsg.NewPtrInitProducerIDRequest()
	q.Version = version
	if change != nil {
		change(q)
	}
	return ask[*kmsg.InitProducerIDResponse](c, q)
}

// TestInitProducerID_NoIDIsGivenTwice: not by one block of ids after another, not to who
// has one already, and not after a stop or a power cut.
func TestInitProducerID_NoIDIsGivenTwice(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer func() { l.stop() }()
		given := make(map[int64]bool)
		take := func(n int) {
			t.Helper()
			c := l.dial()
			defer c.c.Close()
			for i := range n {
				p := c.initProducer(int16(i%6), func(q *kmsg.InitProducerIDRequest) {
					if i%2 == 1 { // counts from version 3 on
						q.ProducerID, q.ProducerEpoch = 0, 0
					}
				})
				if p.ErrorCode != 0 || p.ProducerID < 0 || p.ProducerEpoch != 0 || given[p.ProducerID] {
					t.Fatalf("after %d ids: %+v", len(given), p)
				}
				given[p.ProducerID] = true
			}
		}
		take(2100) // more than two blocks
		l.stop()
		l.start()
		take(10)
		l.powerCut()
		take(10)
	})
}

// TestInitProducerID_Refusals: an empty transactional id.
func TestInitProducerID_Refusals(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startLive(t)
		defer l.stop()
		c := l.dial()
		defer c.c.Close()
		for version := range int16(6) {
			p := c.initProducer(version, func(q *kmsg.InitProducerIDRequest) {
				q.TransactionalID, q.TransactionTimeoutMillis = new(""), 1000
			})
			if kafka.ErrorCode(p.ErrorCode) != kafka.ErrInvalidRequest || p.ProducerID != -1 || p.ProducerEpoch != -1 {
				t.Errorf("version %d: %+v, want INVALID_REQUEST and no id", version, p)
			}
		}
	})
}
