//go:build rig

package production_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
	"holdfast/tests/harness/sizetest"
)

// Java's and librdkafka's producers write to a plain and a tiered topic, while the brokers are killed in turn. A full
// run lasts about ten minutes. No write may fail, and every record must be read once.
func TestProducersOutliveLeaders(t *testing.T) {
	java := &producer{name: "Java", cmd: rig.KafkaTool(t.Context(), t, "testdata/Produce.java")}
	librdkafka := &producer{name: "librdkafka", cmd: schemas.Python(t.Context(), t, "testdata/produce.py")}
	o := production.Options{RoundTrip: production.BetweenZones, FileSystems: []string{"ext4", "xfs"}, DiskMiB: sizetest.Pick(512, 1536)}
	production.Run(t, o, func(c *production.Cluster) {
		seed, ledger, topics := rig.Seed(t), rig.NewLedger(), []rig.Topic{events, production.Tiered}
		must(t, c.CreateTopics(events))
		java.cmd.Args = append(java.cmd.Args, c.App.Properties(production.Java))
		librdkafka.cmd.Args = append(librdkafka.cmd.Args, c.App.Properties(production.Librdkafka))
		java.start(t, ledger, seed, topics)
		librdkafka.start(t, ledger, seed, topics)
		// This load is here for its consumer, which reads during the kills.
		load := rig.StartLoad(t, c.Addr(), ledger, seed, []rig.WriterSpec{
			{Name: "franz-go", Topics: topics, SizeMin: 100, Window: 100, Rate: 5}})
		defer load.Stop()
		load.AllowOldEnds()
		awaitWrites := func() {
			java.awaitAcks(t)
			librdkafka.awaitAcks(t)
		}
		awaitWrites()
		awaitEviction(t, c)

		began, kills, rounds := time.Now(), 0, rig.Rounds(t, 3, 51)
		for ; kills < max(len(c.Nodes), rounds); kills++ {
			victim, witness := c.Nodes[kills%len(c.Nodes)], c.Nodes[(kills+1)%len(c.Nodes)]
			spreadLeaders(t, c, events.Name, production.Tiered.Name)
			awaitWrites()
			t.Logf("broker %d is killed after %d acknowledgements", victim.ID, ledger.Acks())
			victim.Kill()
			for p := range kafka.PartitionIndex(events.Partitions) {
				must(t, c.WaitLeader(waitTimeout, kafka.TopicPartition{Topic: events.Name, Partition: p}, victim.ID, witness))
			}
			awaitWrites()
			must(t, victim.Start())
		}
		wrote := time.Since(began)
		java.stop(t)
		librdkafka.stop(t)
		result := audit(t, c, load, ledger, topics).Result("Java and librdkafka write while leaders are killed", seed)
		result.Rounds, result.Seconds = kills, time.Since(began).Seconds()
		result.Figures = fmt.Sprintf("in %v, Java wrote %d records and librdkafka %d",
			wrote.Round(time.Second), java.acks.Load(), librdkafka.acks.Load())
		rig.Record(t, result)
	})
}
