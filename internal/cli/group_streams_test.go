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
	c.run("group describe waiting").want(t, 0, "NotReady")
	c.run("group seek words --to start --execute").want(t, 1, "1 member", "Stop its consumers first")
	c.run("group delete words --yes").want(t, 1, "member")

	m.Leave()
	c.run("group seek words --to end -t orders --execute").want(t, 0, "offsets reset")
	c.run("group describe words").want(t, 0, "Empty", "streams (KIP-1071)", "0 records")
	c.run("group delete words --yes").want(t, 0)
	c.run("group describe words").want(t, 1)
}
