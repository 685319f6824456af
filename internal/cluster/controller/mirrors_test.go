package controller_test

import (
	"errors"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func mirrorOf(name string, sourceID byte, pattern string) controller.CreateMirrors {
	return controller.CreateMirrors{Link: "old", Source: "kafka", Pattern: pattern, Replicas: controller.Default,
		Topics: []controller.SourceTopic{{Name: name, SourceID: kafka.TopicID{sourceID}, Partitions: 1}}}
}

func promotion(t *meta.Topic, end kafka.Offset) controller.PromoteMirrors {
	return controller.PromoteMirrors{Link: "old", Topics: []controller.PromotedTopic{{ID: t.ID, Ends: []kafka.Offset{end}}}}
}

func (w *world) wantRefused(what string, command controller.Command, want kafka.ErrorCode) {
	w.t.Helper()
	reply, err := w.do(command)
	if err == nil && len(reply.Topics) > 0 {
		err = reply.Topics[0].Code
	}
	if !errors.Is(err, want) {
		w.t.Errorf("%s: %v, want %v", what, err, want)
	}
}

func TestMirrors_TakeNoTopicOver(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(create(topic("own", 1, 3)))
	w.mustDo(mirrorOf("orders", 1, ""))
	before := w.image.Offset()
	if w.mustDo(mirrorOf("orders", 1, "")); w.image.Offset() != before {
		t.Error("a repeated command changes something")
	}
	w.wantRefused("a topic of this cluster", mirrorOf("own", 2, ""), kafka.ErrTopicAlreadyExists)
	w.wantRefused("a topic that the source has made anew", mirrorOf("orders", 2, ""), kafka.ErrTopicAlreadyExists)
	for _, id := range []string{"another", w.image.ClusterID().String()} {
		other := mirrorOf("more", 3, "")
		other.Source = id
		w.wantRefused("cluster "+id, other, kafka.ErrInconsistentClusterID)
	}
	w.wantRefused("a link with a mirror", controller.RemoveLink{Link: "old"}, kafka.ErrPolicyViolation)
	w.mustDo(promotion(w.image.TopicByName("orders"), 5))
	w.wantRefused("a promoted topic", mirrorOf("orders", 1, ""), kafka.ErrTopicAlreadyExists)
}

func TestMirrors_UnstatedSettingsKeepMost(t *testing.T) {
	w := newWorld(t, 3)
	command := mirrorOf("orders", 1, "")
	command.Topics[0].Settings = map[string]string{"retention.ms": "soon", "min.insync.replicas": "1", "segment.ms": "5000"}
	w.mustDo(command)
	got := w.image.TopicByName("orders").Configs
	if policy, set := got["cleanup.policy"]; !set || policy != "" || got["retention.ms"] != "-1" || got["segment.ms"] != "5000" ||
		got["min.insync.replicas"] != "" {
		t.Errorf("the settings are %v", got)
	}
}

func TestMirrors_OnlyThePresentLeaderReportsADivergence(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(mirrorOf("orders", 1, ""))
	orders := w.image.TopicByName("orders")
	report := func(epoch kafka.LeaderEpoch) bool {
		w.mustDo(controller.ReportDiverged{Partitions: []controller.DivergedPartition{{ID: orders.ID, Epoch: epoch}}})
		_, diverged := w.image.TopicByName("orders").Mirror.DivergenceOf(0)
		return diverged
	}
	deposed := w.first("orders")
	w.fence(int(deposed.Leader))
	if report(deposed.LeaderEpoch) || !report(w.first("orders").LeaderEpoch) {
		t.Fatalf("the mirror is %+v", w.image.TopicByName("orders").Mirror)
	}
	if restored, _, err := meta.Empty().Apply(w.image.Offset(), w.image.Records()); err != nil || restored.String() != w.image.String() {
		t.Errorf("a snapshot differs: %v", err)
	}
	w.wantRefused("a promotion", promotion(orders, 5), kafka.ErrPolicyViolation)
}

func TestPromotion_ByForceEndsTheStandbyAndHoldsItsTopics(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(controller.SetLink{Link: "old", Source: "kafka", Pattern: new(".*")})
	w.mustDo(mirrorOf("orders", 1, ".*"))
	w.mustDo(mirrorOf("newest", 2, ".*"))
	before := w.first("orders")
	command := promotion(w.image.TopicByName("orders"), 5)
	w.wantRefused("a part of a standby", command, kafka.ErrPolicyViolation)
	command.All = true
	w.wantRefused("a topic that was not checked", command, kafka.ErrPolicyViolation)

	command.Force, command.At = true, 100*hour
	w.mustDo(command)
	if orders := w.image.TopicByName("orders"); orders.HeldUntil != 124*hour || w.first("orders").LeaderEpoch <= before.LeaderEpoch {
		t.Errorf("it is held until %d, and its partition is %s", orders.HeldUntil, w.first("orders"))
	}
	if w.image.TopicByName("newest").Mirror.IsCopying() {
		t.Error("the newest topic is left behind")
	}
	w.wantRefused("a late round's topic", mirrorOf("late", 3, ".*"), kafka.ErrPolicyViolation)
	w.wantRefused("a late round's end", controller.EndRound{Link: "old", Pattern: ".*"}, kafka.ErrPolicyViolation)
}

func TestMirrors_AnUndeleteGoesOnOnlyUnderTheSourcesName(t *testing.T) {
	for name, copies := range map[string]bool{"orders": true, "restored": false} {
		w := newWorld(t, 3)
		w.mustDo(mirrorOf("orders", 1, ""))
		id := w.image.TopicByName("orders").ID
		w.mustDo(remove("orders"))
		w.mustDo(controller.UndeleteTopic{ID: id, Name: name})
		if got := w.image.TopicByID(id).Mirror; got.IsCopying() != copies {
			t.Errorf("as %s it is %+v", name, got)
		}
	}
}
