package backups_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// startEvictingRig starts three brokers with the tiered topic "orders" on the first two.
func startEvictingRig(t *testing.T) fixture.ArchiveCluster {
	v := startTieredRig(t, 3, "log.retention.check.interval.ms", "1000")
	v.CreateOn(v.Admin, "orders", 1, "1", 1, 2)
	for _, setting := range [][2]string{{"retention.ms", "-1"}, {"file.delete.delay.ms", "0"}, {config.LocalRetentionMsKey, "1000"},
		{config.RemoteStorageKey, "true"}} {
		v.SetTopic("orders", setting[0], setting[1])
	}
	awaitTiered(v, "orders")
	return v
}

// evictOrders writes the records [from, to) of "orders", and waits until both replicas have evicted them.
func evictOrders(v fixture.ArchiveCluster, from, to int) {
	v.T.Helper()
	v.Produce(v.Admin, "orders", 0, from, to)
	v.MakeEvictable("orders", 0, kafka.Offset(to))
	awaitOnlySegment(v, to, v.Brokers[:2]...)
}

func awaitOnlySegment(v fixture.ArchiveCluster, base int, on ...*brokertest.Broker) {
	v.T.Helper()
	for _, b := range on {
		v.Await(fmt.Sprintf("%s has only the segment at offset %d", b.Host, base), func() bool {
			return slices.Equal(b.Files("orders-0", ".log"), []string{fmt.Sprintf("orders-0/%020d.log", base)})
		})
	}
}

func wantOrders(v fixture.ArchiveCluster, from, to int) {
	v.T.Helper()
	v.Await(fmt.Sprint("orders starts at offset ", from), func() bool { return startOf(v, "orders") == int64(from) })
	for i, r := range v.ReadAll("orders", 0, to-from) {
		if r.Offset != int64(from+i) || string(r.Value) != strconv.Itoa(from+i) {
			v.T.Fatalf("offset %d has %q, want offset %d", r.Offset, r.Value, from+i)
		}
	}
}

func TestTiering_ANewReplicaServesEvictedRecordsAndKnowsTheirProducers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startEvictingRig(t)
		v.SetTopic("orders", config.GroupsKey, "absent")
		evictOrders(v, 0, 5)
		v.Reassign(kadm.NewClient(v.Admin), "orders", 3)
		v.Await("broker 3 leads", func() bool { return v.Leader(v.Admin, "orders", 0) == v.Brokers[2] })
		awaitOnlySegment(v, 5, v.Brokers[2])
		wantOrders(v, 0, 5)
		q := kmsg.NewPtrDescribeProducersRequest()
		q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
		v.Await("broker 3 knows the producer", func() bool {
			known := brokertest.Request[*kmsg.DescribeProducersResponse](t, v.Admin, q).Topics[0].Partitions[0].ActiveProducers
			return len(known) == 1 && known[0].LastSequence == 4
		})
	})
}

func TestTiering_EvictedRecordsAreDeletedByTrimsAndRetention(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startEvictingRig(t)
		evictOrders(v, 0, 5)
		<-time.After(2 * time.Minute)
		young := time.Now()
		evictOrders(v, 5, 10)
		evictOrders(v, 10, 15)
		v.MustTrim("orders", 2)
		wantOrders(v, 2, 15)

		v.SetTopic("orders", "retention.ms", fmt.Sprint((time.Since(young) + time.Minute).Milliseconds()))
		wantOrders(v, 5, 15)
		v.SetTopic("orders", "retention.ms", "-1")

		v.SetTopic("orders", "retention.bytes", "1") // The newest chunk stays, because the rest would be smaller than the limit.
		wantOrders(v, 10, 15)
		v.SetTopic("orders", "retention.bytes", "-1")

		v.SetTopic("orders", config.RemoteStorageKey, "false")
		v.Produce(v.Admin, "orders", 0, 15, 17)
		<-time.After(10 * time.Second)
		wantOrders(v, 10, 17)
		v.SetTopic("orders", config.RemoteDeleteKey, "true")
		wantOrders(v, 15, 17)
		v.Await("the partition is not tiered", func() bool { return v.Tier("orders", 0) == nil })
		wantOrders(v, 15, 17)
	})
}
