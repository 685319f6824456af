package rig

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// A fake cluster in leader epoch 1 replies with end offset 5, although offset 9 was acknowledged.
func TestEnds_OnlyAReplacedLeaderIsExcused(t *testing.T) {
	for name, c := range map[string]struct {
		epoch             int32
		allows, isExcused bool
	}{
		"the current leader":                      {epoch: 1, allows: true},
		"a replaced leader":                       {epoch: 0, allows: true, isExcused: true},
		"a replaced leader where none is allowed": {epoch: 0},
	} {
		t.Run(name, func(t *testing.T) {
			load := &Load{ledger: NewLedger(), topics: []Topic{{Name: "t", Partitions: 1}}}
			load.ledger.Do(func(h *history.Checker) { h.Ack(h.Invoke(h.AddWriter(true), kafka.TopicPartition{Topic: "t"}), 9) })
			if c.allows {
				load.AllowOldEnds()
			}
			load.checkEnds(t.Context(), NewClient(t, startWithFallenEnd(t, c.epoch)))
			if report := load.ledger.Report(); strings.Contains(report.String(), "ends at 5") == c.isExcused {
				t.Errorf("want the reply excused: %v\n%s", c.isExcused, report)
			}
		})
	}
}

// startWithFallenEnd starts three fake brokers whose ListOffsets replies have the given leader epoch.
func startWithFallenEnd(t *testing.T, epoch int32) (addr string) {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	if err := fake.MoveTopicPartition("t", 0, (fake.LeaderFor("t", 0)+1)%3); err != nil {
		t.Fatal(err)
	}
	fake.ControlKey(kmsg.ListOffsets.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		response := kmsg.NewPtrListOffsetsResponse()
		response.Version = request.GetVersion()
		response.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t",
			Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 5, LeaderEpoch: epoch}}}}
		return response, nil, true
	})
	return strings.Join(fake.ListenAddrs(), ",")
}
