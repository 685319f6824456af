package brokers_test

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
)

// startEvictingRig starts three brokers with the tiered topic "orders" on the first two.
func startEvictingRig(t *testing.T) archiveRig {
	v := startTieredRig(t, 3, "log.retention.check.interval.ms", "1000")
	v.createOn(v.admin, "orders", 1, "1", 1, 2)
	for _, setting := range [][2]string{{"retention.ms", "-1"}, {"file.delete.delay.ms", "0"}, {config.LocalRetentionMsKey, "1000"},
		{config.RemoteStorageKey, "true"}} {
		v.setTopic("orders", setting[0], setting[1])
	}
	v.awaitTiered("orders")
	return v
}

// evictOrders writes the records [from, to) of "orders", and waits until both replicas have evicted them.
func (v archiveRig) evictOrders(from, to int) {
	v.t.Helper()
	v.produce(v.admin, "orders", 0, from, to)
	v.makeEvictable("orders", 0, kafka.Offset(to))
	v.awaitOnlySegment(to, v.boxes[:2]...)
}

func (v archiveRig) awaitOnlySegment(base int, on ...*box) {
	v.t.Helper()
	for _, b := range on {
		v.eventually(fmt.Sprintf("%s has only the segment at offset %d", b.host, base), func() bool {
			return slices.Equal(b.files("orders-0", ".log"), []string{fmt.Sprintf("orders-0/%020d.log", base)})
		})
	}
}

func (v archiveRig) wantOrders(from, to int) {
	v.t.Helper()
	v.eventually(fmt.Sprint("orders starts at offset ", from), func() bool { return v.startOf("orders") == int64(from) })
	for i, r := range v.readAll("orders", 0, to-from) {
		if r.Offset != int64(from+i) || string(r.Value) != strconv.Itoa(from+i) {
			v.t.Fatalf("offset %d has %q, want offset %d", r.Offset, r.Value, from+i)
		}
	}
}

func TestTiering_ANewReplicaServesEvictedRecordsAndKnowsTheirProducers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startEvictingRig(t)
		v.setTopic("orders", config.GroupsKey, "absent")
		v.evictOrders(0, 5)
		v.move(kadm.NewClient(v.admin), "orders", 3)
		v.eventually("broker 3 leads", func() bool { return v.leader(v.admin, "orders", 0) == v.boxes[2] })
		v.awaitOnlySegment(5, v.boxes[2])
		v.wantOrders(0, 5)
		q := kmsg.NewPtrDescribeProducersRequest()
		q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
		v.eventually("broker 3 knows the producer", func() bool {
			known := request[*kmsg.DescribeProducersResponse](t, v.admin, q).Topics[0].Partitions[0].ActiveProducers
			return len(known) == 1 && known[0].LastSequence == 4
		})
	})
}

func TestTiering_EvictedRecordsAreDeletedByTrimsAndRetention(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startEvictingRig(t)
		v.evictOrders(0, 5)
		<-time.After(2 * time.Minute)
		young := time.Now()
		v.evictOrders(5, 10)
		v.evictOrders(10, 15)
		v.mustTrim("orders", 2)
		v.wantOrders(2, 15)

		v.setTopic("orders", "retention.ms", fmt.Sprint((time.Since(young) + time.Minute).Milliseconds()))
		v.wantOrders(5, 15)
		v.setTopic("orders", "retention.ms", "-1")

		v.setTopic("orders", "retention.bytes", "1") // The newest chunk stays, because the rest would be smaller than the limit.
		v.wantOrders(10, 15)
		v.setTopic("orders", "retention.bytes", "-1")

		v.setTopic("orders", config.RemoteStorageKey, "false")
		v.produce(v.admin, "orders", 0, 15, 17)
		<-time.After(10 * time.Second)
		v.wantOrders(10, 17)
		v.setTopic("orders", config.RemoteDeleteKey, "true")
		v.wantOrders(15, 17)
		v.eventually("the partition is not tiered", func() bool { return v.tier("orders", 0) == nil })
		v.wantOrders(15, 17)
	})
}
