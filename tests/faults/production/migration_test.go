//go:build rig

package production_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/copier"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// kafkaAddr is in the test's own network namespace, which is the default gateway of every broker.
const kafkaAddr = "10.0.1.1:9092"

var payments = rig.Topic{Name: "app-payments", Partitions: 3}

// Two topics and two groups migrate from Apache Kafka as in docs/guide/move-from-kafka.md, while an application writes to
// Kafka and Holdfast's brokers are killed in turn. One group migrates before the promotion, and the other with it.
func TestProductionMigration(t *testing.T) {
	const link, group = "old", "app-reports"
	source := sites.Kafka{Release: sites.Kafka44}
	source.Release.Classpath(t)
	o := production.Options{RoundTrip: production.BetweenZones, Set: append(sites.Link(link, kafkaAddr), fewCoordinators...)}
	production.Run(t, o, func(c *production.Cluster) {
		began, names := time.Now(), []string{events.Name, payments.Name}
		result := rig.Result{What: "topics and groups migrate while brokers are killed", Seed: rig.Seed(t), Rounds: rig.Rounds(t, 1, 6)}
		c.Admin.Do("acl", "grant", "producer", c.App.Name, "--topic", "app-*", "--transactional-id", applicationID, "--yes")
		there := startKafka(t, source, events, payments)
		app := startApplication(t, kafkaAddr, result.Seed, events, payments)
		app.awaitSteps()
		t.Log(c.Admin.Do("mirror", "check", link))
		c.Admin.Do("mirror", "create", link, "--topics", ".*", "--yes")

		member := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(names...), readCommitted, kgo.DisableAutoCommit()}
		consumer := startCollector(t, kafkaAddr, member...)
		readThere := consumer.stopAfter(sites.Read(t, there, names...))
		must(t, consumer.client.CommitUncommittedOffsets(within(t)))
		consumer.client.Close()
		for round := range result.Rounds {
			spreadLeaders(t, c, names...)
			app.awaitSteps()
			c.Nodes[round%len(c.Nodes)].Kill()
			app.awaitSteps()
			awaitMirrored(t, c, there, names)
			must(t, c.Start())
		}
		spreadLeaders(t, c, names...)
		c.Admin.Do("mirror", "verify", "--link", link)
		c.Admin.Do("mirror", "move-group", group, "--link", link, "--yes")
		consumer = startCollector(t, c.Addr(), member...)
		consumer.await(sites.Read(t, there, names...))

		app.kill()
		// A new producer with the application's id ends any transaction that it has left open.
		successor, err := copier.NewTransactor(within(t), kafkaAddr, applicationID, copier.Version2, longTimeout)
		must(t, err)
		successor.Close()
		readSettled(t, kafkaAddr, names...)
		t.Log(c.Admin.Do("mirror", "promote", "--link", link, "--yes"))

		logs := readSettled(t, c.Addr(), names...)
		app.check(c.Addr(), logs, time.Now(), &result)
		checkSameRecords(t, "Holdfast", logs, sites.Read(t, there, names...))
		checkSameRecords(t, "the migrated consumer", consumer.stopAfter(logs), cutPrefix(t, "Holdfast", logs, readThere))
		startApplication(t, c.Addr(), result.Seed, events, payments).awaitSteps()
		result.Seconds = time.Since(began).Seconds()
		result.Figures = fmt.Sprintf("%d partitions and 2 groups came from %s", len(logs), source.Name())
		rig.Record(t, result)
	})
}

// startKafka starts one broker at kafkaAddr with the topics, and returns a client of it.
func startKafka(t *testing.T, kind sites.Kafka, topics ...rig.Topic) *kgo.Client {
	source := sites.NewKafka(t, kind)
	source.Places[0].Addr = kafkaAddr
	source.Start()
	client := rig.NewClient(t, kafkaAddr, longTimeout)
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(waitTimeout.Milliseconds()))
	for _, topic := range topics {
		topic.Replicas = 1
		must(t, rig.CreateTopic(within(t), admin, topic))
	}
	return client
}

// awaitMirrored waits until the mirrors have all records that the source has now.
func awaitMirrored(t *testing.T, c *production.Cluster, source *kgo.Client, topics []string) {
	t.Helper()
	mirrors := kadm.NewClient(rig.NewClient(t, c.Addr(), longTimeout))
	defer mirrors.Close()
	awaitEndOffsets(t, source, "mirror", mirrors.ListEndOffsets, topics...)
}
