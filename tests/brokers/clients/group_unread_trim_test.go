package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// trimAtLate sends DeleteRecords for the first five records of "jobs" to their leader, and returns the log start
// offset in the response.
func (y staleRig) trimAtLate(force bool) (int64, kafka.ErrorCode) {
	l := y.Dial(y.late)
	defer l.Close()
	q := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 15_000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "jobs",
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 5}}}}}
	if force {
		q.UnknownTags.Set(wire.ForceTag, []byte{1})
	}
	l.Send(q)
	p := brokertest.MustReceive[*kmsg.DeleteRecordsResponse](l, q, time.Minute).Topics[0].Partitions[0]
	return p.LowWatermark, kafka.ErrorCode(p.ErrorCode)
}

func TestTrim_GoesByASettingThatItsLeaderHasNotHeardOf(t *testing.T) {
	for key, value := range map[string]string{config.GroupsKey: "billing", "cleanup.policy": "compact"} {
		t.Run(key, func(t *testing.T) {
			withStaleRig(t, "", func(y staleRig) {
				y.Fill(5)
				y.alterDelayed(kmsg.ConfigResourceTypeTopic, "jobs", key, value)
				_, code := y.trimAtLate(false)
				brokertest.WantCode(y.T, "the trim", code, kafka.ErrPolicyViolation)
			})
		})
	}
}

func TestTrim_WithoutAControllerOnlyByForce(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.Fill(5)
		defer y.withoutControllers()()
		_, code := y.trimAtLate(false)
		brokertest.WantCode(y.T, "the trim", code, kafka.ErrCoordinatorNotAvailable)
		if start, code := y.trimAtLate(true); start != 5 || code != kafka.ErrNone {
			y.T.Errorf("after a forced trim the log starts at %d: %v", start, code)
		}
	})
}

func TestUndelete_LosesNothingByADefaultThatWasLoweredMeanwhile(t *testing.T) {
	withShareRig(t, 1, nil, func(y fixture.ShareCluster) {
		must := y.Must
		y.SetTopic("jobs", "segment.ms", "1000")
		for range 3 {
			y.Fill(5)
			<-time.After(3 * time.Second)
		}
		listed, err := y.Kadm.ListTopics(y.T.Context(), "jobs")
		must(err)
		_, err = y.Kadm.DeleteTopic(y.T.Context(), "jobs")
		must(err)
		y.Alter(kmsg.ConfigResourceTypeBroker, "", "log.retention.bytes", "1")
		y.Alter(kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "1000")
		undeletion := ops.Undeletion{ID: kafka.TopicID(listed["jobs"].ID).String(), Name: "jobs"}
		answer, err := undeletion.Send(y.T.Context(), &ops.Conn{Client: y.Admin, Clock: y.World.Clock})
		must(err)
		brokertest.WantCode(y.T, "the undelete", kafka.ErrorCode(answer.ErrorCode), kafka.ErrNone)
		<-time.After(2 * time.Minute)
		starts, err := y.Kadm.ListStartOffsets(y.T.Context(), "jobs")
		if got, found := starts.Lookup("jobs", 0); err != nil || !found || got.Offset != 0 {
			y.T.Errorf("the log starts at %d: %v", got.Offset, err)
		}
	})
}
