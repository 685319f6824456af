package controller_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// alterWith returns the command that sets each KEY=VALUE of `line` for a resource, and deletes each KEY.
func alterWith(r meta.Resource, line string) controller.AlterConfigs {
	of := controller.ResourceChange{Resource: r}
	for _, word := range strings.Fields(line) {
		c := controller.ConfigChange{Key: word, Op: controller.ConfigDelete}
		if key, value, ok := strings.Cut(word, "="); ok {
			c = controller.ConfigChange{Key: key, Value: &value}
		}
		of.Changes = append(of.Changes, c)
	}
	return controller.AlterConfigs{Resources: []controller.ResourceChange{of}}
}

const usualFloor = "topic.floor.replication.factor=3 topic.floor.min.insync.replicas=2 topic.floor.durability=fsync " +
	"topic.floor.acks.policy=upgrade acks.policy=upgrade"

func reassignment(topic string, target ...kafka.BrokerID) controller.AlterReassignments {
	return controller.AlterReassignments{Reassignments: []controller.Reassignment{{Topic: topic, Replicas: target}}}
}

// outcome returns the error code of a command with one item, and its message and warning.
func (w *world) outcome(command controller.Command) (kafka.ErrorCode, string) {
	w.t.Helper()
	reply, err := w.do(command)
	switch {
	case err != nil:
		w.t.Fatalf("%T: %v", command, err)
	case len(reply.Topics) > 0:
		return reply.Topics[0].Code, reply.Topics[0].Message + reply.Topics[0].Warning
	case len(reply.Configs) > 0:
		return reply.Configs[0].Code, reply.Configs[0].Message + reply.Configs[0].Warning
	}
	return reply.Partitions[0].Code, reply.Partitions[0].Message
}

// flooredWorld has four brokers, usualFloor, and the topics "good" and "weak", which are older than the floor.
func flooredWorld(t *testing.T) *world {
	w := newWorld(t, 4)
	w.mustDo(create(placedOn("good", 1, 2, 3), topic("weak", 1, 1, "durability", "page-cache", "acks.policy", "allow")))
	w.mustDo(alterWith(meta.ClusterResource(), usualFloor))
	return w
}

func TestFloor_RefusesWhatCreatesOrWeakens(t *testing.T) {
	good, cluster := meta.TopicResource("good"), meta.ClusterResource()
	dryCreate, dryAlter := create(topic("new", 1, 1)), alterWith(good, "durability=page-cache")
	dryCreate.ValidateOnly, dryAlter.ValidateOnly = true, true
	replacing := alterWith(good, "min.insync.replicas=1")
	replacing.Replace = true
	for _, c := range []struct {
		command controller.Command
		names   string
	}{
		{create(topic("new", 1, 2)), config.FloorReplicasKey},
		{create(placedOn("new", 1)), config.FloorReplicasKey},
		{create(topic("new", 1, 3, "min.insync.replicas", "1")), config.FloorMinISRKey},
		{create(topic("new", 1, 3, "durability", "page-cache")), config.FloorDurabilityKey},
		{create(topic("new", 1, 3, "acks.policy", "warn")), config.FloorAcksKey},
		{dryCreate, config.FloorReplicasKey},
		{dryAlter, config.FloorDurabilityKey},
		{replacing, config.FloorMinISRKey},
		{alterWith(good, "acks.policy=allow"), config.FloorAcksKey},
		{reassignment("good", 1, 2), config.FloorReplicasKey},
		{alterWith(cluster, "min.insync.replicas=1"), config.FloorMinISRKey},
		{alterWith(cluster, "durability=page-cache"), config.FloorDurabilityKey},
		{alterWith(cluster, "acks.policy=allow"), config.FloorAcksKey},
		{alterWith(cluster, "acks.policy"), config.FloorAcksKey},
		{alterWith(meta.BrokerResource(2), "acks.policy=allow"), config.FloorAcksKey},
		{alterWith(meta.BrokerResource(2), "durability=page-cache"), config.FloorDurabilityKey},
	} {
		w := flooredWorld(t)
		before := w.image
		if code, text := w.outcome(c.command); code != kafka.ErrPolicyViolation || !strings.Contains(text, c.names) || w.image != before {
			t.Errorf("%+v: %s: %s", c.command, code, text)
		}
	}
}

