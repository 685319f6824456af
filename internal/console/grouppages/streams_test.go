package grouppages_test

import (
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/tests/harness/brokertest"
)

func TestPages_ShowAStreamsGroup(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Set: []string{"group.streams.initial.rebalance.delay.ms=0",
		"group.streams.session.timeout.ms=600000"}})
	d.topic("orders")
	brokertest.NewStreamsMember(t, d.Client, "words", "thread-1", "orders").AwaitTasks("0_0 1_0").Commit("orders", 4)
	d.shows("/groups?show=lagging", "words", "Stable")
	d.shows("/group?name=words", "streams (KIP-1071)", "thread-1", "Target", "words-repartition")
}
