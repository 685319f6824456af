package controller_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// fileOf returns the broker configuration loaded from a file with the given KEY=VALUE lines.
func fileOf(t testing.TB, lines ...string) *config.Broker {
	t.Helper()
	var settings []config.Setting
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		settings = append(settings, config.Setting{Key: key, Value: value})
	}
	b, _, err := config.Load(config.Sources{File: settings})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (w *world) state(id int, lines ...string) {
	w.t.Helper()
	w.mustDo(controller.StateDefaults{Broker: kafka.BrokerID(id), Epoch: w.epoch(id), Values: fileOf(w.t, lines...).StaticPolicy()})
}

// policyOf returns a topic's effective policy as seen by a member that holds no partitions and has different
// defaults in its own file.
func (w *world) policyOf(topic string) config.Topic {
	return policy.Of(fileOf(w.t, "log.retention.ms=1", "durability=page-cache"), 99, w.image, w.image.TopicByName(topic))
}

// isHeld reports whether neither retention nor compaction removes anything.
func isHeld(t config.Topic) bool {
	return t.RetentionMs == -1 && t.RetentionBytes == -1 && t.MinCompactionLagMs == math.MaxInt64 && t.DeleteRetentionMs == math.MaxInt64
}

func TestStateDefaults_NothingIsDeletedUntilAllHaveStated(t *testing.T) {
	w := newWorld(t, 3)
	w.plainTopic("t")
	for id, line := range []string{"log.retention.hours=1", "log.retention.ms=5", "log.retention.minutes=61"} {
		if got := w.policyOf("t"); !isHeld(got) || got.RetentionMs != -1 {
			t.Errorf("after %d of 3 have stated: %+v", id, got)
		}
		w.state(id+1, line)
	}
	if got := w.policyOf("t"); isHeld(got) || got.RetentionMs != 61*60_000 || got.Durability != config.DurabilityFsync {
		t.Errorf("after all have stated: %+v", got)
	}
	at := w.image.Offset()
	if w.state(2, "log.retention.ms=5"); w.image.Offset() != at {
		t.Error("the same statement was written again")
	}
	longer := fileOf(t, "log.retention.ms=-1")
	if !policy.MustReportFile(longer, 2, w.image) || !isHeld(policy.Of(longer, 2, w.image, w.image.TopicByName("t"))) {
		t.Error("a broker that was started with another file deletes before it has stated it")
	}
	for _, c := range []controller.StateDefaults{{Broker: 1, Epoch: w.epoch(1) - 1},
		{Broker: 1, Epoch: w.epoch(1), Values: map[string]string{"log.retention.ms": "soon"}}} {
		if _, err := w.do(c); err == nil {
			t.Errorf("%+v is accepted", c)
		}
	}
}

func TestStateDefaults_ARemovedBrokerIsNotWaitedFor(t *testing.T) {
	w := newWorld(t, 3)
	w.state(1)
	w.state(2)
	w.fence(3)
	if policy.MustReportFile(defaults, 1, w.image) {
		t.Error("due while a broker is unheard")
	}
	w.mustDo(controller.UnregisterBroker{Broker: 3})
	if !policy.MustReportFile(defaults, 1, w.image) {
		t.Fatal("nobody is going to store the defaults")
	}
	if w.state(1); w.image.Stored() == nil || policy.MustReportFile(defaults, 1, w.image) {
		t.Errorf("not settled:\n%s", w.image)
	}
}

func TestStateDefaults_MinISRChangesOnlyWhenAllFilesAgree(t *testing.T) {
	w := newWorld(t, 3)
	w.plainTopic("t")
	for id := range 3 {
		w.state(id + 1)
	}
	w.config = fileOf(t, "min.insync.replicas=3") // the controller gets the new configuration file first
	for id := range 3 {
		w.join(registration(id+1, 2))
		w.plainTopic("new" + string(rune('a'+id)))
		if old, young := w.first("t").MinISR, w.first("new"+string(rune('a'+id))).MinISR; old != 2 || young != 2 {
			t.Errorf("%d files say 3: min ISR %d, and %d in a new topic", id, old, young)
		}
		w.state(id+1, "min.insync.replicas=3")
	}
	if got := w.first("t").MinISR; got != 3 {
		t.Errorf("all files say 3: min ISR %d", got)
	}
	w.config = fileOf(t, "min.insync.replicas=1")
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "min.insync.replicas=2")
	w.wantChange(kafka.ErrNone, meta.ClusterResource(), "min.insync.replicas")
	if got := w.first("t").MinISR; got != 3 {
		t.Errorf("without the dynamic default: min ISR %d", got)
	}
}