func TestFloor_LetsWeakTopicsStayAndImprove(t *testing.T) {
	w, weak := flooredWorld(t), meta.TopicResource("weak")
	for _, command := range []controller.Command{
		create(topic("new", 1, controller.Default)),
		alterWith(weak, "retention.ms=5"),
		alterWith(weak, "acks.policy=warn"),
		alterWith(weak, "durability"),
		controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "weak", Count: 2}}},
		reassignment("weak", 3, 4),
		reassignment("weak"),
		reassignment("good", 2, 3, 4),
		alterWith(meta.ClusterResource(), "topic.floor.durability durability=page-cache"),
	} {
		if code, text := w.outcome(command); code != kafka.ErrNone {
			t.Errorf("%+v: %s: %s", command, code, text)
		}
	}
}

func TestFloor_OnlyWarnsOfWhatSavesRecords(t *testing.T) {
	w := flooredWorld(t)
	id := w.image.TopicByName("weak").ID
	w.mustDo(controller.DeleteTopics{Topics: []controller.TopicRef{{Name: "weak"}}, At: 1000})
	mirror, restore, recovery := mirrorOf("mirror", 1, ""), restoring("restored"), reassignment("good", 1)
	mirror.Replicas, restore.Topics[0].Replicas, recovery.Recovery = 1, 1, true
	offsets := controller.CreateOffsetsTopic(fileOf(t, "offsets.topic.replication.factor=2"))
	for _, command := range []controller.Command{
		controller.UndeleteTopic{ID: id, Name: "weak"}, mirror, restore, recovery, offsets,
		alterWith(meta.TopicResource(kafka.OffsetsTopic), "min.insync.replicas=1"), reassignment(kafka.OffsetsTopic, 1),
	} {
		if code, text := w.outcome(command); code != kafka.ErrNone || !strings.Contains(text, "below the cluster's floor") {
			t.Errorf("%T: %s: %s", command, code, text)
		}
	}
}

func TestFloor_CountsDefaultsThatAreOlder(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(create(topic("own", 1, 3, "acks.policy", "upgrade")))
	w.mustDo(alterWith(meta.BrokerResource(3), "acks.policy=allow"))
	w.mustDo(alterWith(meta.ClusterResource(), usualFloor))
	for _, command := range []controller.Command{create(topic("new", 1, 3)), alterWith(meta.TopicResource("own"), "acks.policy")} {
		if code, text := w.outcome(command); code != kafka.ErrPolicyViolation {
			t.Errorf("%T: %s: %s", command, code, text)
		}
	}
}

func TestFloor_HoldsAgainstTheBrokersFiles(t *testing.T) {
	w := flooredWorld(t)
	for _, lines := range [][]string{nil, {"durability=page-cache", "min.insync.replicas=1"}} {
		for id := range 4 {
			w.state(id+1, lines...)
		}
	}
	if got := w.policyOf("good"); got.Durability != config.DurabilityFsync || w.first("good").MinISR != 2 {
		t.Errorf("durability %s, min ISR %d", got.Durability, w.first("good").MinISR)
	}
	if !policy.Read(w.image).IsSettled() {
		t.Error("the brokers would report their files without end")
	}
}

func TestFloor_IsAClusterSetting(t *testing.T) {
	for _, pair := range strings.Fields(usualFloor)[:4] {
		if code, text := newWorld(t, 3).outcome(alterWith(meta.BrokerResource(1), pair)); code != kafka.ErrInvalidConfig {
			t.Errorf("%s for one broker: %s: %s", pair, code, text)
		}
	}
	w, replacing := flooredWorld(t), alterWith(meta.ClusterResource(), "max.connections=500")
	before := config.FloorOf(w.image.Config(meta.ClusterResource()))
	replacing.Replace = true
	if w.mustDo(replacing); config.FloorOf(w.image.Config(meta.ClusterResource())) != before {
		t.Error("AlterConfigs has removed the floor")
	}
}

