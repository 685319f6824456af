package controller_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// outcomes runs the command and returns the result for each resource, including rejected ones.
func outcomes(w *world, c controller.AlterConfigs) []controller.ConfigResult {
	w.t.Helper()
	reply, err := w.do(c)
	if err != nil {
		w.t.Fatal(err)
	}
	return reply.Configs
}

func TestGroupSettings_AreJudged(t *testing.T) {
	billing := meta.GroupResource("billing")
	for _, c := range []struct {
		key, value string
		op         controller.ConfigOp
		says       string // a substring of the error message
		stored     string
	}{
		{key: config.GroupSessionKey, value: "50000", stored: "50000"},
		{key: config.GroupSessionKey, value: " 0050000 ", stored: "50000"},
		{key: config.GroupHeartbeatKey, value: "15000", stored: "15000"},
		{key: config.GroupSessionKey, value: "44999", says: "expected 45000 to 60000; the brokers' group.consumer.min.session.timeout.ms"},
		{key: config.GroupHeartbeatKey, value: "15001", says: "group.consumer.max.heartbeat.interval.ms"},
		{key: config.GroupSessionKey, value: "soon", says: "consumer.session.timeout.ms=soon"},
		{key: config.GroupSessionKey, value: "50000", op: controller.ConfigAppend, says: "is not a list"},
		{key: "consumer.session.timeout", value: "50000", says: "did you mean consumer.session.timeout.ms?"},
		{key: config.StreamsStandbysKey, value: "2", stored: "2"},
		{key: config.StreamsStandbysKey, value: "3", says: "expected at most 2; the brokers' group.streams.max.standby.replicas"},
		{key: config.StreamsSessionKey, value: "60001", says: "group.streams.max.session.timeout.ms"},
		{key: config.StreamsDelayKey, value: "0", stored: "0"},
		{key: "streams.rack.aware.assignment.tags", value: "zone", stored: "zone"},
		{key: "streams.num.warmup.replicas", value: "1", says: "no warm-up tasks"},
		{key: config.ShareResetKey, value: "earliest", stored: "earliest"},
		{key: config.DeadLetterTopicKey, value: "dlq.not-there-yet", stored: "dlq.not-there-yet"},
		{key: config.DeadLetterTopicKey, value: "jobs", says: `has to begin with "dlq.", as in dlq.jobs`},
		{key: config.DeadLetterTopicKey, value: "dlq.a/b", says: "a character other than letters"},
		{key: "consumer.assignor.offload.enable", value: "true", says: "not supported"},
	} {
		w := newWorld(t, 1)
		got := outcomes(w, change(billing, c.op, c.key, c.value))[0]
		if (got.Code == kafka.ErrInvalidConfig) != (c.says != "") || !strings.Contains(got.Message, c.says) {
			t.Errorf("%s=%s: %v %q, want %q", c.key, c.value, got.Code, got.Message, c.says)
		}
		if stored := w.image.Config(billing)[c.key]; stored != c.stored {
			t.Errorf("%s=%s is stored as %q", c.key, c.value, stored)
		}
	}
}

func TestGroupSettings_StayApartAndSurviveASnapshot(t *testing.T) {
	w := newWorld(t, 1)
	before, one := w.image, meta.GroupResource("1")
	w.mustDo(change(one, controller.ConfigSet, config.GroupSessionKey, "50000"))
	if got := w.image.Config(meta.BrokerResource(1)); got != nil {
		t.Errorf("broker 1 has the settings of group 1: %v", got)
	}
	if d := meta.Difference(before, w.image); d.IsEmpty() || d.ConfigsOfBrokers() {
		t.Errorf("the difference is empty: %v, and of brokers: %v", d.IsEmpty(), d.ConfigsOfBrokers())
	}
	records, err := meta.DecodeRecords(meta.AppendRecords(nil, w.image.Records()))
	if err != nil {
		t.Fatal(err)
	}
	again, _, err := meta.Empty().Apply(w.image.Offset(), records)
	if err != nil {
		t.Fatal(err)
	}
	want := config.Group{SessionTimeout: 50 * time.Second, HeartbeatInterval: 5 * time.Second}
	if got := config.Default().GroupInForce(again.Config(one)); got != want {
		t.Errorf("after a snapshot: %+v", got)
	}
	w.mustDo(change(one, controller.ConfigDelete, config.GroupSessionKey, ""))
	if n := w.image.GroupConfigCount(); n != 0 {
		t.Errorf("%d groups are left", n)
	}
}

func TestGroupSettings_AreBounded(t *testing.T) {
	w := newWorld(t, 1)
	set := func(name string) controller.ResourceChange {
		return change(meta.GroupResource(name), controller.ConfigSet, config.GroupSessionKey, "50000").Resources[0]
	}
	var all controller.AlterConfigs
	for n := range controller.GroupsWithSettingsMax + 1 {
		all.Resources = append(all.Resources, set(fmt.Sprint("g", n)))
	}
	if last := outcomes(w, all)[controller.GroupsWithSettingsMax]; last.Code != kafka.ErrPolicyViolation {
		t.Errorf("one too many: %v", last.Code)
	}
	free := change(meta.GroupResource("g0"), controller.ConfigDelete, config.GroupSessionKey, "").Resources[0]
	long := set(strings.Repeat("x", controller.GroupNameBytesMax+1))
	got := outcomes(w, controller.AlterConfigs{Resources: []controller.ResourceChange{free, long, set("new")}})
	if got[1].Code != kafka.ErrInvalidRequest || got[2].Code != kafka.ErrNone ||
		w.image.GroupConfigCount() != controller.GroupsWithSettingsMax {
		t.Errorf("%v, and %d groups", got, w.image.GroupConfigCount())
	}
}

func TestShareGroupSettings_AreAccepted(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: "dlq.a", Partitions: 1, ReplicationFactor: 1}}})
	g := meta.GroupResource("g")
	changes := []controller.AlterConfigs{
		change(g, controller.ConfigSet, config.ShareLockKey, "20000"), change(g, controller.ConfigSet, config.DeadLetterTopicKey, "dlq.a"),
		change(meta.TopicResource("dlq.a"), controller.ConfigSet, config.DeadLettersKey, "true"),
	}
	for _, c := range changes {
		w.mustDo(c)
	}
}

func TestDeadLetterTopic_IsKeptUnlessNamed(t *testing.T) {
	w, g := newWorld(t, 1), meta.GroupResource("g")
	w.mustDo(change(g, controller.ConfigSet, config.DeadLetterTopicKey, "dlq.a"))
	w.mustDo(change(g, controller.ConfigSet, config.ShareResetKey, "earliest"))
	replace := change(g, controller.ConfigSet, config.ShareLockKey, "20000")
	replace.Replace = true
	got := outcomes(w, replace)[0]
	if left := w.image.Config(g); len(left) != 2 || left[config.DeadLetterTopicKey] != "dlq.a" || !strings.Contains(got.Warning, "dlq.a") {
		t.Errorf("left: %v, with the warning %q", left, got.Warning)
	}
	replace.Resources = change(g, controller.ConfigSet, config.DeadLetterTopicKey, "").Resources
	w.mustDo(replace)
	if name := config.Default().ShareGroupInForce(w.image.Config(g)).DeadLetterTopic; name != "" {
		t.Errorf("it was named as empty, and is %q", name)
	}
}
