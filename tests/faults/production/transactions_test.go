//go:build rig

package production_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/copier"
	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// In each round, each of copierCount copiers has to copy recordsPerRound records.
const copierCount, recordsPerRound = 4, 60 * copier.PerTransaction

// fewCoordinators shrinks the internal topics from 50 partitions each, so that restarts cost less.
var fewCoordinators = []string{"offsets.topic.num.partitions=6", "transaction.state.log.num.partitions=6"}

// Transactional copiers copy each record exactly once. In each round they crash, which closes their connections and leaves
// their transactions open. Then one broker is killed, or all three in every fourth round.
func TestProductionTransactions(t *testing.T) {
	production.Run(t, production.Options{RoundTrip: production.BetweenZones, Set: fewCoordinators}, func(c *production.Cluster) {
		began, seed, rounds := time.Now(), rig.Seed(t), rig.Rounds(t, 2, 12)
		p, outputs := newPipeline(t, c, seed), kgo.ConsumeTopics(copier.Outputs...)
		live, crash := startCollector(t, c.Addr(), outputs, readCommitted), p.start()
		for round := range rounds {
			p.feed()
			p.awaitBacklog(recordsPerRound * 3 / 4)
			crash()
			crash = p.start()
			p.awaitBacklog(recordsPerRound / 2)
			if round%4 == 1 {
				must(t, cluster.KillAll(c.Cluster, nil))
			} else {
				c.Nodes[round%len(c.Nodes)].Kill()
				p.awaitBacklog(recordsPerRound / 4)
			}
			must(t, c.Start())
			p.awaitBacklog(0)
			spreadLeaders(t, c, append([]string{kafka.OffsetsTopic, "__transaction_state"}, copier.Outputs...)...)
			must(t, c.WaitISR(waitTimeout, copier.Input))
		}
		crash()

		logs := readSettled(t, c.Addr(), copier.Outputs...)
		v := p.judge(logs)
		if len(v) > 0 {
			t.Error(v)
		}
		checkSameRecords(t, "the consumer that ran during the kills", live.stopAfter(logs), logs)
		aborted := len(p.judge(startCollector(t, c.Addr(), outputs).stopAfter(logs))[copier.ReadAborted])
		if aborted == 0 {
			t.Error("a read_uncommitted consumer saw no aborted transaction, so there was none to hide")
		}
		rig.Record(t, rig.Result{What: "transactional copiers crash while brokers are killed", Seed: seed, Rounds: rounds,
			Acknowledged: p.fed * copierCount * int64(len(copier.Outputs)), Seconds: time.Since(began).Seconds(),
			Lost: int64(len(v[copier.Lost])), Duplicated: int64(len(v[copier.Doubled])),
			Other:   int64(len(v[copier.Torn]) + len(v[copier.ReadAborted])),
			Figures: fmt.Sprintf("%d transactions were committed and %d aborted", p.fed*copierCount/copier.PerTransaction, aborted)})
	})
}

// pipeline is the copiers with their input. Half of them use each version of the transaction protocol.
type pipeline struct {
	t       *testing.T
	feeder  *kgo.Client
	ledger  copier.Ledger
	copiers []*copier.Copier
	fed     int64 // fed is the number of records in each input partition.
}

func newPipeline(t *testing.T, c *production.Cluster, seed uint64) *pipeline {
	c.Admin.Do("acl", "grant", "producer", c.App.Name, "--topic", "*", "--transactional-id", "copier-*", "--yes")
	c.Admin.Do("acl", "grant", "consumer", c.App.Name, "--topic", "*", "--group", "copier-*", "--yes")
	must(t, c.CreateTopics(rig.Topic{Name: copier.Input, Partitions: copierCount, Replicas: 3}))
	for _, name := range copier.Outputs {
		must(t, c.CreateTopics(rig.Topic{Name: name, Partitions: copier.OutputPartitions, Replicas: 3}))
	}
	p := &pipeline{t: t, feeder: rig.NewClient(t, c.Addr(), longTimeout, kgo.RecordPartitioner(kgo.ManualPartitioner()))}
	for i := range int32(copierCount) {
		p.copiers = append(p.copiers, &copier.Copier{Addr: c.Addr(), Partition: i, Version: copier.Version1 + copier.Version(i%2),
			Ledger: &p.ledger, Rand: rand.New(rand.NewPCG(seed, uint64(i))), Fail: func(err error) { t.Error(err) },
			Report: func(err error) { t.Logf("copier %d restarts: %v", i, err) }})
	}
	return p
}

func (p *pipeline) start() (crash func()) {
	var tasks []func(context.Context)
	for _, c := range p.copiers {
		tasks = append(tasks, c.Run)
	}
	return runUntilStopped(p.t, tasks...)
}

func (p *pipeline) feed() {
	var records []*kgo.Record
	for i := range int32(copierCount * recordsPerRound) {
		records = append(records, &kgo.Record{Topic: copier.Input, Partition: i % copierCount})
	}
	must(p.t, p.feeder.ProduceSync(within(p.t), records...).FirstErr())
	p.fed += recordsPerRound
}

// awaitBacklog waits until the average copier has at most this many records left.
func (p *pipeline) awaitBacklog(records int64) {
	p.t.Helper()
	polling.Within(2*waitTimeout).Every(10*time.Millisecond).UntilNil(p.t, "the copiers make progress", func() error {
		var left int64
		for _, c := range p.copiers {
			left += p.fed - c.Copied.Load()
		}
		if left > records*copierCount {
			return fmt.Errorf("the copiers have %d records left, want at most %d", left, records*copierCount)
		}
		return nil
	})
}

func (p *pipeline) judge(logs sites.Logs) copier.Verdict {
	var copies []copier.Copy
	for _, records := range logs {
		for _, r := range records {
			parsed, err := copier.ParseCopy(r.Topic, r.Value)
			must(p.t, err)
			copies = append(copies, parsed)
		}
	}
	return p.ledger.Judge(copies, copierCount, p.fed)
}
