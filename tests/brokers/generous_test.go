package brokers_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestSettings_AGenerousLimitIsCappedWithAMessage(t *testing.T) {
	for level, want := range map[meta.FeatureLevel]string{0: "counts as 104857600", meta.LevelDemotion: "cluster upgrade"} {
		bubble(t, func(t *testing.T) {
			f := newTxnFlock(t, 2, 3)
			f.boxes[2].level = level
			f.begin()
			generous := map[string]*string{"max.message.bytes": new("2147483647")}
			made, err := kadm.NewClient(f.admin).CreateTopic(t.Context(), 1, 3, generous, "big")
			if (err == nil) != (level == 0) || !strings.Contains(made.ErrMessage, want) {
				t.Errorf("level %d: %v, %q", level, err, made.ErrMessage)
			}
		})
	}
}

func TestSettings_TransactionalIDsExpireSoonerWithoutARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startTxnFlock(t, 2)
		f.producer("shop").commit("1", "a")
		<-time.After(2 * time.Second) // the transactional id's one-week expiration timer has started
		adm := kadm.NewClient(f.admin)
		sooner := []kadm.AlterConfig{{Name: "transactional.id.expiration.ms", Value: new("3000")}}
		changed, err := adm.AlterBrokerConfigs(t.Context(), sooner)
		if err != nil || changed[0].Err != nil {
			t.Fatal(changed, err)
		}
		f.within(5*time.Second, "the id is forgotten", func() bool {
			listed, err := adm.ListTransactions(t.Context(), nil, nil)
			return err == nil && len(listed) == 0
		})
	})
}

func TestUndelete_OldClientsAskAgainAndNewOnesGetAnEpoch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1)
		f.begin()
		f.createOn(f.admin, "orders", 1, "1", 1)
		commit(t, f.admin, "g", 400)
		if _, err := kadm.NewClient(f.admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		l := f.stranger(f.boxes[0])
		defer l.close()
		const loading = kafka.ErrCoordinatorLoadInProgress
		for version, want := range map[int16]kafka.ErrorCode{1: loading, 6: loading, 7: kafka.ErrUnstableOffsetCommit} {
			q := &kmsg.OffsetFetchRequest{Version: version, Group: "g",
				Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0}}}}
			l.send(q)
			answer := hear[*kmsg.OffsetFetchResponse](l, q, time.Minute)
			code := answer.ErrorCode
			if code == 0 {
				code = answer.Topics[0].Partitions[0].ErrorCode
			}
			if code != int16(want) {
				t.Errorf("version %d: %+v", version, answer)
			}
		}
		adm := kadm.NewClient(f.admin)
		q := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1,
			Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", Partitions: []int32{0}}}}}}
		l.send(q)
		kept := hear[*kmsg.OffsetFetchResponse](l, q, time.Minute).Groups[0].Topics[0].Partitions[0]
		f.createOn(f.admin, "orders", 1, "1", 1)
		ends, err := adm.OffsetForLeaderEpoch(t.Context(), kadm.OffsetForLeaderEpochRequest{"orders": {0: kept.LeaderEpoch}})
		if end := ends["orders"][0]; err != nil || kept.Offset != 400 || end.Err != nil || end.LeaderEpoch < 0 || end.EndOffset != 0 {
			t.Errorf("%+v is validated in a new topic as %+v, %v", kept, end, err)
		}
	})
}
