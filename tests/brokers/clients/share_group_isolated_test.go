package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A fetch that woke itself for records which it may not get would keep the clock of the test from advancing.
func TestIsolated_AWaitingShareFetchDoesNotSpin(t *testing.T) {
	withShareRig(t, 3, nil, func(y fixture.ShareCluster) {
		y.Fill(1)
		holder, waiter := y.JoinConsumer("a"), y.JoinConsumer("b")
		holder.WaitsFor("0-0x1")
		waiter.Gets(1, "")
		y.Fill(1)
		defer cutOff(y.Cluster, y.Leader(y.Admin, "jobs", 0))()
		awaitIsolation()
		brokertest.RoundTrip[*kmsg.ShareFetchResponse](waiter.Conn, waiter.FetchRequest(1))

		q := waiter.FetchRequest(1) // The client knows the error, so this fetch waits.
		q.MinBytes, q.MaxWaitMillis = 1, 3000
		waiter.Conn.Send(q)
		<-time.After(1500 * time.Millisecond)
		holder.Conn.Close() // This releases its record.
		answer := brokertest.MustReceive[*kmsg.ShareFetchResponse](waiter.Conn, q, time.Minute)
		brokertest.WantCode(y.T, "the fetch", kafka.ErrorCode(answer.Topics[0].Partitions[0].ErrorCode), kafka.ErrNotLeaderOrFollower)
	})
}
