//go:build rig

package production_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/stores"
)

// storeOutage is the least time for which the store is unavailable. It exceeds the interval of the restore points.
const storeOutage = 10 * time.Second

// In each round, a killed broker stays down until the others have evicted records that it lacks. Then the store is
// unavailable, while all brokers are killed and a consumer begins at offset 0. The final read comes only from the store.
func TestProductionTiering(t *testing.T) {
	store := stores.StartDirectory(t, rig.TempDir(t))
	production.Run(t, production.Options{RoundTrip: production.BetweenZones, Set: store.Settings()}, func(c *production.Cluster) {
		began, seed, rounds, ledger := time.Now(), rig.Seed(t), rig.Rounds(t, 1, 3), rig.NewLedger()
		topic, topics := production.Tiered.Name, []rig.Topic{production.Tiered}
		load := rig.StartLoad(t, c.Addr(), ledger, seed, []rig.WriterSpec{
			{Name: "small", Topics: topics, SizeMin: 16, SizeMax: 500, Window: 200, Rate: 100, Linger: 50 * time.Millisecond},
			{Name: "large", Topics: topics, SizeMin: 20 << 10, SizeMax: 200 << 10, Window: 8, Rate: 2}})
		defer load.Stop()
		load.AllowOldEnds()
		var replays []*collector
		for round := range rounds {
			spreadLeaders(t, c, topic)
			must(t, load.WaitAcks(200, waitTimeout))
			c.Nodes[round%len(c.Nodes)].Kill()
			must(t, load.WaitAcks(400, waitTimeout))
			awaitAllEvicted(t, c)
			must(t, c.Start())
			must(t, c.WaitISR(waitTimeout, topic))

			store.Kill()
			must(t, load.WaitAcks(200, waitTimeout))
			must(t, cluster.KillAll(c.Cluster, nil))
			must(t, c.Start())
			replays = append(replays, startCollector(t, c.Addr(), kgo.ConsumeTopics(topic)))
			time.Sleep(storeOutage)
			must(t, load.WaitAcks(200, waitTimeout))
			awaitFailedDownload(t, c)
			store.Start()
		}
		must(t, load.Pause(waitTimeout))
		awaitEmptyReplicas(t, c)
		result := audit(t, c, load, ledger, topics).Result("records are evicted while brokers are killed and the store fails", seed)
		logs, size := readSettled(t, c.Addr(), topic), 0
		for _, replay := range replays {
			checkSameRecords(t, "a consumer that began while the store was unavailable", replay.stopAfter(logs), logs)
		}
		for _, records := range logs {
			for _, r := range records {
				size += len(r.Value)
			}
		}
		result.Rounds, result.Seconds = rounds, time.Since(began).Seconds()
		result.Figures = fmt.Sprintf("all %d MiB were evicted from every disk, and read from the store", size>>20)
		rig.Record(t, result)
	})
}

// awaitAllEvicted waits until the leaders have evicted all records that the tiered topic has now.
func awaitAllEvicted(t *testing.T, c *production.Cluster) {
	t.Helper()
	client := rig.NewClient(t, c.Addr(), longTimeout)
	defer client.Close()
	awaitEndOffsets(t, client, "local log start offset", kadm.NewClient(client).ListLocalLogStartOffsets, production.Tiered.Name)
}

func awaitEmptyReplicas(t *testing.T, c *production.Cluster) {
	for _, n := range c.Nodes {
		sites.Await(t, "no replica of the tiered topic has records on disk", func() error {
			replicas, err := n.Holds(t.Context(), production.Tiered.Name)
			empty := int32(0)
			for _, r := range replicas {
				if r.Bytes == 0 {
					empty++
				}
			}
			if err == nil && empty != production.Tiered.Partitions {
				return fmt.Errorf("broker %d has %+v", n.ID, replicas)
			}
			return err
		})
	}
}

func awaitFailedDownload(t *testing.T, c *production.Cluster) {
	const metric = "holdfast_tier_download_failures_total"
	sites.Await(t, "a read from the store has failed", func() error {
		for _, n := range c.Nodes {
			if failures, err := rig.Metric(n.Place.Admin, metric); err != nil || failures > 0 {
				return err
			}
		}
		return fmt.Errorf("%s is 0 on every broker", metric)
	})
}
