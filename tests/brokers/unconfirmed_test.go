package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// trimAtLate sends DeleteRecords for the first five records of "jobs" to their leader, and returns the log start
// offset in the response.
func (y staleRig) trimAtLate(force bool) (int64, kafka.ErrorCode) {
	l := y.stranger(y.late)
	defer l.close()
	q := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 15_000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "jobs",
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 5}}}}}
	if force {
		q.UnknownTags.Set(wire.ForceTag, []byte{1})
	}
	l.send(q)
	p := hear[*kmsg.DeleteRecordsResponse](l, q, time.Minute).Topics[0].Partitions[0]
	return p.LowWatermark, kafka.ErrorCode(p.ErrorCode)
}

func TestTrim_GoesByASettingThatItsLeaderHasNotHeardOf(t *testing.T) {
	for key, value := range map[string]string{config.GroupsKey: "billing", "cleanup.policy": "compact"} {
		t.Run(key, func(t *testing.T) {
			withStaleRig(t, "", func(y staleRig) {
				y.fill(5)
				y.alterDelayed(kmsg.ConfigResourceTypeTopic, "jobs", key, value)
				_, code := y.trimAtLate(false)
				wantRefusal(y.t, "the trim", code, kafka.ErrPolicyViolation)
			})
		})
	}
}

func TestTrim_WithoutAControllerOnlyByForce(t *testing.T) {
	withStaleRig(t, "", func(y staleRig) {
		y.fill(5)
		defer y.withoutControllers()()
		_, code := y.trimAtLate(false)
		wantRefusal(y.t, "the trim", code, kafka.ErrCoordinatorNotAvailable)
		if start, code := y.trimAtLate(true); start != 5 || code != kafka.ErrNone {
			y.t.Errorf("after a forced trim the log starts at %d: %v", start, code)
		}
	})
}

func TestUndelete_LosesNothingByADefaultThatWasLoweredMeanwhile(t *testing.T) {
	withShareRig(t, 1, nil, func(y shareRig) {
		must := gapRig{flock: y.flock}.must
		y.setTopic("jobs", "segment.ms", "1000")
		for range 3 {
			y.fill(5)
			<-time.After(3 * time.Second)
		}
		listed, err := y.adm.ListTopics(y.t.Context(), "jobs")
		must(err)
		_, err = y.adm.DeleteTopic(y.t.Context(), "jobs")
		must(err)
		y.alter(kmsg.ConfigResourceTypeBroker, "", "log.retention.bytes", "1")
		y.alter(kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "1000")
		undeletion := ops.Undeletion{ID: kafka.TopicID(listed["jobs"].ID).String(), Name: "jobs"}
		answer, err := undeletion.Send(y.t.Context(), &ops.Conn{Client: y.admin, Clock: y.world.Clock})
		must(err)
		wantRefusal(y.t, "the undelete", kafka.ErrorCode(answer.ErrorCode), kafka.ErrNone)
		<-time.After(2 * time.Minute)
		starts, err := y.adm.ListStartOffsets(y.t.Context(), "jobs")
		if got, found := starts.Lookup("jobs", 0); err != nil || !found || got.Offset != 0 {
			y.t.Errorf("the log starts at %d: %v", got.Offset, err)
		}
	})
}
