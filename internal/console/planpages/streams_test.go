package planpages_test

import (
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/tests/harness/brokertest"
)

func TestPlans_NameStreamsGroups(t *testing.T) {
	t.Parallel()
	d := start(t, consoletest.Options{Set: []string{"group.streams.initial.rebalance.delay.ms=0",
		"group.streams.session.timeout.ms=600000"}})
	d.topic("orders", 0)
	brokertest.NewStreamsMember(t, d.Client, "words", "thread-1", "orders").AwaitTasks("0_0 1_0")
	d.get("/change/add-partitions?plan=add&topic=orders&total=2", "as a source topic, and cannot run with the new partitions")
	d.get("/change/empty-topic?topic=orders", "uses this topic as a source topic")
	d.get("/change/delete-topic?topic=words-repartition", "uses this topic as a repartition topic")
	d.get("/change/topic-settings?plan=set&topic=words-changelog&key=cleanup.policy&value=delete", "uses this topic as a changelog")
}