func TestStateDefaults_OneBrokersValueCountsAsItsFile(t *testing.T) {
	w := newWorld(t, 1)
	w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}})
	w.state(1, "log.retention.ms=-1")
	before := w.image
	reply := w.mustDo(changesOf(meta.BrokerResource(1), "log.retention.ms=5"))
	if got := w.policyOf("t").RetentionMs; got != 5 || reply.Configs[0].Warning == "" {
		t.Errorf("retention.ms=%d, %+v", got, reply.Configs)
	}
	list := policy.Shortened(defaults, 1, before, w.image, nil)
	if len(list) != 1 || list[0].Change != (policy.Change{Key: "retention.ms", From: "-1", To: "5"}) || list[0].Topics[0] != "t" {
		t.Errorf("shortened: %+v", list)
	}
	if list := policy.Shortened(defaults, 1, w.image, before, nil); len(list) > 0 {
		t.Errorf("the way back shortens: %+v", list)
	}
}

func TestStateDefaults_OffsetsLastAsLongOnEveryBroker(t *testing.T) {
	w := newWorld(t, 2)
	brief := fileOf(t, "offsets.retention.minutes=1")
	w.state(1, "offsets.retention.minutes=1")
	if got := policy.Settings(brief, 1, w.image).OffsetsRetention; got != config.Unbounded {
		t.Errorf("before broker 2 has stated: %s", got)
	}
	w.state(2, "offsets.retention.minutes=90")
	if got := policy.Settings(brief, 1, w.image).OffsetsRetention; got != 90*time.Minute {
		t.Errorf("after it: %s", got)
	}
}

// APPEND and SUBTRACT on an unset list start from the effective default. A topic that is compacted by default must
// not gain the built-in default "delete".
func TestAlterConfigs_AListBeginsWithTheDefaultInForce(t *testing.T) {
	for op, want := range map[controller.ConfigOp]string{controller.ConfigAppend: "compact", controller.ConfigSubtract: ""} {
		for key, r := range map[string]meta.Resource{"cleanup.policy": meta.TopicResource("t"),
			"log.cleanup.policy": meta.ClusterResource()} {
			w := newWorld(t, 3)
			w.plainTopic("t")
			for id := range 3 {
				w.state(id+1, "log.cleanup.policy=compact")
			}
			c := changesOf(r, key+"=compact")
			c.Resources[0].Changes[0].Op = op
			w.mustDo(c)
			if got, set := w.image.Config(r)[key]; !set || got != want {
				t.Errorf("operation %d on %s: %q, want %q", op, key, got, want)
			}
		}
	}
}

// If the defaults are unchanged, Shortened checks only the touched topics. Otherwise altering N topics one by one
// would scan all topics N times.
func TestShortened_UnderTheSameDefaultsLooksOnlyAtTouchedTopics(t *testing.T) {
	w := newWorld(t, 1)
	w.state(1, "log.retention.ms=-1")
	names := []string{"c", "b", "a"}
	for _, name := range names {
		w.mustDo(controller.CreateTopics{Topics: []controller.NewTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}}})
	}
	before := w.image
	for _, name := range names {
		w.mustDo(changesOf(meta.TopicResource(name), "retention.ms=5"))
	}
	touched := []kafka.TopicID{w.image.TopicByName("c").ID, {0xff}, w.image.TopicByName("a").ID}
	if list := policy.Shortened(defaults, 1, before, w.image, touched); len(list) != 1 ||
		!slices.Equal(list[0].Topics, []string{"a", "c"}) {
		t.Errorf("shortened: %+v", list)
	}
}
