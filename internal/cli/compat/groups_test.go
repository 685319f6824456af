package compat_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
)

func TestGroups_AResetMovesAGroupOnlyWithExecute(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	s.run("kafka-topics $B --create --topic t --partitions 1").ends(0)
	s.typing("a\nb\nc\n").run("kafka-console-producer $B --topic t").ends(0)
	s.run("kafka-get-offsets $B --topic t").prints("t:0:3\n")
	const reset = "kafka-consumer-groups $B --reset-offsets --group g --topic t "
	s.run(reset+"--to-offset 1").ends(0, "--execute")
	s.run("kafka-consumer-groups $B --list").prints("")
	s.run(reset+"--to-offset 99 --execute").ends(0, " 3\n")
	s.run(reset+"--shift-by -1 --execute").ends(0, " 2\n")
	s.run("kafka-consumer-groups $B --delete --group g --dry-run").ends(1)
	s.run("kafka-consumer-groups $B --list").prints("g\n")
	s.run("kafka-console-consumer $B --topic t --group g --max-messages 1").prints("c\n")
}

func TestConfigs_ChangesWhatKafkaTopicsShows(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{})
	const alter = "kafka-configs $B --alter --entity-type topics --entity-name t --add-config "
	s.run(alter + "segment.ms=99999").ends(1)
	s.run("kafka-topics $B --create --topic t").ends(0)
	s.run(alter+"cleanup.policy=compact,delete").ends(1, "brackets")
	s.run(alter + "cleanup.policy=[compact,delete],segment.ms=99999").prints("Completed updating config for topic t.\n")
	s.run("kafka-topics $B --describe --topic t").ends(0, "cleanup.policy=compact,delete", "segment.ms=99999")
}

func TestGroups_IncludeStreamsGroups(t *testing.T) {
	s := start(t, brokertest.LoopbackOptions{Set: []string{"group.streams.initial.rebalance.delay.ms=0",
		"group.streams.session.timeout.ms=600000"}})
	s.run("kafka-topics $B --create --topic t --partitions 1").ends(0)
	m := brokertest.NewStreamsMember(t, s.Client, "words", "thread-1", "t").AwaitTasks("0_0 1_0")
	m.Commit("t", 0)
	s.run("kafka-consumer-groups $B --list").prints("words\n")
	s.run("kafka-consumer-groups $B --list --type streams --state stable,notready").ends(0, "words", "Streams")
	s.run("kafka-consumer-groups $B --describe --group words").ends(0, "words-repartition", "thread-1")
	s.run("kafka-consumer-groups $B --reset-offsets --all-groups --topic t --to-earliest --execute").ends(0, "is inactive")
	m.Leave()
	s.run("kafka-consumer-groups $B --delete --group words").ends(0, "successful")
}