// drawChange returns a random command that may create or weaken a topic, or that advances a reassignment.
func drawChange(r *rand.Rand, w *world, name string) controller.Command {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	pair := pick("durability=fsync", "durability=page-cache", "acks.policy=allow", "acks.policy=upgrade", "acks.policy=reject",
		fmt.Sprint("min.insync.replicas=", 1+r.IntN(4)), fmt.Sprint("min.insync.replicas=", 1+r.IntN(4)))
	key, value, _ := strings.Cut(pair, "=")
	if w.image.TopicByName(name) == nil {
		return create(topic(name, 1, 1+r.IntN(5), key, value))
	}
	var some []kafka.BrokerID // An empty list cancels a reassignment.
	for _, i := range r.Perm(5)[:r.IntN(6)] {
		some = append(some, kafka.BrokerID(i+1))
	}
	id := kafka.BrokerID(1 + r.IntN(5))
	switch r.IntN(7) {
	case 0:
		return alterWith(meta.ClusterResource(), pick(pair, key))
	case 1:
		return alterWith(meta.BrokerResource(id), pick(pair, key))
	case 2:
		return controller.StateDefaults{Broker: id, Epoch: w.epoch(int(id)),
			Values: map[string]string{"durability": "page-cache", "min.insync.replicas": pick("1", "1", "1", "3")}}
	case 3:
		return reassignment(name, some...)
	case 4:
		var all []int
		for _, replica := range w.first(name).Replicas {
			all = append(all, int(replica))
		}
		return w.propose(name, all...)
	}
	return alterWith(meta.TopicResource(name), pick(pair, key))
}

func TestFloor_NoSequenceOfCommandsGetsBelowIt(t *testing.T) {
	sizetest.Slow(t)
	checked := 0
	for seed := range uint64(12) {
		r, w := rand.New(rand.NewPCG(seed, 9)), newWorld(t, 5)
		for id := range 5 {
			w.state(id + 1)
		}
		w.mustDo(alterWith(meta.ClusterResource(), usualFloor))
		w.mustDo(alterWith(meta.ClusterResource(), fmt.Sprint(config.FloorMinISRKey, "=", 2+seed%2)))
		floor := config.FloorOf(w.image.Config(meta.ClusterResource()))
		for step := range 150 {
			command := drawChange(r, w, fmt.Sprint("t", r.IntN(2)))
			_, _ = w.do(command) // A refusal is as good an outcome as any other.
			for topic := range w.image.EachTopic() {
				p := topic.Partitions[0]
				has := policy.Of(defaults, kafka.BrokerID(1+step%5), w.image, topic).Protection(len(p.Target()))
				has.MinISR = p.MinISR
				if checked++; floor.Shortfall(has) != "" {
					t.Fatalf("seed %d, step %d, %+v: %s\n%s", seed, step, command, floor.Shortfall(has), w.image)
				}
			}
		}
	}
	if checked < 1000 {
		t.Errorf("only %d states of topics were checked", checked)
	}
}

func TestFloor_WarnsOfDefaultsBelowIt(t *testing.T) {
	for line, warns := range map[string]bool{
		"default.replication.factor=2": true, "default.replication.factor=3": false, "topic.floor.replication.factor=4": true,
		"topic.floor.min.insync.replicas=3": true, "topic.floor.acks.policy=reject": true, usualFloor: false,
	} {
		code, text := flooredWorld(t).outcome(alterWith(meta.ClusterResource(), line))
		if code != kafka.ErrNone || strings.Contains(text, "will be refused") != warns {
			t.Errorf("%s: %s: %q", line, code, text)
		}
	}
}
