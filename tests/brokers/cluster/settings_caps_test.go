package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func TestSettings_AGenerousLimitIsCappedWithAMessage(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.Start()
		generous := map[string]*string{"max.message.bytes": new("2147483647")}
		made, err := kadm.NewClient(f.Admin).CreateTopic(t.Context(), 1, 3, generous, "big")
		if err != nil || !strings.Contains(made.ErrMessage, "counts as 104857600") {
			t.Errorf("%v, %q", err, made.ErrMessage)
		}
	})
}

func TestSettings_TransactionalIDsExpireSoonerWithoutARestart(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.StartTxnCluster(t, 2)
		f.Producer("shop").Commit("1", "a")
		<-time.After(2 * time.Second) // the transactional id's one-week expiration timer has started
		adm := kadm.NewClient(f.Admin)
		sooner := []kadm.AlterConfig{{Name: "transactional.id.expiration.ms", Value: new("3000")}}
		changed, err := adm.AlterBrokerConfigs(t.Context(), sooner)
		if err != nil || changed[0].Err != nil {
			t.Fatal(changed, err)
		}
		polling.Within(5*time.Second).Until(f.T, "the id is forgotten", func() bool {
			listed, err := adm.ListTransactions(t.Context(), nil, nil)
			return err == nil && len(listed) == 0
		})
	})
}

func TestUndelete_OldClientsAskAgainAndNewOnesGetAnEpoch(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1)
		f.Start()
		f.CreateOn(f.Admin, "orders", 1, "1", 1)
		brokertest.CommitOrders(t, f.Admin, "g", 400)
		if _, err := kadm.NewClient(f.Admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		l := f.Dial(f.Brokers[0])
		defer l.Close()
		const loading = kafka.ErrCoordinatorLoadInProgress
		for version, want := range map[int16]kafka.ErrorCode{1: loading, 6: loading, 7: kafka.ErrUnstableOffsetCommit} {
			q := &kmsg.OffsetFetchRequest{Version: version, Group: "g",
				Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0}}}}
			l.Send(q)
			answer := brokertest.MustReceive[*kmsg.OffsetFetchResponse](l, q, time.Minute)
			code := answer.ErrorCode
			if code == 0 {
				code = answer.Topics[0].Partitions[0].ErrorCode
			}
			if code != int16(want) {
				t.Errorf("version %d: %+v", version, answer)
			}
		}
		adm := kadm.NewClient(f.Admin)
		q := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1,
			Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", Partitions: []int32{0}}}}}}
		l.Send(q)
		kept := brokertest.MustReceive[*kmsg.OffsetFetchResponse](l, q, time.Minute).Groups[0].Topics[0].Partitions[0]
		f.CreateOn(f.Admin, "orders", 1, "1", 1)
		ends, err := adm.OffsetForLeaderEpoch(t.Context(), kadm.OffsetForLeaderEpochRequest{"orders": {0: kept.LeaderEpoch}})
		if end := ends["orders"][0]; err != nil || kept.Offset != 400 || end.Err != nil || end.LeaderEpoch < 0 || end.EndOffset != 0 {
			t.Errorf("%+v is validated in a new topic as %+v, %v", kept, end, err)
		}
	})
}
