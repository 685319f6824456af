package cli_test

import (
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
)

func TestGroup_AStreamsGroupIsAnOrdinaryGroup(t *testing.T) {
	t.Parallel()
	c := startCluster(t, brokertest.LoopbackOptions{Set: append([]string{"group.streams.session.timeout.ms=600000"}, quickGroups...)})
	c.run("topic create orders -p 2").want(t, 0)
	hf(t, "a\nb\nc\n", "produce", "orders", "-p", "0", "-b", c.Addresses[0]).want(t, 0)
	c.run("group config set words streams.initial.rebalance.delay.ms=0").want(t, 0)
	m := brokertest.NewStreamsMember(t, c.Client, "words", "thread-1", "orders").AwaitTasks("0_0 0_1 1_0 1_1")
	m.Commit("orders", 1)
	brokertest.NewStreamsMember(t, c.Client, "waiting", "thread-2", "missing").AwaitSays("status 1")

	for states, want := range map[string]string{"Stable": "words Stable 2 streams 1 streams", "NotReady": "waiting NotReady"} {
		rows := strings.Split(strings.TrimSpace(c.run("group list -O wide --states "+states).want(t, 0).out), "\n")
		if len(rows) != 2 || !strings.HasPrefix(strings.Join(strings.Fields(rows[1]), " "), want) {
			t.Errorf("the groups in the state %s are %q, want only %q", states, rows, want)
		}
	}
	c.run("group describe words").want(t, 0, "streams (KIP-1071)", "2 records", "thread-1", "orders:0,1 words-repartition:0,1")
	c.run("group describe waiting").want(t, 0, "NotReady", "Its members are told: ")
	c.run("group seek words --to start --execute").want(t, 1, "1 member", "Stop its consumers first")
	c.run("group delete words --yes").want(t, 1, "member")

	m.Leave()
	c.run("group seek words --to end -t orders --execute").want(t, 0, "offsets reset")
	c.run("group describe words").want(t, 0, "Empty", "streams (KIP-1071)", "0 records")
	c.run("group delete words --yes").want(t, 0)
	c.run("group describe words").want(t, 1)
}

func TestTopic_PlansNameStreamsGroups(t *testing.T) {
	t.Parallel()
	c := startCluster(t, brokertest.LoopbackOptions{Set: append([]string{"group.streams.session.timeout.ms=600000",
		"group.streams.initial.rebalance.delay.ms=0"}, quickGroups...)})
	c.run("topic create orders other -p 1").want(t, 0)
	hf(t, "a\n", "produce", "orders", "-b", c.Addresses[0]).want(t, 0)
	m := brokertest.NewStreamsMember(t, c.Client, "words", "thread-1", "orders").AwaitTasks("0_0 1_0")
	const uses = "the streams group words uses it as a "
	for line, role := range map[string]string{
		"topic delete words-repartition":                          "repartition topic",
		"topic trim orders -o end":                                "source topic",
		"topic alter words-changelog --set cleanup.policy=delete": "changelog",
		"topic alter orders -p 2":                                 "source topic, and cannot run with the new partitions",
	} {
		c.run(line+" --dry-run").want(t, 0, uses+role)
	}

	m.Leave()
	for _, line := range []string{"topic alter other orders -p 2 --set retention.ms=-1", "topic add-partitions orders -n 1"} {
		c.run(line).want(t, 2, "stop the streams group words", "--yes")
	}
	c.run("topic alter other orders words-repartition words-changelog -p 2").want(t, 0, uses+"changelog", "partitions: 1 -> 2")
	c.run("topic add-partitions other -n 1").want(t, 0, "partitions: 2 -> 3")
	c.run("topic add-partitions orders -n 1 --yes").want(t, 0, "partitions: 2 -> 3")

	// After a reset of the application, its internal topics are created with any count.
	c.run("topic delete words-repartition words-changelog --yes").want(t, 0)
	c.run("topic add-partitions orders -n 1").want(t, 0, uses+"source topic", "partitions: 3 -> 4")
	m.AwaitTasks("0_0 0_1 0_2 0_3 1_0 1_1 1_2 1_3")
}
