package plan

import (
	"cmp"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// fakeCluster is a broker that is not Holdfast. Its topic t has three records, of which the group billing has read one.
type fakeCluster struct {
	*kfake.Cluster
	t    *testing.T
	conn *ops.Conn
	adm  *kadm.Client
}

func startFake(t *testing.T) fakeCluster {
	c := fakeCluster{t: t}
	var err error
	c.Cluster, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	c.must(err)
	t.Cleanup(c.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	c.must(err)
	t.Cleanup(cl.Close)
	c.conn, c.adm = &ops.Conn{Client: cl, Clock: clock.Real{}}, kadm.NewClient(cl)
	c.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).FirstErr())
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 1, -1)
	c.must(c.adm.CommitAllOffsets(t.Context(), "billing", offsets))
	return c
}

func (c fakeCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// planAll plans each kind of change to the topic t, and returns the functions that apply the plans.
func (c fakeCluster) planAll() (Trim, Deletion, []func() error) {
	ctx, topics := c.t.Context(), []string{"t"}
	w, err := WriteRecord(ctx, c.conn, WriteRequest{Topic: "t"})
	c.must(err)
	a, err := AlterTopics(ctx, c.conn, AlterationRequest{Topics: topics, Configs: []kadm.AlterConfig{{Name: AgeKey, Value: new("-1")}}})
	c.must(err)
	trim, err := TrimTopic(ctx, c.conn, TrimRequest{Topic: "t"})
	c.must(err)
	g, err := GrowTopics(ctx, c.conn, GrowthRequest{Topics: topics, Add: 1})
	c.must(err)
	d, err := DeleteTopics(ctx, c.conn, DeletionRequest{Topics: topics})
	c.must(err)
	return trim, d, []func() error{
		func() error { return w.Apply(ctx, &kgo.Record{}) },
		func() error { return FirstError(a.Apply(ctx)) },
		func() error { return FirstError(trim.Apply(ctx)) },
		func() error { return FirstError(g.Apply(ctx)) },
		func() error { return FirstError(d.Apply(ctx)) },
	}
}

func TestPlans_NameTheGroupsWithUnreadRecords(t *testing.T) {
	trim, d, _ := startFake(t).planAll()
	want := []Unread{{Group: "billing", Records: 2, Most: 2}}
	if !slices.Equal(trim.Unread, want) || !slices.Equal(d.Topics[0].Unread, want) || cmp.Or(trim.Unknown, d.Unknown) != nil {
		t.Errorf("trim: %+v\ndeletion: %+v", trim, d)
	}
}

func TestApply_RefusesARecreatedTopic(t *testing.T) {
	c := startFake(t)
	_, _, changes := c.planAll()
	_, err := c.adm.DeleteTopic(t.Context(), "t")
	c.must(err)
	_, err = c.adm.CreateTopic(t.Context(), 1, 1, nil, "t")
	c.must(err)
	for i, apply := range changes {
		if err := apply(); !errors.Is(err, ErrRecreated) {
			t.Errorf("change %d: %v", i, err)
		}
	}
}

func TestApply_IsNotStoppedByGaps(t *testing.T) {
	c := startFake(t)
	c.Control(func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		switch answer := q.ResponseKind().(type) {
		case *kmsg.ListGroupsResponse:
			answer.ErrorCode = kerr.UnknownServerError.Code
			return answer, nil, true
		case *kmsg.DescribeClusterResponse:
			answer.ClusterAuthorizedOperations = 0
			return answer, nil, true
		}
		return nil, nil, false
	})
	trim, d, changes := c.planAll()
	if trim.Unknown == nil || d.Unknown == nil || len(trim.Unchecked) != 2 || len(d.Unchecked) != 2 || !d.Undo.IsFinal() {
		t.Errorf("trim: %+v\ndeletion: %+v", trim, d)
	}
	for _, apply := range changes {
		c.must(apply())
	}
}

func TestDeletion_PromisesNoUndeleteOnACrowdedDisk(t *testing.T) {
	id := kadm.TopicID{1}
	kept := reassignment.Deletions{KeptForMs: 1000, Crowded: []kafka.BrokerID{4},
		Topics: []reassignment.DeletedTopic{{ID: kafka.UUID(id).String(), KeptUntil: 1}}}
	for broker, isKept := range map[int32]bool{3: true, 4: false} {
		topic := TopicDeletion{ID: id, Brokers: []int32{1, broker}}
		undo, result := Deletion{Topics: []TopicDeletion{topic}}.undoUnder(kept, nil), topic.resultIn(nil, kept)
		if undo.IsKept() != isKept || undo.IsFinal() || (result.KeptUntil != 0) != isKept {
			t.Errorf("on broker %d: %+v, %+v", broker, undo, result)
		}
	}
}
