package groupsvc

import (
	"slices"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

var idOfT = kafka.TopicID{1}

func (d *fixture) change(r meta.Record) {
	d.Changed(d.b.Apply(r), d.b.Image())
	d.steps()
}

func hidingT() *meta.TopicLifecycle {
	return &meta.TopicLifecycle{ID: idOfT, Name: meta.WithID("t", idOfT),
		Lifecycle: meta.Lifecycle{Deleted: &meta.Deletion{At: 1, Until: 2}}}
}

func TestDeleted_OffsetsStayUntilThePurge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFixture(t)
		want := func(what, name string, id kafka.TopicID, current bool, code kafka.ErrorCode, offset int64) {
			t.Helper()
			q := wire.OffsetFetchRequestGroup{Group: "g", MemberEpoch: -1,
				Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: name, TopicID: id, Partitions: []int32{0}}}}
			got := d.outcome(d.Fetch(nobody(), "", q, false, current)).Value.(wire.OffsetFetchResponseGroup)
			if got.ErrorCode != int16(code) || code == kafka.ErrNone && got.Topics[0].Partitions[0].Offset != offset {
				t.Errorf("%s: %+v, want %v and %d", what, got, code, offset)
			}
		}
		d.outcome(d.Commit(nobody(), 9, offsetAt(7)))
		d.change(hidingT())
		d.failOver()
		if code := d.outcome(d.Commit(nobody(), 9, offsetAt(8))).Code; code != kafka.ErrCoordinatorLoadInProgress {
			t.Errorf("a commit that was looked up before the deletion: %v", code)
		}
		want("on metadata that may lack an undelete", "t", kafka.TopicID{}, false, kafka.ErrCoordinatorLoadInProgress, 0)
		want("on current metadata", "t", kafka.TopicID{}, true, kafka.ErrNone, 7)
		d.change(&meta.TopicLifecycle{ID: idOfT, Name: "u", Lifecycle: meta.Lifecycle{Restored: true}})
		want("undeleted", "u", idOfT, false, kafka.ErrNone, 7)
		want("under the name that it had", "t", kafka.TopicID{}, true, kafka.ErrNone, -1)
		d.change(hidingT())
		d.change(&meta.RemoveTopic{ID: idOfT})
		d.shardOf("g").Inspect(func(m *groups) {
			if left := m.Topics(); len(left) > 0 {
				t.Errorf("after the purge: offsets of %v", left)
			}
		})
	})
}

func TestDeleted_SubscriptionsDoNotSeeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFixture(t)
		told := func(name string) bool {
			_, is := d.assigner.mu.topics[name]
			return is
		}
		d.change(hidingT())
		m := d.metadata(nil)
		if id, _ := m.Topic(hidingT().Name); !id.IsZero() || m.Name(idOfT) != "" ||
			slices.Contains(slices.Collect(m.Names()), hidingT().Name) {
			t.Errorf("assignments see the topic among %v", slices.Collect(m.Names()))
		}
		if !told("t") {
			t.Error("the groups of t are not told of its deletion")
		}
		d.change(&meta.TopicLifecycle{ID: idOfT, Name: "u"})
		if !told("u") {
			t.Error("the groups of u are not told of the undelete")
		}
	})
}

// An offset stored without a topic ID is removed as soon as its topic is deleted. Otherwise it would apply to the
// next topic of that name.
func TestDeleted_OffsetsWithoutAnIDGoAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, older, q := newFixture(t), group.New(group.Settings{}), offsetAt(7)
		q.Topics[0].TopicID = kafka.TopicID{}
		older.Loaded(1)
		stored := older.Commit(1, 1, group.CommitRequest{OffsetCommitRequest: q}).Records[0]
		d.appendStored(t, stored)
		d.b.Commit(0)
		d.failOver()
		if got := d.stable(); got != "7" {
			t.Fatalf("the offset is %s", got)
		}
		d.change(hidingT())
		if got := d.stable(); got != "-1" {
			t.Errorf("after the deletion the offset is %s", got)
		}
	})
}
