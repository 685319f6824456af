package errorcodes_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/polling"
)

func TestOffsetDelete_AsksForARetryUntilAllAreDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const partitions = 50
		c := startCluster(t)
		c.CreateTopic(c.client, "wide", partitions, 1)
		conn := c.Dial(c.first)
		defer conn.Close()
		group := strings.Repeat("g", 30_000) // With this name, the tombstones need two batches.
		var list []string
		for i := range int32(partitions) {
			q := brokertest.CommitRequest(8, group, "wide", 0)
			q.Topics[0].Partitions[0].Partition = i
			polling.Until(t, "the offset is committed", func() bool { return conn.Commit(q) == kafka.ErrNone })
			list = append(list, fmt.Sprintf("{'Partition': %d}", i))
		}
		q := request(kmsg.OffsetDelete, 0, `'Group': '`+group+`'`,
			`'Topics': [{'Topic': 'wide', 'Partitions': [`+strings.Join(list, ",")+`]}]`)
		for _, want := range []kafka.ErrorCode{kafka.ErrCoordinatorLoadInProgress, kafka.ErrNone} {
			got := brokertest.RoundTrip[*kmsg.OffsetDeleteResponse](conn, q)
			brokertest.WantCode(t, "OffsetDelete", kafka.ErrorCode(got.ErrorCode), want)
		}
		conn.WantOffset(group, "wide", -1)
	})
}

func TestAlterShareGroupOffsets_WaitsForALeader(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		c := startCluster(t)
		c.CreateOn(c.client, "jobs", 1, "1", 2)
		c.Must(c.Brokers[1].Stop())
		conn := c.Dial(c.first)
		defer conn.Close()
		q := request(kmsg.AlterShareGroupOffsets, 0, `'GroupID': 'stopped', 'Topics': [{'Topic': 'jobs', 'Partitions': [{}]}]`)
		conn.Send(q)
		wait(2)
		c.StartAll()
		got := brokertest.MustReceive[*kmsg.AlterShareGroupOffsetsResponse](conn, q, clientTimeout)
		if got.ErrorCode != 0 || got.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Errorf("the response has an error: %+v", got)
		}
	})
}

func TestSyncGroup_BacksOffWhileTheCoordinatorLacksMemory(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		c := startCluster(t)
		conn := c.Dial(c.first)
		defer conn.Close()
		q := brokertest.SyncRequest("late", brokertest.RoundTrip[*kmsg.JoinGroupResponse](conn, brokertest.JoinRequest("late", "")))
		large, code := make([]byte, 900<<10), kafka.ErrNone
		for i := 0; i < 200 && code == kafka.ErrNone; i++ {
			join := brokertest.JoinRequest(fmt.Sprint(i), "")
			join.Protocols[0].Metadata, join.SessionTimeoutMillis = large[:800<<10], 60_000
			code = kafka.ErrorCode(brokertest.RoundTrip[*kmsg.JoinGroupResponse](conn, join).ErrorCode)
		}
		// The limit may last for days, so the application of a new member has to learn of it.
		brokertest.WantCode(t, "JoinGroup", code, kafka.ErrGroupMaxSizeReached)
		q.GroupAssignment[0].MemberAssignment = large
		code = kafka.ErrorCode(brokertest.RoundTrip[*kmsg.SyncGroupResponse](conn, q).ErrorCode)
		brokertest.WantCode(t, "SyncGroup", code, kafka.ErrCoordinatorNotAvailable)
	})
}

func TestWriteTxnMarkers_IsRetriedIfNothingWasDone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		c := startCluster(t)
		c.Brokers[1].Kill(1)
		c.Brokers[2].Kill(1)
		conn := c.Dial(c.first)
		defer conn.Close()
		q := request(kmsg.WriteTxnMarkers, 1, `'Markers': [{`+byNumber+`}]`)
		got := brokertest.RoundTrip[*kmsg.WriteTxnMarkersResponse](conn, q).Markers[0].Topics[0].Partitions[0]
		brokertest.WantCode(t, "WriteTxnMarkers", kafka.ErrorCode(got.ErrorCode), kafka.ErrBrokerNotAvailable)
	})
}
